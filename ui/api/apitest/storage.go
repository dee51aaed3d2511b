package apitest

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// ReadyImage is debian-13, which is ready for a mirror and a fast boot, and has all tools for data disks.
func ReadyImage() fleet.Image {
	const mib = 1 << 20
	return fleet.Image{Name: "debian-13", OSType: "debian", OSVersion: "13", Digest: digest("3"), SizeBytes: 2048 * mib, Sector: 512,
		Facts: &wire.ImageFacts{Table: "gpt", UEFI: true, Root: 2, Config: wire.ConfigCloudInit, MirrorReady: true, Entry: bootEntry(),
			Partitions: []wire.Partition{
				{Number: 1, StartBytes: mib, SizeBytes: 512 * mib, Type: "EFI system", Filesystem: "vfat"},
				{Number: 2, StartBytes: 513 * mib, SizeBytes: 1534 * mib, Type: "Linux", Filesystem: "ext4"},
			},
			PrepareRuns: []wire.PrepareRun{{Options: []string{"--mirror", "--data"}, Script: "<b>setup.sh",
				ScriptSHA256: fmt.Sprintf("%064d", 7)}},
			Mounts: []wire.ImageMount{{Partition: 1, Path: "/boot/efi"}, {Partition: 2, Path: "/"}},
			Tools:  []wire.Tool{wire.ToolLVM, wire.ToolMdadm, wire.ToolExt4, wire.ToolXFS}}}
}

// FileServerDisks are the blank disks of a machine: SSD-machine-1 and -2, and HDD-machine-1 and so on.
func FileServerDisks(machine string, hdds int) (disks []wire.Disk) {
	for i := range 2 + hdds {
		d := wire.Disk{Model: "MZ7LH480HAHQ", Serial: fmt.Sprintf("SSD-%s-%d", machine, i+1), Transport: "sata", SizeBytes: 480 * gb}
		if i >= 2 {
			d = wire.Disk{Model: "ST8000NM000A", Serial: fmt.Sprintf("HDD-%s-%d", machine, i-1), Transport: "sas", SizeBytes: 8000 * gb, Rotational: true}
		}
		d.Name, d.LogicalSector, d.PhysicalSector = fmt.Sprintf("sd%c", 'a'+i), 512, 4096
		disks = append(disks, d)
	}
	return disks
}

// StorageNote is the report of an installed machine whose disks are in sync, but for those whose serials have a state.
func StorageNote(m *fleet.Machine, states map[string]wire.MemberState) fleet.NoteStorage {
	var report wire.StorageReport
	for _, a := range m.Storage().Arrays {
		array := wire.ArrayReport{Name: a.Name, Level: a.Level, Disks: len(a.Members), Running: true}
		for slot, member := range a.Members {
			state, given := states[member.Disk.Serial]
			if !given {
				state = wire.MemberInSync
			}
			if state != wire.MemberMissing {
				array.Members = append(array.Members, wire.MemberReport{Slot: slot, State: state, Serial: member.Disk.Serial, SizeBytes: member.Disk.SizeBytes})
			}
		}
		report.Arrays = append(report.Arrays, array)
	}
	planned := m.Storage().Planned
	if planned.Mirror != nil {
		for _, a := range planned.Mirror.Arrays {
			report.Mounts = append(report.Mounts, wire.MountReport{Path: a.Mount, Array: a.Name})
		}
	}
	for _, set := range planned.Data {
		for _, v := range set.Volumes {
			report.Mounts = append(report.Mounts, wire.MountReport{Path: v.Mount, Array: m.Storage().Array(set.Name).Name})
		}
	}
	return fleet.NoteStorage{Key: m.StorageKey, Report: report}
}
