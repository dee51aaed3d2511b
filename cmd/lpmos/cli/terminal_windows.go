package cli

import "golang.org/x/sys/windows"

// A console of Windows shows escape sequences as text until it is asked to follow them.
func init() {
	for _, out := range []windows.Handle{windows.Stdout, windows.Stderr} {
		var mode uint32
		if windows.GetConsoleMode(out, &mode) == nil {
			// Only the legacy console refuses, and the output can still be read there.
			_ = windows.SetConsoleMode(out, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
		}
	}
}
