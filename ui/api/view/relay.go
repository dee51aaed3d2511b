package view

import "github.com/lpmos/lpmos/consensus/fleet"

// RelayedBootText says why the OS of a relayed install is not known to be up. It is empty for any other OS.
func RelayedBootText(in *fleet.Installed) string {
	switch in.Relayed {
	case fleet.RelayedAwaited:
		return "the install command did not report the first boot; run the command again to check"
	case fleet.RelayedTimeout:
		return "timed out waiting for SSH on the new OS; check the console"
	case fleet.RelayedSkipped:
		return "the first boot was not verified because the new OS has no SSH port"
	}
	return ""
}
