package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestADryRunNeedsNoSecrets(t *testing.T) {
	t.Parallel()
	const text = `
bmc_networks: [{network: 10.0.9.0/24, user: lpmos, password: {file: absent}}]
machines: [{name: a, serial: A1, bmc: 10.0.9.5, bmc_user: root, bmc_password: {file: absent}}]
webhooks: [{name: chat, url: {file: absent}, secret: {file: absent}}]
presets: [{name: web, user_data_from: {file: absent}}]
profiles: [{name: os, kind: script, script: "#!ipxe\nchain {{answers}}ks.cfg", answers: [{name: ks.cfg, text_from: {file: absent}}]}]
`
	r := newSiteRig(t)
	_, report, mistakes := r.send(text, "dry_run=true")
	if len(report.Changes) != 5 || len(report.MissingSecrets) != 6 {
		t.Errorf("got %+v %s, want 5 changes and 6 missing secrets", report, mistakes)
	}
	r.refused(text, "", 400, "provide the secret")
	r.refused("webhooks: [{name: chat, url: {file: absent}, events: [typo]}]", "dry_run=true", 400)
}

func TestAnOperatorCanDoAPartialDryRun(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply(`
bmc_networks: [{network: 10.0.9.0/24, user: lpmos, password: {env: RIGHT}}]
machines: [{name: a, serial: A1, bmc: 10.0.9.5, bmc_user: root, bmc_password: {env: RIGHT}}]`, "")
	const otherPassword = "machines: [{name: a, serial: A1, bmc: 10.0.9.5, bmc_user: root, bmc_password: {env: WRONG}}]"
	changes := map[string]int{r.export(): 0, otherPassword: 0, "policy: {approval_cap: 99}": 1}
	r.role = people.Operator
	for text, want := range changes {
		status, report, mistakes := r.send(text, "dry_run=true&partial=true&prune=true")
		if status != 200 || len(report.Changes) != want {
			t.Errorf("%s: got %d %+v %s, want %d changes", text, status, report, mistakes, want)
		}
		r.refused(text, "partial=true", 400)
		r.refused(text, "dry_run=true", 403)
	}
}

func TestRiskyChangesCanBeRefused(t *testing.T) {
	t.Parallel()
	for _, safeguard := range []string{"protected: true", "out_of_service: fan"} {
		r := newSiteRig(t)
		r.apply("machines: [{name: a, serial: A1, "+safeguard+"}]", "refuse_risky=true")
		r.refused("machines: [{name: a, serial: A1}]", "refuse_risky=true", 409, "machine a")
		r.apply("machines: [{name: a, serial: A1}]", "")
	}
}
