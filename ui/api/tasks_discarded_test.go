package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAReviewPromisesNoLoginFromDiscardedUserData(t *testing.T) {
	r := newBatchRack(t, 1)
	for warning, userData := range map[string]string{
		"line 2: cloud-init ignores autoinstall": "#cloud-config\nautoinstall: {identity: {username: ops, password: x}}\n",
		"line 4: Jinja syntax error":             "## template: jinja\n#cloud-config\nusers: [{name: ops, passwd: x}]\nruncmd: ['{{.ID}}']\n",
	} {
		r.ask("PUT /presets/web", fleet.Settings{UserData: userData}, 200)
		r.ask("POST /batches/plan", wholeRack, 200, warning, "nobody will be able to log in", "!from the user data")
	}
}
