package emergency

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// NoteRecoveryKeyRead puts into the journal that the origin of ctx is about to be shown a machine's keys. Nothing is
// done to the machine, so it may be at another site, or forgotten.
func (a *Access) NoteRecoveryKeyRead(ctx context.Context, machineID, name string) error {
	action := fleet.OfflineAction{Kind: fleet.OfflineRecoveryKey, Outcome: fleet.OfflineDone}
	_, err := a.begin(fleet.OriginOf(ctx), &fleet.Machine{ID: machineID, Name: name}, action)
	return err
}
