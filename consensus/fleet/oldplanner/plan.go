// Package oldplanner is the planner of the released logs up to level 4. Their entries hold only requests, so every
// node has to make the same plans from them for ever: nothing here may change. Mend package planner instead.
package oldplanner

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// The levels of the log at which plans have changed.
const level3, level4 = 3, 4

// spec is what is asked for one machine.
type spec struct {
	settings.Settings
	Hostname string
}

// Check refuses what cannot be installed whatever the machine's disks are. Without a machine, it judges the
// settings against the image. With one, it also judges that machine's addresses, and there may be no image.
func Check(in planning.Input, level int) error { return refusalOf(check(in, level), level) }

func check(in planning.Input, level int) error {
	if in.Machine == nil {
		return cmp.Or(checkFormats(in.Settings, in.Image), checkStorageImage(in.Settings, in.Image))
	}
	if in.Image != nil {
		if err := checkStorageImage(in.Settings, in.Image); err != nil {
			return err
		}
	}
	if in.Settings.Network == nil {
		return nil
	}
	_, err := addressingOf(in.Settings.Network, in.Machine, level)
	return err
}

// Make returns the plan, or a *refusal.Error that says why there is none.
func Make(in planning.Input, level int) (wire.Plan, error) {
	p, err := makePlan(in, level)
	return p, refusalOf(err, level)
}

func makePlan(in planning.Input, level int) (wire.Plan, error) {
	m, spec, img := in.Machine, spec{in.Settings, in.Hostname}, in.Image
	if in.Profile != nil {
		return planProfile(m, spec, img, in.Profile, level)
	}
	if spec.EmptiesDisks() && m.OldAgentWaits {
		return wire.Plan{}, errOldAgent(m, found("emptying_disks"))
	}
	if spec.UsesStorage() && m.OldAgentWaits {
		return wire.Plan{}, errOldAgent(m, found("using_storage"))
	}
	if spec.OnlyErases() {
		return planErase(m, spec.Settings)
	}
	p, err := planWithNetwork(m, spec, img, level)
	if level < level4 {
		return p, err
	}
	if err != nil {
		return p, withEraseOthersHint(withSectorHint(err, img), m)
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
		planFastBoot(&p, in)
	}
	return p, nil
}

// errOldAgent refuses a plan that the waiting agent cannot carry out.
func errOldAgent(m *planning.Machine, what *wire.Finding) error {
	return conflict(found("old_agent", "machine", m.Name, "because", what))
}

func planWithNetwork(m *planning.Machine, spec spec, img *planning.Image, level int) (wire.Plan, error) {
	if spec.Network == nil || m.Inventory == nil {
		return planAtLevel(m, spec, img, level)
	}
	network, err := planNetwork(spec.Network, m, img, level)
	if err != nil {
		return wire.Plan{}, err
	}
	spec.NetworkConfig = networkYAML(network.links)
	p, err := planAtLevel(m, spec, img, level)
	note(&p, network.notes...)
	warn(&p, network.warnings...)
	if img.System().Ignition() {
		p.FirstBoot.Links = network.links
	}
	return p, err
}

func planAtLevel(m *planning.Machine, spec spec, img *planning.Image, level int) (wire.Plan, error) {
	// An agent that has been waiting since before the upgrade would hash a newer plan differently and
	// refuse it.
	waits := m.OldAgentWaits && m.Inventory.Version < 1
	if waits && level >= level3 && img.Facts != nil && img.Facts.Root == 0 {
		spec.KeepRoot = true // it would grow the last partition, root or not
	}
	if level < level3 || waits {
		return planLevel0(m, spec, img)
	}
	plan, err := planInstall(m, spec, img)
	if level >= level4 {
		if err != nil {
			return plan, withDriverHint(err, m)
		}
		warnOfDrivers(&plan, m.Inventory, img)
	}
	if err == nil && m.EveryBoot != "" {
		warn(&plan, found("every_boot_ends", "profile", m.EveryBoot))
	}
	return plan, err
}

// planInstall works out what an install of the image would destroy and write. It
// is a pure function of what the agent reported and what was asked; the error is
// a sentence for the person who asked.
func planInstall(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	if m.Inventory == nil {
		return wire.Plan{}, conflict(found("not_reported", "machine", m.Name))
	}
	cpu := m.Inventory.CPU.Arch
	if img.Arch != "" && cpu != "" && img.Arch != cpu {
		return wire.Plan{}, conflict(found("other_architecture", "image", img.Name, "image_arch", img.Arch, "machine", m.Name, "machine_arch", cpu))
	}
	chosen, err := chooseLayout(m, spec.Settings, img)
	if err != nil {
		return wire.Plan{}, err
	}
	disk := chosen.system[0]
	p := wire.Plan{
		MachineID:     m.ID,
		SystemUUID:    m.UUID,
		SystemSerial:  m.Serial,
		MACs:          m.Inventory.AllMACs(),
		InventoryHash: m.InventoryHash,
		Erase:         planning.PlanDisk(disk),
		Image:         wire.PlanImage{Name: img.Name, Digest: img.Digest, SizeBytes: img.SizeBytes},
		FirstBoot: wire.FirstBoot{
			Hostname:      cmp.Or(spec.Hostname, m.Name),
			SSHKeys:       spec.SSHKeys,
			NetworkConfig: spec.NetworkConfig,
			UserData:      spec.UserData,
		},
		Untouched: []wire.PlanDisk{},
	}
	for _, d := range m.Inventory.Disks {
		if d.ID() != disk.ID() { // other paths to the disk have its identity
			p.Untouched = append(p.Untouched, planning.PlanDisk(d))
		}
	}
	slices.SortFunc(p.Untouched, func(a, b wire.PlanDisk) int {
		return strings.Compare(a.WWN+"/"+a.Serial+"/"+a.Path, b.WWN+"/"+b.Serial+"/"+b.Path)
	})
	note(&p, chosen.notes...)
	warn(&p, chosen.warnings...)
	chosen.addTo(&p)
	layOut(&p, spec.Settings, img)
	if spec.EraseOthers != "" {
		if err := emptyOthers(&p, m, spec.EraseOthers, chosen); err != nil {
			return wire.Plan{}, err
		}
	}
	warn(&p, doubts(m, &p, img)...)
	return p, nil
}

func asJSON(v any) string {
	b, _ := json.Marshal(v) // only text, numbers and lists are compared in this way
	return string(b)
}
