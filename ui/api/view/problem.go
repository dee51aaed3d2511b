package view

import "github.com/lpmos/lpmos/agent/plain"

// Limits on how much of a refused request is echoed.
const (
	MaxErrors = 10
	MaxEcho   = 200 // bytes of a value
)

func Clip(s string) string { return plain.Clip(s, MaxEcho) }
