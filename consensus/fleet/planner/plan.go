// Package planner computes what an install or an erase would destroy and write. It is a pure function of a
// planning.Input and runs outside the state machine; the Raft log carries its results. Its decisions and messages may
// therefore change without a new cluster level, as long as agents can carry out its plans.
package planner

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// spec is what is asked for one machine.
type spec struct {
	settings.Settings
	Hostname  string
	reinstall *planning.Reinstall // nil for an install
	avoided   []wire.Disk         // see planOnSoundDisks
	isProfile bool
	// reusesDataDisks makes erasing the default for old data disks. See keepsData.
	reusesDataDisks bool

	// See layoutOn.
	preferred []wire.Disk
	onlyBlank bool
}

func specOf(in planning.Input) spec {
	sp := spec{Settings: in.Settings, Hostname: in.Hostname, reinstall: in.Reinstall, isProfile: in.Profile != nil}
	sp.reusesDataDisks = sp.isProfile || (in.Reinstall == nil && in.Advice.InPool && !hasHoldersData(in.Machine))
	return sp
}

// Check rejects an install that cannot work regardless of the machine's disks. Without a machine, it validates the
// settings against the image. With a machine, it also validates the machine's addresses, and the image is optional.
func Check(in planning.Input) error {
	return cmp.Or(CheckEncryption(in), refusalOf(withLaterObstacles(check(in), in)))
}

func check(in planning.Input) error {
	if in.Settings.Profile != "" {
		return checkInstaller(in)
	}
	if in.Machine == nil {
		return cmp.Or(checkFormats(in.Settings, in.Image), checkStorageImage(in.Settings, in.Image))
	}
	if in.Image != nil {
		if err := checkStorageImage(in.Settings, in.Image); err != nil {
			return err
		}
	}
	return checkNetwork(in.Settings, in.Machine)
}

// Make returns the plan, or a *refusal.Error that says why there is none.
func Make(in planning.Input) (wire.Plan, error) {
	in, err := withSizesAsRules(in)
	if err != nil {
		return wire.Plan{}, refusalOf(err)
	}
	p, err := planOnSoundDisks(in)
	err = withLaterObstacles(err, in)
	if in.Advice.Relayed {
		markRelayed(&p, err)
	}
	if err != nil {
		return p, refusalOf(err)
	}
	return p, CheckLosses(in, &p)
}

func makePlan(in planning.Input, spec spec) (wire.Plan, error) {
	m, img := in.Machine, in.Image
	if in.Profile != nil {
		return planInstaller(in, spec)
	}
	if err := checkEncryption(in); err != nil {
		return wire.Plan{}, err
	}
	if m.OldAgentWaits { // it would drop the fields that it does not know, and then refuse the plan's hash
		return wire.Plan{}, errOldAgent(m, found("following_plans"))
	}
	if spec.OnlyErases() {
		return planErase(m, spec.Settings)
	}
	p, err := planWithNetwork(m, spec, img)
	m = withUplink(m, spec.Settings)
	if err != nil {
		return p, withEraseOthersHint(withSectorHint(err, img), m)
	}
	if err := planEncryption(&p, in); err != nil {
		return wire.Plan{}, err
	}
	explainImage(&p, img)
	planSSH(&p, m, img)
	explainNetwork(&p, in)
	checkNetworkApplies(&p, img)
	if err := planSystem(&p, m, spec, img, in.Advice.Relayed); err != nil {
		return wire.Plan{}, err
	}
	if err := planArrays(&p, m, img); err != nil {
		return wire.Plan{}, err
	}
	warnOfErasedData(&p, m)
	warnOfRunningOS(&p, m)
	if storage := m.Inventory.HostStorage(); storage != nil && storage.Root == wire.RootOnNoDisk {
		note(&p, found("running_rescue_system"))
	}
	if err := checkUUIDs(&p, in); err != nil {
		return wire.Plan{}, err
	}
	growVolumes(&p, m, img)
	addOldSeeds(&p, m, img)
	addVerdict(&p, m, spec.Settings, img)
	if in.Advice.Relayed && p.Storage != nil {
		warn(&p, found("relayed_storage"))
	}
	if spec.FastBoot {
		planFastBoot(&p, in)
	}
	return p, nil
}

// errOldAgent refuses a plan that the waiting agent cannot carry out.
func errOldAgent(m *planning.Machine, what *wire.Finding) error {
	return conflict(found("old_agent", "machine", m.Name, "because", what))
}

func planDisks(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	p, err := planInstall(m, spec, img)
	if err != nil {
		return p, withDriverHint(err, m)
	}
	warn(&p, withoutDriver(m, m.Inventory.WithoutDriver())...)
	warn(&p, hidingControllers(m.Inventory)...)
	if m.EveryBoot != "" {
		warn(&p, found("every_boot_ends", "profile", m.EveryBoot))
	}
	return p, nil
}

// planInstall works out what an install of the image would destroy and write.
func planInstall(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	if m.Inventory == nil {
		return wire.Plan{}, conflict(found("not_reported", "machine", m.Name))
	}
	cpu := m.Inventory.CPU.Arch
	if img.Arch != "" && cpu != "" && img.Arch != cpu {
		return wire.Plan{}, conflict(found("other_architecture", "image", img.Name, "image_arch", img.Arch, "machine", m.Name, "machine_arch", cpu))
	}
	chosen, err := chooseLayout(m, spec, img)
	if err != nil {
		return wire.Plan{}, withRecordHint(err, m, spec)
	}
	disk := chosen.system[0]
	p := wire.Plan{
		MachineID:     m.ID,
		SystemUUID:    m.UUID,
		SystemSerial:  m.Serial,
		MACs:          m.MACs,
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
	warn(&p, sectorWarnings(m, spec, img, chosen)...)
	chosen.addTo(&p)
	layOut(&p, m, spec.Settings, img)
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
