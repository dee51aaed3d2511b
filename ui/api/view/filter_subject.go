package view

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/filter"
)

// FilterSubject is what a filter sees of a machine; t is its open or last task, or nil.
func FilterSubject(m types.Machine, t *fleet.Task) filter.Machine {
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
	f.BIOSVersion, f.BMCVersion = m.Summary.BIOSVersion, m.Summary.BMCVersion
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
