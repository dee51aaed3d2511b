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
// img is nil for a spec that only erases.
func (s *State) MakePlan(m *Machine, spec Spec, img *Image) (wire.Plan, error) {
	return s.makePlan(m, spec, img, nil)
}

// makePlan is MakePlan for a task whose plan somebody may have approved; see planFastBoot.
func (s *State) makePlan(m *Machine, spec Spec, img *Image, approved *wire.Plan) (wire.Plan, error) {
	if spec.EmptiesDisks() && m.OldAgentWaits() {
		return wire.Plan{}, errOldAgent(m, "empty disks")
	}
	if spec.UsesStorage() && m.OldAgentWaits() {
		return wire.Plan{}, errOldAgent(m, "make a mirror or use data disks")
	}
	if spec.OnlyErases() {
		return planErase(m, spec.Settings)
	}
	p, err := s.planWithNetwork(m, spec, img)
	if s.level < LevelConsent {
		return p, err
	}
	if err != nil {
		return p, withEraseOthersHint(withSectorHint(err, m, img), m, spec, img)
	}
	explainImage(&p, img)
	if err := planSystem(&p, m, spec, img); err != nil {
		return wire.Plan{}, err
	}
	if err := planArrays(&p, m, img); err != nil {
		return wire.Plan{}, err
	}
	warnOfErasedData(&p, m)
	growVolumes(&p, m, img)
	addOldSeeds(&p, m, img)
	if spec.FastBoot {
		s.planFastBoot(&p, m, img, approved)
	}
	return p, nil
}

// OldAgentWaits reports whether the plan would be carried out by an agent that has been waiting since
// before the upgrade. It has to get its plans without the fields of wire.InventoryVersion 2.
func (m *Machine) OldAgentWaits() bool {
	return m.Inventory != nil && m.Inventory.Version < 2 && m.SessionHash != "" && !m.AgentDone
}

// errOldAgent refuses a plan that the waiting agent cannot carry out. what completes "cannot …".
func errOldAgent(m *Machine, what string) error {
	return refuse(Conflict, "the agent on machine %s has been waiting since before the upgrade and cannot %s; netboot the machine again", m.Name, what)
}

func (s *State) planWithNetwork(m *Machine, spec Spec, img *Image) (wire.Plan, error) {
	if spec.Network == nil || m.Inventory == nil {
		return s.planAtLevel(m, spec, img)
	}
	network, err := spec.Network.plan(m, img, s.level)
	if err != nil {
		return wire.Plan{}, err
	}
	spec.NetworkConfig = networkYAML(network.links)
	p, err := s.planAtLevel(m, spec, img)
	p.Notes, p.Warnings = append(p.Notes, network.notes...), append(p.Warnings, network.warnings...)
	if img.System().Ignition() {
		p.FirstBoot.Links = network.links
	}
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
	plan, err := MakePlan(m, spec, img)
	if s.level >= LevelConsent {
		if err != nil {
			return plan, withDriverHint(err, m, spec, img)
		}
		warnOfDrivers(&plan, m.Inventory, img)
	}
	if err == nil && m.EveryBoot != nil {
		plan.Warnings = append(plan.Warnings, "the machine boots profile "+m.EveryBoot.Profile+" every time; that ends when this install starts")
	}
	return plan, err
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
	chosen, err := chooseLayout(m, spec.Settings, img)
	if err != nil {
		return wire.Plan{}, err
	}
	disk := chosen.system[0]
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
		Notes:     chosen.notes,
		Warnings:  chosen.warnings,
	}
	for _, d := range m.Inventory.Disks {
		if d.ID() != disk.ID() { // other paths to the disk have its identity
			p.Untouched = append(p.Untouched, planDisk(d))
		}
	}
	slices.SortFunc(p.Untouched, func(a, b wire.PlanDisk) int {
		return strings.Compare(a.WWN+"/"+a.Serial+"/"+a.Path, b.WWN+"/"+b.Serial+"/"+b.Path)
	})
	chosen.addTo(&p)
	layOut(&p, spec.Settings, img)
	if spec.EraseOthers != "" {
		if err := emptyOthers(&p, m, spec.EraseOthers, chosen); err != nil {
			return wire.Plan{}, err
		}
	}
	p.Warnings = append(p.Warnings, doubts(m, &p, img)...)
	return p, nil
}

func planDisk(d wire.Disk) wire.PlanDisk {
	return wire.PlanDisk{DiskID: d.ID(), Name: d.Name, Model: d.Model, Transport: d.Transport,
		LogicalSector: d.LogicalSector, Contents: d.Contents}
}

// PlanChanges says in sentences how two plans differ.
func PlanChanges(old, new *wire.Plan) []string {
	return currentWording.texts(valueOf(planChanges(old, new), false))
}

func planChanges(old, new *wire.Plan) []phrase {
	if old == nil || new == nil {
		return []phrase{{"no_former_plan", nil}}
	}
	var out []phrase
	add := func(changed bool, change phrase) {
		if changed {
			out = append(out, change)
		}
	}
	add(old.MachineID != new.MachineID, phrase{"other_machine", nil})
	add(old.InventoryHash != new.InventoryHash, phrase{"hardware_changed", nil})
	sameDisk := old.Erase.DiskID == new.Erase.DiskID
	add(!sameDisk, phrase{"other_disk", args{"disk": new.Erase.String(), "size": new.Erase.SizeBytes, "former": old.Erase.String(), "former_size": old.Erase.SizeBytes}})
	add(sameDisk && asJSON(old.Erase.Contents) != asJSON(new.Erase.Contents), phrase{"contents_changed", args{"disk": new.Erase.String()}})
	add(asJSON(wire.WithoutNames(old.AlsoErase)) != asJSON(wire.WithoutNames(new.AlsoErase)), phrase{"further_disks_changed", nil})
	add(asJSON(wire.WithoutNames(old.Untouched)) != asJSON(wire.WithoutNames(new.Untouched)), phrase{"other_disks_changed", nil})
	sameSeeds := asJSON(wire.SeedDisksWithoutNames(old.Relabel)) == asJSON(wire.SeedDisksWithoutNames(new.Relabel))
	add(!sameSeeds || !slices.Equal(old.SeedsLeft, new.SeedsLeft), phrase{"old_seeds_changed", nil})
	sameCommand := !sameDisk || old.Erase.Command == new.Erase.Command
	add(!sameCommand || asJSON(old.Erasure) != asJSON(new.Erasure), phrase{"erasure_changed", nil})
	add(asJSON(old.Storage) != asJSON(new.Storage), phrase{"storage_changed", nil})
	add(old.Image.Digest != new.Image.Digest, phrase{"image_replaced", args{"image": new.Image.Name}})
	add(asJSON(old.FirstBoot) != asJSON(new.FirstBoot) || asJSON(old.Layout) != asJSON(new.Layout), phrase{"settings_changed", nil})
	sameEntry := old.Image.Digest != new.Image.Digest || asJSON(old.FastBoot) == asJSON(new.FastBoot)
	add(!sameEntry || old.RestartIfSilent != new.RestartIfSilent, phrase{"fast_boot_changed", nil})
	add(len(out) == 0 && old.Hash() != new.Hash(), phrase{"ids_changed", nil})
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
