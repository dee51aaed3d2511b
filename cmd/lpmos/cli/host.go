package cli

import "runtime"

const (
	// ClientOnly says that this program cannot be a node.
	ClientOnly = runtime.GOOS != "linux"
	OnWindows  = runtime.GOOS == "windows"
)

const nameANode = "sign in with lpmos login ADDRESS, using the dashboard address; in scripts, set LPMOS_NODE and LPMOS_TOKEN"
