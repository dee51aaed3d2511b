// Package firstboot checks Ignition files, Talos configurations and the variables of network files before anything is
// erased. Package cloudinit does so for cloud-init.
//
// These files hold private keys, so no message quotes a value from them.
package firstboot

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// Handles reports whether user data is for this package to check.
func Handles(userData string) bool {
	format := wire.FormatOf(userData)
	return format == wire.FormatIgnition || format == wire.FormatTalos
}

// Check refuses what would keep the system from starting, and warns of what the file cancels.
func Check(userData string) (warnings []cloudinit.Warning, err error) {
	var unknown, foreign []string
	// Each variable stands for itself, which is valid wherever a real value is.
	filled := wire.FillValues(userData, func(v wire.Variable) string {
		switch {
		case v.Foreign:
			foreign = append(foreign, v.Name)
		case !planner.IsVariable(v.Name):
			unknown = append(unknown, v.Name)
		}
		return standIn + v.Name
	})
	variables := strings.Join(wire.Variables(), ", ") + " and labels.KEY"
	if len(unknown) > 0 {
		return nil, errNoVariable(unknown[0])
	}
	if wire.FormatOf(userData) == wire.FormatTalos {
		warnings = checkTalos(filled)
	} else {
		warnings, err = checkIgnition(filled, filled == userData)
	}
	unprefixed := slices.IndexFunc(foreign, planner.IsVariable)
	if unprefixed >= 0 {
		text := fmt.Sprintf("{{%s}} will not be substituted; use {{lpmos.%[1]s}} for the machine's value", foreign[unprefixed])
		warnings = append(warnings, cloudinit.Warning{Text: text})
	} else if len(foreign) > 0 {
		warnings = append(warnings, cloudinit.Warning{Text: fmt.Sprintf("{{%.60s}} will not be substituted; the available variables are %s", foreign[0], variables)})
	}
	return warnings, err
}

const variableNames = planner.VariableNames + " and labels.KEY"

func errNoVariable(name string) error {
	return fmt.Errorf("unknown variable %.60q; the available variables are %s", name, variableNames)
}

// standIn begins the value that a variable has during a check.
const standIn = cloudinit.Placeholder
