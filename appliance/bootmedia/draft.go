package bootmedia

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// mediumLife leaves time to write a stick and carry it there, or for a slow BMC.
const mediumLife = 6 * time.Hour

// Draft builds the command that issues a boot ISO's ticket, based on the machine's record. It fails if m is nil.
func (*Service) Draft(st *fleet.State, m *fleet.Machine, door wire.Door) (fleet.IssueTicket, error) {
	if m == nil {
		return fleet.IssueTicket{}, refuse("the machine was removed")
	}
	b := fleet.IssueTicket{MachineID: m.ID, Door: door, Arch: cmp.Or(m.Labels["arch"], "amd64"), Life: mediumLife}
	if m.Inventory != nil {
		b.Arch = cmp.Or(m.Inventory.CPU.Arch, b.Arch)
	}
	form := cmp.Or(st.Preset(m.Preset), st.DefaultPreset(), &fleet.Preset{}).Network
	if t := st.OpenTask(m); t != nil && !t.Spec.OnlyErases() {
		form = t.Spec.Network
	}
	b.Uplink = planner.UplinkFor(m.ForPlanner(), form)
	return b, nil
}
