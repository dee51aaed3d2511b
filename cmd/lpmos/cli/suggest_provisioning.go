package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// provisioningVerbs maps the machine actions of MAAS, Ironic and Foreman to LPMOS commands.
var provisioningVerbs = []struct{ words, hint string }{
	{"deploy provision build", "to install an OS, run lpmos install MACHINE"},
	{"redeploy reprovision rebuild reimage", "to reinstall the OS, run lpmos reinstall MACHINE"},
	{"commission introspect discover", "machines are discovered and inventoried when they PXE boot; " +
		"to boot a machine and test its hardware, run lpmos machine check MACHINE --restart"},
	{"enlist enroll register", "add a machine with lpmos machine add, or a host list with lpmos machine import FILE"},
	{"adopt", "to adopt running servers, run lpmos machine import FILE --adopt"},
	{"decommission retire", "wipe the disks with lpmos erase MACHINE, then remove the machine with lpmos machine forget MACHINE"},
	{"wipe clean sanitize shred", "to wipe a machine's disks, run lpmos erase MACHINE"},
	{"release undeploy unprovision", "return a machine to its pool with lpmos machine return MACHINE, " +
		"or wipe its disks with lpmos erase MACHINE"},
	{"rescue rescue-mode", "to boot a rescue shell, run lpmos machine boot MACHINE rescue --restart"},
	{"unrescue exit-rescue-mode", "to leave the rescue shell, reboot with lpmos machine power MACHINE restart"},
	{"power-on power-off power-cycle poweron poweroff", "to control a machine's power, see lpmos machine power --help"},
	{"maintenance mark-broken", "to take a machine out of service, run lpmos machine set MACHINE --out-of-service REASON"},
	{"mark-fixed", "to return a machine to service, run lpmos machine set MACHINE --in-service"},
	{"lock", "to block installs and erases, run lpmos machine protect MACHINE"},
	{"unlock", "to allow installs and erases again, run lpmos machine unprotect MACHINE"},
	{"tag tags", "to label a machine, run lpmos machine set MACHINE --label KEY=VALUE"},
	{"abort", "to cancel an install or erase, run lpmos task cancel MACHINE"},
}

// provisioningHint returns the hint for another tool's verb, or "". It also applies after "node", which is
// Ironic's word for a machine.
func provisioningHint(group *cobra.Command, word string) string {
	if !slices.Contains([]string{"lpmos", "lpmos machine", "lpmos node"}, group.CommandPath()) {
		return ""
	}
	for _, verb := range provisioningVerbs {
		if slices.Contains(strings.Fields(verb.words), word) {
			return verb.hint
		}
	}
	return ""
}
