package netboot

import (
	"slices"
	"strings"
)

// withSerialConsole moves Debian's installer from the screen to the serial console that the node's kernel_args name,
// if any. That installer cannot use both. Other profiles, and those with their own choice of console, stay as they are.
func withSerialConsole(profileArgs, kernelArgs string) string {
	isDebian := slices.Contains(strings.Fields(profileArgs), "auto=true")
	if !isDebian || strings.Count(profileArgs, "console=") != 1 {
		return profileArgs
	}
	for _, word := range slices.Backward(strings.Fields(kernelArgs)) {
		if strings.HasPrefix(word, "console=ttyS") {
			return strings.Replace(profileArgs, "console=tty0", "console=tty0 "+word, 1)
		}
	}
	return profileArgs
}
