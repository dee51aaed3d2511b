//go:build long

package images

func init() { largeDisks = true }
