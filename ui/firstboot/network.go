package firstboot

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// CheckNetwork checks a network file as far as that is possible without a machine's values.
func CheckNetwork(file string) (warnings []string, err error) {
	t := planner.ReadNetworkTemplate(file)
	text := t.WithPlaceholders(cloudinit.Placeholder)
	if t.HasVariables() {
		warnings, err = cloudinit.CheckNetworkTemplate(text)
	} else {
		warnings, err = cloudinit.CheckNetwork(text)
	}
	failsAtBraces := hasBraces(text, cloudinit.LineOf(err))
	switch {
	case len(t.Unknown) > 0 && (t.HasVariables() || failsAtBraces):
		return nil, errNoVariable(t.Unknown[0])
	case failsAtBraces:
		return nil, fmt.Errorf("%w; a network config file supports simple variables such as {{address}}, but not Jinja", err)
	case len(t.Unknown) > 0 && err == nil: // it may be part of a password, so it is not quoted
		warnings = append(warnings, "an unknown variable in double braces will not be substituted; the available variables are "+variableNames)
	}
	return warnings, err
}

// hasBraces reports whether that line of the text, counted from 1, looks like a template.
func hasBraces(text string, line int) bool {
	lines := strings.Split(text, "\n")
	if line < 1 || line > len(lines) {
		return false
	}
	return strings.Contains(lines[line-1], "{{") || strings.Contains(lines[line-1], "{%")
}
