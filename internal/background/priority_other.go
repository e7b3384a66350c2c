//go:build !linux

package background

func isMainThread() bool { return false }

func lowerPriority() {}
