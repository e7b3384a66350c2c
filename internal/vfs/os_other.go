//go:build !linux

package vfs

import "os"

func adviseRandom(*os.File) {}

func advisePrefetch(*os.File, int64, int64) {}

func (osEditable) Reserve(int64) {}

func openDirect(string) direct { return direct{} }

func writeBack(*os.File) error { return nil }

func isOnlyReference(*os.File) bool { return false }
