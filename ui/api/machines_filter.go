package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/filter"
)

// labelsOf tells a filter which labels the machines have.
func labelsOf(machines []*fleet.Machine) func(key string) bool {
	return func(key string) bool {
		for _, m := range machines {
			for name := range m.Labels {
				if strings.EqualFold(name, key) {
					return true
				}
			}
		}
		return false
	}
}

// recordSubject has the fields of filter.ReadsRecord.
func recordSubject(m *fleet.Machine) filter.Machine {
	return filter.Machine{ID: m.ID, Name: m.Name, Region: m.RegionID, Serial: m.IDs.Serial, UUID: m.IDs.UUID,
		MACs: m.IDs.MACs, Labels: m.Labels, Note: m.Note, OutOfService: m.OutOfService}
}

// matchingRecords returns the machines that the filter cannot rule out by their records.
func matchingRecords(f filter.Filter, machines []*fleet.Machine) (out []*fleet.Machine) {
	var subject filter.Machine // one allocation for the whole fleet
	for _, m := range machines {
		subject = recordSubject(m)
		if f.MatchRecord(&subject) {
			out = append(out, m)
		}
	}
	return out
}

// filterSubjects works out only as much of each machine as a filter reads.
func (s *Server) filterSubjects(machines []*fleet.Machine, p *view.Picture, reads filter.Reads) []filter.Machine {
	present, subjects := s.Presenter(), make([]filter.Machine, len(machines))
	present.SkipDetails = true
	present.SkipHardware = reads < filter.ReadsHardware
	consensus.SideBySide(len(machines), func(i int) {
		m := machines[i]
		if reads == filter.ReadsRecord {
			subjects[i] = recordSubject(m)
			return
		}
		t := p.Task(m.TaskID)
		subjects[i] = filterSubject(present.Machine(m, t), t)
	})
	return subjects
}

// filterSubject is what a filter sees of a machine; t is its open or last task, or nil.
func filterSubject(m types.Machine, t *fleet.Task) filter.Machine {
	address, _, _ := strings.Cut(m.Address, "/")
	f := filter.Machine{
		ID: m.ID, Name: m.Name, Region: m.RegionID, State: string(m.Phase),
		Serial: m.IDs.Serial, UUID: m.IDs.UUID, PairingCode: m.PairingCode, MACs: m.IDs.MACs,
		Addresses: []string{address, m.AgentIP, m.CurrentAddress},
		Vendor:    m.Summary.Vendor, Product: m.Summary.Product, Firmware: m.Summary.Firmware,
		Power: cmp.Or(m.Power.State, "unknown"), Labels: m.Labels, Note: m.Note, OutOfService: m.OutOfService,
		Stalled: m.Stall != nil, Protected: m.Protected, Unseen: !m.UnseenSince.IsZero(),
		OldImage: m.OldImage != "", Drifted: m.Drift != "", Encrypted: m.Encrypted, Booted: m.Booted,
	}
	f.Health, f.Hardware = cmp.Or(string(m.Health), "unknown"), m.Hardware
	f.NeedsYou = len(m.Problems) > 0
	f.Unseen = f.Unseen || slices.ContainsFunc(m.Problems, func(p types.MachineProblem) bool { return p.Kind == types.ProblemUnreachable })
	if m.Storage != nil {
		f.Storage = string(m.Storage.State)
		for _, d := range m.Storage.Lost { // a replacement is in no inventory
			f.Disks = append(f.Disks, d.ID)
		}
	}
	f.Addresses = slices.AppendSeq(f.Addresses, maps.Values(m.Assigned))
	f.Addresses = slices.AppendSeq(f.Addresses, maps.Values(m.Addresses))
	for _, d := range m.Summary.Disks {
		f.Disks = append(f.Disks, d.ID, d.Model)
		f.WWNs = append(f.WWNs, d.WWN)
	}
	if m.Pool != nil {
		f.Pool, f.PoolState = m.Pool.Pool, string(m.Pool.State)
	}
	if a := m.Pool.Held(); a != nil {
		f.Holder = a.Holder.Name
		f.HolderType = "user"
		if a.Holder.UserID == "" {
			f.HolderType = "group"
		}
	}
	if m.Installed != nil {
		f.Image = m.Installed.Image
	}
	if t != nil {
		f.Task, f.Batch = t.ID, t.BatchID
		if t.Status != wire.StatusCancelled && t.Status != wire.StatusRejected {
			f.Image = cmp.Or(f.Image, t.Spec.ImageName())
		}
		if m.Phase == types.PhaseWaiting || m.Phase == types.PhaseErasing || m.Phase == types.PhaseInstalling {
			f.Image = t.Spec.ImageName()
		}
	}
	return f
}
