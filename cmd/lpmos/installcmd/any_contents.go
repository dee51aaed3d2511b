package installcmd

import (
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/types"
)

// disksByIdentity counts the disks of a machine that --any-contents approves.
func (r *reviewFlags) disksByIdentity(m types.ReviewRow) int {
	if !r.anyContents || m.AnyContents == nil {
		return 0
	}
	return len(m.AnyContents.Disks)
}

// noteAdvance says what happens if a machine's disks have changed since its last report.
func (r *reviewFlags) noteAdvance(notes *confirm.SharedNotes, m types.ReviewRow) {
	offer := m.AnyContents
	switch {
	case r.disksByIdentity(m) > 0:
		notes.Add("ANY CONTENTS", "the disks are erased whatever they now hold, including data that is not shown here", m.Name)
	case !m.Start.InAdvance:
	case offer != nil && len(offer.Disks) > 0:
		notes.Add("IN ADVANCE", advanceNote+". To erase these disks whatever they now hold, add --any-contents", m.Name)
	default:
		notes.Add("IN ADVANCE", advanceNote, m.Name)
	}
	if r.anyContents && offer != nil && offer.Limit != "" {
		notes.Add("ANY CONTENTS", offer.Limit, m.Name)
	}
}
