package api

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// newNamer returns a namer that also knows {switch} and {port}.
func newNamer(st *fleet.State, pattern string) (*fleet.Namer, error) {
	names, err := st.Namer(pattern)
	if err != nil {
		return nil, err
	}
	names.WithoutLabel = func(m *fleet.Machine, key string) (string, error) {
		if key != "switch" && key != "port" {
			return "", nil
		}
		return bootCableName(m, key)
	}
	return names, nil
}

// bootCableName returns the switch or the port of the boot NIC, as part of a hostname.
func bootCableName(m *fleet.Machine, key string) (string, error) {
	for _, cable := range checkup.Cables(m) {
		if cable.MAC != m.AgentMAC || cable.Neighbour == nil {
			continue
		}
		text := cable.PortName
		if key == "switch" {
			text = withoutDomain(cable.Neighbour.Switch)
		}
		isSeparator := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
		if words := strings.FieldsFunc(strings.ToLower(text), isSeparator); len(words) > 0 {
			return strings.Join(words, "-"), nil
		}
	}
	return "", noCableError{types.NewProblem(http.StatusConflict, fmt.Sprintf("the boot NIC of machine %s has not reported its %s, which the name pattern uses; "+
		"enable LLDP on the switch and let the agent run for 30 seconds, or set the label %q", m.Name, key, key))}
}

// noCableError may end when the machine's agent has run for a while.
type noCableError struct{ error }

func (e noCableError) Unwrap() error { return e.error }

func withoutDomain(name string) string {
	if fleet.LooksLikeAddress(name) {
		return name
	}
	host, _, _ := strings.Cut(name, ".")
	return host
}
