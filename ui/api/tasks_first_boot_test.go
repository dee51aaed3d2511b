package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAReviewSaysWhatUserDataAndOldSeedsDo(t *testing.T) {
	r := newBatchRack(t, 0)
	const mac = "52:54:00:07:00:01"
	r.propose(fleet.ReportMachine{NewID: "m1", BootID: "boot", SessionHash: "s1", MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, System: wire.System{Serial: "SER1"}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{{Serial: "NEW", SizeBytes: 1 << 30}, {Serial: "OLD", SizeBytes: 2 << 30, Contents: wire.Contents{Signatures: []string{"vfat"}}, Seeds: []int{0}}}}})
	r.ask("PUT /presets/web", `{"default":true,"image":"tiny"}`, 200)
	r.ask("PUT /presets/web", fleet.Settings{
		SSHKeys: []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGb5uOq3o1m0bV6kqk0m1r8Yw3P2m5Xo7n9cQe4sT1uV team"},
		UserData: "## template: jinja\n#cloud-config\nusers: [ops]\nhostname: template\n" +
			"final_message: up # {{ ds.meta_data.lpmos.labels.rack }}\n",
	}, 200)
	said := []string{`will be named \"template\"`, `\"labels.rack\", which is not set for machine ser1`, "from cidata to cidata-old", "with the SSH keys"}
	r.ask("POST /plan", `{"machine_id":"m1","preset":"web"}`, 200, append(said, `"untouched":[]`)...)
	review := r.ask("POST /batches/plan", wholeRack, 200, append(said, `"relabel":[{"id":"OLD"`, `!"untouched"`, `"has_data":false`)...)
	r.create(r.tick(review), `"total":1`, `!left_out`)
}
