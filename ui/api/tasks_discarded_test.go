package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAReviewPromisesNoLoginFromDiscardedUserData(t *testing.T) {
	r := newBatchRack(t, 1)
	for warning, userData := range map[string]string{
		"line 2: cloud-init ignores autoinstall": "#cloud-config\nautoinstall: {identity: {username: ops, password: x}}\n",
		"line 4: Jinja syntax error":             "## template: jinja\n#cloud-config\nusers: [{name: ops, passwd: x}]\nruncmd: ['{{.ID}}']\n",
	} {
		r.ask("PUT /presets/web", fleet.Preset{Default: true, Settings: fleet.Settings{UserData: userData}}, 200)
		r.ask("POST /batches/plan", wholeRack, 200, warning, "will not be able to log in", "!from the user data")
	}
}

func TestAReviewPromisesNoLoginFromATemplateThatLacksAValue(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootThreeDisks(0, "first", wire.Contents{}) // its agent is new enough for variables
	const userData = "## template: jinja\n#cloud-config\nusers: [{name: ops, passwd: x}]\n" +
		"locale: {{ ds.meta_data.lpmos.labels.locale | tojson }}\n"
	const single = `{"machine_id":"m0","preset":"web"}`
	r.ask("PUT /presets/web", fleet.Preset{Default: true, Settings: fleet.Settings{UserData: userData}}, 200, "!cannot be filled in")
	r.ask("POST /batches/plan", wholeRack, 200, "cannot be filled in", "will not be able to log in", "creates no login")
	r.ask("POST /plan", single, 200, "cannot be filled in", "will not be able to log in", "!from the user data")

	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Labels: map[string]string{"locale": "C"}}}})
	r.ask("POST /batches/plan", wholeRack, 200, "!cannot be filled in", "!will not be able", "!creates no login")
	r.ask("POST /plan", single, 200, "!cannot be filled in", "!will not be able", "ops (from the user data)")
}

func TestATemplateThatOnlyPrintsAMissingValueKeepsItsLogin(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootThreeDisks(0, "first", wire.Contents{})
	const userData = "## template: jinja\n#cloud-config\nusers: [{name: ops, passwd: x}]\nlocale: {{ ds.meta_data.lpmos.gatway }}\n"
	r.ask("PUT /presets/web", fleet.Preset{Default: true, Settings: fleet.Settings{UserData: userData}}, 200)
	r.ask("POST /batches/plan", wholeRack, 200, `"will_fail"`, "is not a variable", "!will not be able", "!creates no login")
}
