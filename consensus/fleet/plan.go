package fleet

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// MakePlan works out what installing the image would erase and write, at the cluster's level.
func (s *State) MakePlan(m *Machine, spec Spec, img *Image) (wire.Plan, error) {
	if spec.Network == nil || m.Inventory == nil {
		return s.planAtLevel(m, spec, img)
	}
	config, warnings, err := spec.Network.render(m)
	if err != nil {
		return wire.Plan{}, err
	}
	spec.NetworkConfig = config
	p, err := s.planAtLevel(m, spec, img)
	p.Warnings = append(p.Warnings, warnings...)
	return p, err
}

func (s *State) planAtLevel(m *Machine, spec Spec, img *Image) (wire.Plan, error) {
	// An agent that has been waiting since before the upgrade would hash a newer plan differently and
	// refuse it.
	waits := m.Inventory != nil && m.Inventory.Version < 1 && m.SessionHash != "" && !m.AgentDone
	if waits && s.level >= LevelRacks && img.Facts != nil && img.Facts.Root == 0 {
		spec.KeepRoot = true // it would grow the last partition, root or not
	}
	if s.level < LevelRacks || waits {
		return planLevel0(m, spec, img)
	}
	return MakePlan(m, spec, img)
}

// MakePlan works out what an install of the image would destroy and write. It
// is a pure function of what the agent reported and what was asked; the error is
// a sentence for the person who asked.
func MakePlan(m *Machine, spec Spec, img *Image) (wire.Plan, error) {
	if m.Inventory == nil {
		return wire.Plan{}, refuse(Conflict, "machine %s has not reported its disks yet", m.Name)
	}
	cpu := m.Inventory.CPU.Arch
	if img.Arch != "" && cpu != "" && img.Arch != cpu {
		return wire.Plan{}, refuse(Conflict, "image %s is for %s machines and %s is an %s machine: it would not start", img.Name, img.Arch, m.Name, cpu)
	}
	choice, err := chooseDisk(m.Inventory.Disks, spec.Disk, img)
	if err != nil {
		return wire.Plan{}, err
	}
	disk := choice.disk
	p := wire.Plan{
		MachineID:     m.ID,
		SystemUUID:    m.IDs.UUID,
		SystemSerial:  m.IDs.Serial,
		MACs:          m.Inventory.MACs(),
		InventoryHash: m.InventoryHash,
		Erase:         planDisk(disk),
		Image:         wire.PlanImage{Name: img.Name, Digest: img.Digest, SizeBytes: img.SizeBytes},
		FirstBoot: wire.FirstBoot{
			Hostname:      cmp.Or(spec.Hostname, m.Name),
			SSHKeys:       spec.SSHKeys,
			NetworkConfig: spec.NetworkConfig,
			UserData:      spec.UserData,
		},
		Untouched: []wire.PlanDisk{},
		Notes:     choice.notes,
		Warnings:  choice.warnings,
	}
	for _, d := range m.Inventory.Disks {
		if d.ID() != disk.ID() { // other paths to the disk have its identity
			p.Untouched = append(p.Untouched, planDisk(d))
		}
	}
	slices.SortFunc(p.Untouched, func(a, b wire.PlanDisk) int {
		return strings.Compare(a.WWN+"/"+a.Serial+"/"+a.Path, b.WWN+"/"+b.Serial+"/"+b.Path)
	})
	layOut(&p, spec.Settings, img)
	p.Warnings = append(p.Warnings, doubts(m, &p, img)...)
	return p, nil
}

func planDisk(d wire.Disk) wire.PlanDisk {
	return wire.PlanDisk{DiskID: d.ID(), Name: d.Name, Model: d.Model, Transport: d.Transport,
		LogicalSector: d.LogicalSector, Contents: d.Contents}
}

// PlanChanges says in sentences how two plans differ.
func PlanChanges(old, new *wire.Plan) []string { return (&State{level: Level}).planChanges(old, new) }

func (s *State) planChanges(old, new *wire.Plan) []string {
	if old == nil || new == nil {
		return []string{"there was no plan to compare with"}
	}
	var out []string
	add := func(changed bool, format string, args ...any) {
		if changed {
			out = append(out, s.say(format, args...))
		}
	}
	add(old.MachineID != new.MachineID, "it is another machine")
	add(old.InventoryHash != new.InventoryHash, "the machine's hardware has changed")
	add(old.Erase.DiskID != new.Erase.DiskID, "the disk to erase is %s (%s), it was %s (%s)",
		new.Erase, Bytes(new.Erase.SizeBytes), old.Erase, Bytes(old.Erase.SizeBytes))
	sameDisk := old.Erase.DiskID == new.Erase.DiskID
	add(sameDisk && asJSON(old.Erase.Contents) != asJSON(new.Erase.Contents), "the contents of disk %s have changed", new.Erase)
	add(asJSON(wire.WithoutNames(old.AlsoErase)) != asJSON(wire.WithoutNames(new.AlsoErase)), "the further disks to erase, or their contents, have changed")
	add(asJSON(wire.WithoutNames(old.Untouched)) != asJSON(wire.WithoutNames(new.Untouched)), "the other disks have changed")
	add(old.Image.Digest != new.Image.Digest, "image %s has been replaced", new.Image.Name)
	add(asJSON(old.FirstBoot) != asJSON(new.FirstBoot) || asJSON(old.Layout) != asJSON(new.Layout), "the first-boot settings or the layout have changed")
	if len(out) == 0 && old.Hash() != new.Hash() {
		out = append(out, "the machine's ids have changed")
	}
	return out
}

// Bytes is a size as people read disk sizes: powers of 1000.
func Bytes(n uint64) string {
	units := []string{"B", "kB", "MB", "GB", "TB", "PB"}
	f, u := float64(n), 0
	for f >= 1000 && u < len(units)-1 {
		f, u = f/1000, u+1
	}
	if f >= 100 || u == 0 {
		return fmt.Sprintf("%.0f %s", f, units[u])
	}
	return fmt.Sprintf("%.3g %s", f, units[u])
}

func asJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("fleet: cannot hash: " + err.Error())
	}
	return string(b)
}
