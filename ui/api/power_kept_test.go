package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestKeptBMCPasswordIsRestoredByASiteAndNeverShown(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply("machines: [{name: a, serial: A1, bmc: 10.0.9.5, bmc_user: root, bmc_password: {env: RIGHT}}]", "")
	before, _ := r.machine("a")
	r.apply("machines: [{name: a, serial: A1, bmc: 10.0.9.55}]", "")

	admin := batchRack{T: t, server: r.server}.as("ann", people.Admin)
	noSecret := "!" + string(before.Power.Password)
	admin.ask("GET /machines/a/bmc", "", 200, `"has_password":false`, `"addresses":["10.0.9.5"]`, noSecret)
	for _, route := range []string{"/machines", "/machines/a", "/audit"} {
		admin.ask("GET "+route, "", 200, noSecret, `!10.0.9.5"`)
	}
	if export := r.export(); strings.Contains(export, "bmc_password") {
		t.Errorf("the export refers to a password that is not in use:\n%s", export)
	}

	r.apply("machines: [{name: a, serial: A1, bmc: 10.0.9.5, bmc_user: root, bmc_password: {file: absent}}]", "")
	if after, _ := r.machine("a"); after.Power.Password != before.Power.Password {
		t.Error("the password was not restored")
	}
}

// A site file has no login for an account that the agent created.
func TestKeptBMCAccountIsRestoredByASite(t *testing.T) {
	t.Parallel()
	node, server := recordGallery(t)
	r := &siteRig{t, node, server, people.Admin}
	machine := func() (m *fleet.Machine) {
		node.Cluster.View(func(st *fleet.State) { m = st.Machine("m-03") })
		return m
	}
	r.do(fleet.AskBMCAccount{MachineID: "m-03", ID: "a1", Address: "10.77.1.21", User: "lpmos01", Password: "made"})
	r.do(fleet.NoteBMCAccount{SessionHash: machine().SessionHash, Result: wire.BMCAccountResult{ID: "a1"}})
	export := r.export()
	for _, address := range []string{"web-2", machine().BMC} {
		r.do(fleet.PutBMC{MachineID: "m-03", Address: &address})
		r.apply(export, "")
		if m := machine(); m.BMCUser != "lpmos01" || m.Power.Password != "made" {
			t.Errorf("after setting %s and applying the export, got user %q, want the created account", address, m.BMCUser)
		}
	}
}
