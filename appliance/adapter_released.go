package appliance

import (
	"context"

	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// withReleased sends the servers to their own disks that were released from the agent without a log entry.
type withReleased struct {
	netboot.Fleet
	released func(mac string) bool
}

func (f withReleased) Decide(ctx context.Context, m netboot.Machine) netboot.Decision {
	d := f.Fleet.Decide(ctx, m)
	if d.Action == pxe.BootAgent && f.released(m.MAC) {
		d.Action = pxe.BootLocal
		d.Reason = "the machine has data on its disks and no install to start, and this node could not save its inventory"
	}
	return d
}
