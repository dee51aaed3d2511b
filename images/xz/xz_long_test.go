//go:build long

package xz

func init() { exhaustive = true }
