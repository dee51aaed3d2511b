package installcmd

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// suggestMirror ends the command with its --mirror form, if every machine of the review was refused for its mirrored
// root. A review gives a refusal only as text, so the node is asked whether --mirror changes it.
func (t *takeover) suggestMirror(node *cli.Node, req types.BatchRequest, review types.Review) (suggested bool) {
	refusals := map[string]string{}
	for _, row := range review.Machines {
		h := t.hosts[row.MachineID]
		if row.Problem == "" || h == nil || !h.hasMirroredRoot() {
			return false
		}
		refusals[row.MachineID] = row.Problem
	}
	if t.cmd.Flags().Changed("mirror") || t.cmd.Flags().Changed("disk") {
		return false
	}
	req.Settings.Mirror = true
	mirrored, err := t.client.PlanBatch(t.cmd.Context(), req)
	isSameRefusal := func(row types.ReviewRow) bool { return row.Problem == refusals[row.MachineID] }
	// An error is about the image, for example, which the refusal has mentioned.
	if err != nil || !slices.ContainsFunc(mirrored.Machines, isSameRefusal) {
		node.OfferWithFlag(t.cmd, "to replace the OS on both disks of its mirror", "--mirror")
		return true
	}
	return false
}

func (h *sshHost) hasMirroredRoot() bool {
	storage := h.inventory.HostStorage()
	return storage != nil && storage.Root == wire.RootMirrored && len(storage.RootDisks) == 2
}
