package view

import "github.com/lpmos/lpmos/consensus/fleet"

// RelayedBootText says why the OS of a relayed install is not known to be up. It is empty for any other OS.
func RelayedBootText(in *fleet.Installed) string {
	switch in.Relayed {
	case fleet.RelayedAwaited:
		return "the install command has not reported the first boot; run it again to check"
	case fleet.RelayedTimeout:
		return "the new OS did not answer on its SSH port in time; look at its console"
	case fleet.RelayedSkipped:
		return "the first boot was not checked, because the new OS has no SSH port to wait for"
	}
	return ""
}
