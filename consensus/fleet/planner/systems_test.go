package planner

import (
	"maps"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

const (
	someIgnition = `{"ignition":{"version":"3.4.0"}}`
	someTalos    = "version: v1alpha1\nmachine:\n  token: abc.def\n"
)

func TestAPlanSaysWhatReachesEachSystem(t *testing.T) {
	keys := []string{"ssh-ed25519 AAAA me"}
	for _, c := range []struct {
		system  wire.Configurer
		set     settings.Settings
		refused bool
		says    string
	}{
		{system: wire.ConfigCoreOS, set: settings.Settings{UserData: someIgnition, SSHKeys: keys}, says: "in partition 3 (ext4 boot) sets up the hostname, the network, SSH keys for user core and a unit that reports the first boot; the user data is merged"},
		{system: wire.ConfigFlatcar, says: "in partition 6 (btrfs OEM)"},
		{system: wire.ConfigFlatcar, set: settings.Settings{UserData: "#cloud-config\n"}, refused: true, says: "provide an Ignition file"},
		{system: wire.ConfigCoreOS, set: settings.Settings{UserData: "variant: fcos\nversion: 1.5.0\n"}, refused: true, says: "butane FILE"},
		{system: wire.ConfigCoreOS, set: settings.Settings{NetworkConfig: "version: 2\n"}, refused: true, says: "use the network settings"},
		{system: wire.ConfigCloudInit, set: settings.Settings{UserData: someIgnition}, refused: true, says: "choose Fedora CoreOS or Flatcar"},
		{system: wire.ConfigCloudInit, set: settings.Settings{UserData: someTalos}, refused: true, says: "Talos nocloud image"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: someTalos}, says: "TCP port 50000"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: "#include\nhttp://a/b\n"}, says: "receives its machine configuration"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: "#cloud-config\n"}, refused: true, says: "talosctl gen config"},
		{system: wire.ConfigTalos, says: "will wait in maintenance mode"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: someTalos, SSHKeys: keys}, says: "the SSH keys are ignored"},
		{system: wire.ConfigTalosMetal, set: settings.Settings{UserData: someTalos}, says: "use the Talos nocloud image"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: someTalos + "  a: [{{labels.row}}, {{gateway}}]"}, refused: true, says: "machine web1 has no value for gateway, labels.row"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: someTalos + "  a: {{lpmos.ip}}"}, refused: true, says: `unknown variable "ip"`},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: someTalos + "  a: {{labels.odd}}"}, refused: true, says: "must be a single line"},
		{system: wire.ConfigTalos, set: settings.Settings{UserData: someTalos + "  a: |\n    {{labels.rack}}"}, says: "inserted unquoted"},
	} {
		m := rackedMachine(wire.InventoryVersion)
		p, err := planFor(m, c.set, imageOf(c.system))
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
	set := settings.Settings{UserData: someTalos + "  a: {{labels.rack}}/{{name}}/{{pod}} # {{labels.unit}}"}
	p, err := planFor(rackedMachine(wire.InventoryVersion), set, imageOf(wire.ConfigTalos))
	if want := map[string]string{"labels.rack": "A 1", "name": "web1"}; err != nil || !maps.Equal(p.FirstBoot.Values, want) || len(p.Warnings) > 0 {
		t.Errorf("values %v, warnings %q: %v", p.FirstBoot.Values, p.Warnings, err)
	}
}

func TestAnOldIgnitionPartitionOnAnotherDiskIsNamed(t *testing.T) {
	old := sda()
	old.Name, old.Serial, old.WWN = "sdb", "OLD", ""
	old.Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 6, Filesystem: "btrfs", FSLabel: "OEM"}}}
	p, err := planFor(rackedMachine(wire.InventoryVersion, old), settings.Settings{Disk: sda().Serial}, imageOf(wire.ConfigFlatcar))
	if err != nil || !strings.Contains(strings.Join(p.Warnings, ";"), "disk sdb (OLD) also has a filesystem labeled OEM") {
		t.Errorf("warnings %q: %v", p.Warnings, err)
	}
}
