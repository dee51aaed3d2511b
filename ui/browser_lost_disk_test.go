//go:build system

package ui

import (
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// installOnHalves gives a machine the disks HALF-1 and HALF-2, and a system on both that has come up.
func (r *rack) installOnHalves(m *fleet.Machine) {
	r.do(fleet.PutImage{Image: fleet.Image{Name: "halves", OSType: "halves", Digest: strings.Repeat("4a", 32), SizeBytes: 64 << 20, Sector: 512,
		Facts: &wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", UEFI: true, Root: 1, MirrorReady: true, Mounts: []wire.ImageMount{{Partition: 1, Path: "/"}},
			Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 60 << 20, Type: "Linux", Filesystem: "ext4"}}}}})
	inv := *m.Inventory
	inv.Version = wire.InventoryVersion
	inv.Disks = []wire.Disk{{Name: "sda", Serial: "HALF-1", SizeBytes: 480e9, LogicalSector: 512}, {Name: "sdb", Serial: "HALF-2", SizeBytes: 480e9, LogicalSector: 512}}
	r.do(fleet.ReportMachine{RegionID: m.RegionID, BootID: m.BootID, SessionHash: m.SessionHash, MAC: m.AgentMAC, IP: m.AgentIP, Inventory: inv})
	r.do(fleet.AcceptMissingDisks{MachineID: m.ID, Disks: []wire.DiskID{m.Inventory.Disks[1].ID()}}) // the old one with data
	t, _ := r.do(fleet.CreateTask{ID: "t-halves", TargetMAC: m.AgentMAC, Spec: fleet.SpecOf(fleet.Settings{Image: "halves", Mirror: true}), PhoneToken: "halves"}).(*fleet.Task)
	r.do(fleet.DecideTask{TaskID: t.ID, Approved: true, PlanHash: t.PlanHash, By: "anna", Disks: 2})
	r.step(m.ID, rackArgs{Step: "up"})
}
