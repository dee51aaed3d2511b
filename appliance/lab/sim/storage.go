package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// The agent writes a mirror and data disks to the files as it does to disks. What the installed system would
// make of them is only reported.

// rebuildTime is how long a simulated array takes to fill a disk that is back.
const rebuildTime = 3 * time.Second

// makeDataMirrors gives each new RAID 1 of two data disks its superblocks, so that a reinstall can keep it.
func (h *hardware) makeDataMirrors(p wire.Plan) error {
	for _, set := range p.Storage.Data {
		if set.Kept || set.RAID != wire.RAID1 || len(set.Parts) != 2 {
			continue
		}
		array := disk.Mirror{Name: set.Name, ID: disk.MakeGUID(p.Hash() + set.Name), Partition: int64(set.Parts[0].SizeBytes)}
		for half, part := range set.Parts {
			off, metadata, err := array.Metadata(half)
			if err != nil {
				return err
			}
			at := slices.IndexFunc(h.inv.Disks, func(d wire.Disk) bool { return d.ID() == part.Disk })
			f, err := h.files[at].open()
			if err != nil {
				return err
			}
			_, err = f.WriteAt(metadata, wire.DataStart+off)
			err = errors.Join(err, f.Close())
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// plannedArrays lists the disks of each array by slot, as a report of a system that has all of them.
func plannedArrays(p wire.Plan) (r wire.StorageReport) {
	add := func(name string, level wire.RAIDLevel, disks ...wire.DiskID) {
		a := wire.ArrayReport{Name: name, Level: level, Disks: len(disks), Running: true}
		for slot, d := range disks {
			a.Members = append(a.Members, wire.MemberReport{Slot: slot, State: wire.MemberInSync, Serial: d.Serial, WWN: d.WWN, SizeBytes: d.SizeBytes})
		}
		r.Arrays = append(r.Arrays, a)
	}
	if mirror := p.Storage.Mirror; mirror != nil {
		for _, a := range mirror.Arrays {
			add(a.Name, wire.RAID1, p.Erase.DiskID, mirror.Second)
		}
	}
	for _, set := range p.Storage.Data {
		if set.RAID != "" {
			add(set.Name, set.RAID, disksOf(set)...)
		}
	}
	return r
}

func disksOf(set wire.DataSet) (disks []wire.DiskID) {
	for _, part := range set.Parts {
		disks = append(disks, part.Disk)
	}
	return disks
}

// storageReport is what the system of a plan says. states has, by serial, the disks that are not in sync.
func storageReport(p wire.Plan, states map[string]wire.MemberState) wire.StorageReport {
	r := plannedArrays(p)
	for i := range r.Arrays {
		a := &r.Arrays[i]
		a.Members = slices.DeleteFunc(a.Members, func(m wire.MemberReport) bool { return states[m.Serial] == wire.MemberMissing })
		for j, m := range a.Members {
			if states[m.Serial] == wire.MemberRebuilding {
				a.Members[j].State = wire.MemberRebuilding
			}
		}
		a.Running = a.Disks-len(a.Members) <= canLose(a.Level, a.Disks)
	}
	if mirror := p.Storage.Mirror; mirror != nil {
		for _, a := range mirror.Arrays {
			r.Mounts = append(r.Mounts, wire.MountReport{Path: a.Mount, Array: a.Name})
		}
	}
	for _, set := range p.Storage.Data {
		lost := slices.DeleteFunc(disksOf(set), func(d wire.DiskID) bool { return states[d.Serial] != wire.MemberMissing })
		if len(lost) > canLose(set.RAID, len(set.Parts)) {
			continue
		}
		for _, v := range set.Volumes {
			mount := wire.MountReport{Path: v.Mount}
			if set.RAID != "" {
				mount.Array = set.Name
			}
			r.Mounts = append(r.Mounts, mount)
		}
	}
	return r
}

// canLose is how many disks an array is sure to survive.
func canLose(level wire.RAIDLevel, disks int) int {
	return map[wire.RAIDLevel]int{wire.RAID1: disks - 1, wire.RAID5: 1, wire.RAID6: 2, wire.RAID10: 1}[level]
}

// watchStorage sends a storage report immediately, after every change and every hour, until the machine is powered off.
func (m *machine) watchStorage(ctx context.Context, p wire.Plan, homes []string) {
	lastMissing := map[string]time.Time{}
	var sent []byte
	var sentAt time.Time
	for try := 0; ; try++ {
		report, _ := json.Marshal(storageReport(p, m.hw.memberStates(lastMissing))) // plain structs
		isDue := !bytes.Equal(report, sent) || time.Since(sentAt) >= time.Hour
		if isDue && m.post(ctx, homes[try%len(homes)]+wire.StorageSuffix, "application/json", string(report)) == nil {
			sent = report
			sentAt = time.Now()
			m.loseDisk(p)
		}
		if plain.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}

// memberStates takes a disk for pulled while its file is not there.
func (h *hardware) memberStates(lastMissing map[string]time.Time) map[string]wire.MemberState {
	states := map[string]wire.MemberState{}
	for i, file := range h.files {
		serial := h.inv.Disks[i].Serial
		_, err := os.Stat(file.path)
		if err != nil {
			states[serial], lastMissing[serial] = wire.MemberMissing, time.Now()
		} else if time.Since(lastMissing[serial]) < rebuildTime {
			states[serial] = wire.MemberRebuilding
		}
	}
	return states
}

// loseDisk pulls the first disk of the mirror, or else the first data disk, once, if that was planted.
func (m *machine) loseDisk(p wire.Plan) {
	if !m.hw.losesDisk {
		return
	}
	m.hw.losesDisk = false
	victim := p.Erase.DiskID
	if p.Storage.Mirror == nil {
		victim = p.Storage.Data[0].Parts[0].Disk
	}
	for i, file := range m.hw.files {
		if m.hw.inv.Disks[i].ID() == victim && os.Remove(file.path) == nil {
			m.r.Say("%s lost disk %s; to restore it, run: touch %s", m.name(), victim, file.path)
		}
	}
}
