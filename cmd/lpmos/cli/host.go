package cli

import "runtime"

const (
	// ClientOnly says that this program cannot be a node.
	ClientOnly = runtime.GOOS != "linux"
	OnWindows  = runtime.GOOS == "windows"
)

const nameANode = "lpmos login ADDRESS signs in, with the address of the dashboard; a script sets LPMOS_NODE and LPMOS_TOKEN"
