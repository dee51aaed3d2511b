package api

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/checkup"
)

// StorageState says in a word how the arrays and data disks of an installed system are.
type StorageState string

// The values of StorageState.
const (
	StoragePlanned    StorageState = "planned"    // the system has not come up yet
	StorageUnreported StorageState = "unreported" // it has come up and said nothing of them, or never will
	StorageWhole      StorageState = "whole"
	StorageRebuilding StorageState = "rebuilding"
	StorageDegraded   StorageState = "degraded" // a disk is lost, or there is a fault
)

// StorageStates lists them all.
var StorageStates = []StorageState{StoragePlanned, StorageUnreported, StorageWhole, StorageRebuilding, StorageDegraded}

// StorageHealth is what an installed system has last said of its arrays and data disks. The layout is in
// installed.storage.
type StorageHealth struct {
	State    StorageState `json:"state" enum:"planned,unreported,whole,rebuilding,degraded"`
	Text     string       `json:"text" doc:"All that there is to say, on one line"`
	Hint     string       `json:"hint,omitempty" doc:"What to do"`
	Lost     []LostDisk   `json:"lost,omitempty"`
	Faults   []string     `json:"faults,omitempty" doc:"What else is not as planned, as sentences"`
	Accepted []string     `json:"accepted,omitempty" doc:"Faults that somebody has said are meant"`
	Since    time.Time    `json:"since,omitzero" doc:"When the trouble began; absent once all is whole"`
}

// LostDisk is a disk that arrays have to do without.
type LostDisk struct {
	ID     string   `json:"id" doc:"Serial, or else WWN or path; empty if none is known"`
	Arrays []string `json:"arrays"`
}

// Degraded reports whether the storage needs a person. It may be nil.
func (h *StorageHealth) Degraded() bool { return h != nil && h.State == StorageDegraded }

// Notable reports whether a list of machines should mention the storage. It may be nil.
func (h *StorageHealth) Notable() bool {
	return h != nil && h.State != StoragePlanned && h.State != StorageWhole
}

// StorageOf returns nil for a machine whose system has neither a mirror nor data disks.
func StorageOf(m *fleet.Machine) *StorageHealth {
	st := m.Storage()
	if st == nil {
		return nil
	}
	if st.ChangedAt.IsZero() {
		return unreportedStorage(m.Installed)
	}
	h := &StorageHealth{Faults: st.Faults, Accepted: st.Accepted, Since: st.TroubleSince,
		Text: strings.Join(slices.Concat(checkup.LostDisks(st), st.Faults, checkup.Rebuilds(st)), "; ")}
	for _, d := range st.Lost() {
		h.Lost = append(h.Lost, LostDisk{d.Disk.String(), d.Arrays})
	}
	switch {
	case len(h.Lost) > 0:
		h.State, h.Hint = StorageDegraded, "Put in a new disk, and run as root on the machine: lpmos-disks replace /dev/NEW"
	case len(h.Faults) > 0:
		h.State, h.Hint = StorageDegraded, "Run lpmos-disks status on the machine. If this is meant, run: lpmos machine accept-storage "+m.Name
	case !st.Whole():
		h.State = StorageRebuilding
	case len(st.Accepted) > 0:
		h.State, h.Text = StorageWhole, "all is whole, apart from what was accepted: "+strings.Join(st.Accepted, "; ")
	case len(st.Arrays) == 0:
		h.State, h.Text = StorageWhole, "its data disks are mounted"
	default:
		h.State, h.Text = StorageWhole, "its arrays are whole"
	}
	return h
}

func unreportedStorage(in *fleet.Installed) *StorageHealth {
	switch {
	case in.Config.Silent():
		return &StorageHealth{State: StorageUnreported, Text: "its system cannot report its disks", Hint: "LPMOS will not hear of a lost disk, so watch them by other means."}
	case in.CameUp.IsZero():
		return &StorageHealth{State: StoragePlanned, Text: "its system reports its disks when it comes up"}
	}
	return &StorageHealth{State: StorageUnreported, Text: "its system has not reported its disks",
		Hint: "LPMOS will not hear of a lost disk until it does. Run lpmos-disks status on the machine."}
}

// storageMoments is the line about the last report that said something new. The audit has the earlier ones.
func storageMoments(m *fleet.Machine) []Moment {
	if m == nil || m.Storage() == nil || m.Storage().ChangedAt.IsZero() {
		return nil
	}
	return []Moment{{At: m.Storage().ChangedAt, Source: "machine", Text: "the installed system reported: " + StorageOf(m).Text}}
}
