package fleet

import (
	"maps"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	someIgnition = `{"ignition":{"version":"3.4.0"}}`
	someTalos    = "version: v1alpha1\nmachine:\n  token: abc.def\n"
)

func current() *State { return &State{level: Level} }

func imageOf(system wire.Configurer) *Image {
	img := debian().Image
	img.Facts = &wire.ImageFacts{Table: "gpt", BIOS: true, UEFI: true, Version: wire.FactsVersion, Config: system, Partitions: []wire.Partition{
		{Number: 3, Label: "boot", Filesystem: "ext4"}, {Number: 6, FSLabel: "OEM", Filesystem: "btrfs"}}}
	return &img
}

func rackedMachine(agentVersion int, disks ...wire.Disk) *Machine {
	inv := inventory(uuid1, "SER1", []string{mac1}, append(disks, sda())...)
	inv.Version = agentVersion
	return &Machine{ID: "m1", Name: "web1", Inventory: &inv, InventoryHash: inv.Hash(), SessionHash: "s", AgentMAC: mac1,
		Record: Record{Labels: map[string]string{"rack": "A 1", "unit": "7", "odd": "a\u2028b"}}}
}

func TestAPlanSaysWhatReachesEachSystem(t *testing.T) {
	keys := []string{"ssh-ed25519 AAAA me"}
	for _, c := range []struct {
		system   wire.Configurer
		set      Settings
		oldAgent bool
		refused  bool
		says     string
	}{
		{system: wire.ConfigCoreOS, set: Settings{UserData: someIgnition, SSHKeys: keys}, says: "for user core and a unit that reports the first boot, in partition 3 (ext4 boot); the user data is merged"},
		{system: wire.ConfigFlatcar, says: "in partition 6 (btrfs OEM)"},
		{system: wire.ConfigFlatcar, set: Settings{UserData: "#cloud-config\n"}, refused: true, says: "give an Ignition file"},
		{system: wire.ConfigCoreOS, set: Settings{UserData: "variant: fcos\nversion: 1.5.0\n"}, refused: true, says: "butane FILE"},
		{system: wire.ConfigCoreOS, set: Settings{NetworkConfig: "version: 2\n"}, refused: true, says: "use the network form"},
		{system: wire.ConfigCoreOS, oldAgent: true, refused: true, says: "netboot the machine again"},
		{system: wire.ConfigCloudInit, set: Settings{UserData: someIgnition}, refused: true, says: "choose Fedora CoreOS or Flatcar"},
		{system: wire.ConfigCloudInit, set: Settings{UserData: someTalos}, refused: true, says: "nocloud image of Talos"},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos}, says: "TCP port 50000"},
		{system: wire.ConfigTalos, set: Settings{UserData: "#include\nhttp://a/b\n"}, says: "gets its machine configuration"},
		{system: wire.ConfigTalos, set: Settings{UserData: "#cloud-config\n"}, refused: true, says: "talosctl gen config"},
		{system: wire.ConfigTalos, says: "waits in maintenance mode"},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos, SSHKeys: keys}, says: "the keys are not used"},
		{system: wire.ConfigTalosMetal, set: Settings{UserData: someTalos}, says: "use the nocloud image"},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos + "  a: {{name}}"}, oldAgent: true, refused: true, says: "netboot the machine again"},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos + "  a: [{{labels.row}}, {{gateway}}]"}, refused: true, says: "machine web1 has no value for gateway, labels.row"},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos + "  a: {{lpmos.ip}}"}, refused: true, says: `"ip", which does not exist`},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos + "  a: {{labels.odd}}"}, refused: true, says: "not one line"},
		{system: wire.ConfigTalos, set: Settings{UserData: someTalos + "  a: |\n    {{labels.rack}}"}, says: "goes unquoted"},
	} {
		m := rackedMachine(wire.InventoryVersion)
		if c.oldAgent {
			m = rackedMachine(1)
		}
		p, err := current().MakePlan(m, Spec{Settings: c.set}, imageOf(c.system))
		says := strings.Join(append(p.Notes, p.Warnings...), "; ")
		if err != nil {
			says = err.Error()
		}
		if (err != nil) != c.refused || !strings.Contains(says, c.says) || strings.Contains(says, "abc.def") {
			t.Errorf("%s with %q: %v, %q; want %q", c.system, c.set.UserData, err, says, c.says)
		}
	}
}

func TestAPlanHasOnlyTheValuesThatTalosUses(t *testing.T) {
	spec := Spec{Settings: Settings{UserData: someTalos + "  a: {{labels.rack}}/{{name}}/{{pod}} # {{labels.unit}}"}}
	p, err := current().MakePlan(rackedMachine(wire.InventoryVersion), spec, imageOf(wire.ConfigTalos))
	if want := map[string]string{"labels.rack": "A 1", "name": "web1"}; err != nil || !maps.Equal(p.FirstBoot.Values, want) || len(p.Warnings) > 0 {
		t.Errorf("values %v, warnings %q: %v", p.FirstBoot.Values, p.Warnings, err)
	}
}

func TestAWaitingAgentGetsTalosAsReleased(t *testing.T) {
	m, spec, img := rackedMachine(1), Spec{Settings: Settings{UserData: someTalos}}, imageOf(wire.ConfigTalos)
	p, err := current().MakePlan(m, spec, img)
	released, _ := (&State{level: LevelRacks}).MakePlan(m, spec, img)
	if err != nil || p.Hash() != released.Hash() {
		t.Errorf("the plan is %s: %v", plain.JSON(p.FirstBoot), err)
	}
}

func TestAnOldIgnitionPartitionOnAnotherDiskIsNamed(t *testing.T) {
	old := sda()
	old.Name, old.Serial, old.WWN = "sdb", "OLD", ""
	old.Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 6, Filesystem: "btrfs", FSLabel: "OEM"}}}
	p, err := current().MakePlan(rackedMachine(wire.InventoryVersion, old), Spec{Settings: Settings{Disk: sda().Serial}}, imageOf(wire.ConfigFlatcar))
	if err != nil || !strings.Contains(strings.Join(p.Warnings, ";"), "disk sdb (OLD) also has a file system labelled OEM") {
		t.Errorf("warnings %q: %v", p.Warnings, err)
	}
}
