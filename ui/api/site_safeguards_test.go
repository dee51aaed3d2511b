package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (r *siteRig) cautions(text, query string) (all []string) {
	r.t.Helper()
	for _, change := range r.apply(text, query).Changes {
		all = append(all, change.Cautions...)
	}
	return all
}

func TestSiteMarksWhatWeakensASafeguardAndNotTheWayBack(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	const (
		policy  = "policy: {%s}"
		preset  = "presets: [{name: p, keep_root_size: true, %s}]"
		machine = "presets: [{name: keeps, old_data: keep}, {name: erases, old_data: erase}]\nmachines: [{name: a, serial: A, %s}]"
	)
	for _, c := range []struct{ site, strong, weak, want string }{
		{policy, "", "soft_off_seconds: 0", "less time to shut down"},
		{policy, "power_gap_seconds: 9", "power_gap_seconds: 1", "powered on at the same time"},
		{policy, "approval_cap: 2", "", "more erases"},
		{policy, "", "approval_window_minutes: 1", "more erases"},
		{policy, "approval_life_minutes: 10", "", "last longer"},
		{policy, "", "second_approver: never", "second approver"},
		{policy, "", "confirm_shutdowns: interactive", "no longer have to confirm"},
		{policy, "", "keep_tasks: 100", "deletes older"},
		{policy, "keep_tasks: 100", "keep_tasks: 10", "deletes older"},
		{policy, "concerns: refuse", "", "no longer blocked"},
		{preset, "old_data: keep", "old_data: erase", "erase the data disks"},
		{preset, "", "old_data: erase", "erase the data disks"},
		{preset, "", "erase_others: purge", "also erase"},
		{preset, "erase_others: purge", "erase_others: quick", "less thoroughly"},
		{preset, "disk: nvme", "", "other than nvme"},
		{preset, "", "fast_boot: true", "may be reset"},
		{machine, "out_of_service: hands inside", "", "returns the machine to service"},
		{machine, "disk: S1", "", "other than S1"},
		{machine, "protected: true", "", "removes protection"},
		{machine, "preset: keeps", "preset: erases", "because its preset changes"},
		{"expectations: [{name: e, select: rack=1, expect: nvme=2}]\n" + machine, "labels: {rack: 1}", "labels: {rack: 2}", "expectation e no longer"},
		{"expectations: [{name: e, select: '*', expect: %s}]", "nvme=2 cores=8", "nvme=2", "may become installable"},
		{"expectations: [{name: e, select: %s, expect: nvme=2}]", "'*'", "name=a", "may become installable"},
		{"profiles: [{name: p, kind: script, script: '#!ipxe', %s}]", "", "erases: false", "no longer requires approval"},
		{"webhooks: [{name: w, url: 'https://chat.example', %s}]", "", "events: [failures]", "fewer events"},
		{"webhooks: [{name: w, url: '%s://chat.example'}]", "https", "http", "no longer encrypted"},
	} {
		r, strong, weak := newSiteRig(t), fmt.Sprintf(c.site, c.strong), fmt.Sprintf(c.site, c.weak)
		r.apply(strong, "")
		if got := r.cautions(weak, ""); len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("from %q to %q: got %q, want %q", c.strong, c.weak, got, c.want)
		}
		if got := r.cautions(strong, ""); got != nil {
			t.Errorf("from %q to %q: got %q", c.weak, c.strong, got)
		}
	}
}

func TestSiteMarksTheSafeguardsThatPruningTakes(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply(strings.Replace(fullSite, "protected: true,", "", 1), "")
	r.has(r.cautions("{machines: [], expectations: [], webhooks: [], bmc_networks: [], presets: []}", "prune=true"),
		"returns the machine to service", "may become installable", "receives no more events")
}

func TestSitePrunesNothingThatIsInUse(t *testing.T) {
	t.Parallel()
	r := gallerySiteRig(t)
	r.apply(`profiles: [{name: live, kind: script, erases: false, script: "#!ipxe"}]
expectations: [{name: big, select: name=lab-01, expect: nvme=9}]`, "")
	r.do(fleet.SetEveryBoot{MachineID: "m-01", Profile: "live", Token: "every"})
	r.do(fleet.AskBoot{ID: "b-1", MachineID: "m-02", Profile: "live", Token: "once"})
	r.do(fleet.PutPreset{Preset: fleet.Preset{Name: "keys", Settings: fleet.Settings{SSHKeys: []string{"ssh-ed25519 AAAA"}}}})
	r.refused("{machines: [], profiles: [], presets: [], expectations: []}", "prune=true", 400, "boots profile live every time",
		"is scheduled to boot profile live", "did not finish", "provides the default SSH keys")
	r.refused("profiles: []", "prune=true", 400, "profile live is not in the site configuration but cannot be pruned")
	r.refused("expectations: []", "prune=true", 400, "blocks installs on lab-01")

	var tasks []*fleet.Task
	r.node.Cluster.View(func(st *fleet.State) { tasks = st.CurrentTasks() })
	for _, task := range tasks {
		if task.Open() {
			r.do(fleet.CancelTask{TaskID: task.ID})
		}
	}
	r.refused("images: []", "prune=true", 400, "image debian-12 is not in the site configuration but cannot be pruned: the image is needed to reinstall ")
}

func TestSitePrunesABMCNetworkOnlyIfAnotherServesItsMachines(t *testing.T) {
	t.Parallel()
	const account = "user: u, password: {env: P}"
	for _, bmc := range []string{"redfish://10.0.9.1", "bmc.example"} {
		r := newSiteRig(t)
		r.apply("bmc_networks: [{network: 10.0.9.0/24, "+account+"}]\nmachines: [{name: a, serial: A, bmc: '"+bmc+"'}]", "")
		for _, others := range []string{"", "{network: 10.0.0.0/16}", "{network: 10.0.9.128/25, " + account + "}"} {
			r.refused("bmc_networks: ["+others+"]", "prune=true", 400, "the BMCs of a;")
		}
		r.apply("bmc_networks: [{network: 10.0.0.0/16, "+account+"}]", "prune=true")
	}
}

func TestAPresetWarnsOfAnImageThatCannotBeMirrored(t *testing.T) {
	t.Parallel()
	r := gallerySiteRig(t)
	r.has(r.apply("presets: [{name: p, image: tiny, mirror: true}]", "").Warnings, "will be refused", "mirror")
	if warnings := r.apply("presets: [{name: p, image: tiny}]", "").Warnings; warnings != nil {
		t.Errorf("without a mirror: %v", warnings)
	}
}
