//go:build !linux

package boltspace

// Reserve does nothing, because nodes run only on Linux.
func Reserve(string, int64) bool { return true }
