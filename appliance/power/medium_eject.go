package power

import (
	"context"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// The log does not always know that a BMC has an ISO: a hand-made ISO or an install over SSH replaces the ticket, and
// a backup may predate it. So each leader also reads the drive once, and again after every request or new ticket.

// driveState changes whenever an ISO may have been left in a machine's drive.
type driveState struct {
	seq    uint64
	ticket string
}

// driveStateOf is zero for a machine that shows no sign of having used an ISO.
func driveStateOf(m *fleet.Machine) driveState {
	switch {
	case m.Ticket != nil:
		return driveState{seq: m.Power.Seq, ticket: m.Ticket.ID}
	case m.BootsByVirtualMedia():
		return driveState{seq: m.Power.Seq}
	}
	return driveState{}
}

// cleanDrive ejects an ISO that no request needs. It leaves a failure to the next poll.
func (j *job) cleanDrive(ctx context.Context) {
	state := driveStateOf(j.m)
	if j.m.Power.Request != nil || state == (driveState{}) || state == j.cleanedDrive {
		return
	}
	err := j.ejectOwnISO(ctx)
	if err == nil && j.m.HasVirtualMedium() {
		_, err = j.Cluster.Propose(ctx, fleet.EndTicket{MachineID: j.m.ID, ID: j.m.Ticket.ID})
	}
	if err == nil {
		j.cleanedDrive = state
	} else if ctx.Err() == nil {
		j.Log.Warn("the boot ISO may still be mounted on the BMC; will retry ejecting it", "machine", j.m.Name, "reason", err)
	}
}

func (j *job) ejectOwnISO(ctx context.Context) error {
	drive, hasDrive := j.driver.(bmc.VirtualMedia)
	if !hasDrive {
		return nil
	}
	isOwn := j.m.HasVirtualMedium()
	if reader, canRead := drive.(bmc.MediaReader); canRead {
		inserted, err := reader.Inserted(ctx)
		if err != nil {
			return err
		}
		if owner := bmc.MediumOwner(inserted); owner != "" {
			isOwn = owner == j.m.ID
		}
	}
	if !isOwn {
		return nil
	}
	return drive.Eject(ctx)
}

// isOtherMachinesISO can be true if the systems of a chassis share a drive.
func (j *job) isOtherMachinesISO(iso string) bool {
	owner := bmc.MediumOwner(iso)
	return owner != "" && owner != j.m.ID
}
