//go:build !linux

package tipstore

func useHugePages([]byte) {}
