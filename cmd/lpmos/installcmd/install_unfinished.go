package installcmd

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// mentionUnfinished explains a failed login to a server that may be waiting in the agent. A second run finds its
// install only by the same path, and a user who takes the server for hung would reset it.
func (t *takeover) mentionUnfinished(failure error) error {
	if failure == nil || !t.relay || len(t.given) != 1 {
		return failure
	}
	h := t.given[0]
	if h.err == nil || h.session != nil || h.earlier != nil {
		return failure
	}
	relays, _ := t.client.Relays(t.cmd.Context(), "") // only the hint depends on it
	for _, r := range relays {
		if r.Written && r.Status != wire.StatusCompleted {
			address, _, _ := strings.Cut(r.Destination, " ")
			return &cli.Hinted{Err: failure, Hint: fmt.Sprintf("%s has an unfinished install at %s. If this is the same server, "+
				"do not reboot it. Resume with the original machine name, --ssh value and jump host", r.Name, address)}
		}
	}
	return failure
}
