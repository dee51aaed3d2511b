//go:build long

package fleet

func init() { sequences = "300" }
