package api_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/site"
)

// siteRig applies sites to a node in memory. Every variable that a site names holds its own name.
type siteRig struct {
	t      testing.TB
	node   *apitest.Node
	server *api.Server
	role   people.Role
}

func newSiteRig(t testing.TB) *siteRig {
	node := apitest.NewNode()
	server, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	return &siteRig{t, node, server, people.Admin}
}

func gallerySiteRig(t *testing.T) *siteRig {
	node, server := newGallery(t)
	return &siteRig{t, node, server, people.Admin}
}

// send returns the status, and the report or else the mistakes with their places.
func (r *siteRig) send(text, query string) (status int, report types.SiteReport, mistakes string) {
	r.t.Helper()
	source, err := site.Parse(site.Input{Name: "s", Data: []byte(text)})
	if err != nil {
		r.t.Fatal(err)
	}
	_ = source.Resolve(func(name string) string { return name })
	body, _ := json.Marshal(source.Site)
	w := httptest.NewRecorder()
	serveChecked(auth.As(auth.Caller{Name: "anna", Role: r.role}, r.server), w, httptest.NewRequest(http.MethodPost, "/api/v1/site/apply?"+query, bytes.NewReader(body)))
	if w.Code == http.StatusOK {
		_ = json.Unmarshal(w.Body.Bytes(), &report)
		return w.Code, report, ""
	}
	var problem types.Problem
	_ = json.Unmarshal(w.Body.Bytes(), &problem)
	mistakes = problem.Detail + "\n"
	for _, e := range problem.Errors {
		mistakes += fmt.Sprintf("%s: %s\n", source.PlaceOf(strings.TrimPrefix(e.Location, "body.")), e.Message)
	}
	return w.Code, report, mistakes
}

// apply also makes sure that a dry run and a second run write nothing to the log, and that cautions have to be allowed.
func (r *siteRig) apply(text, query string) types.SiteReport {
	r.t.Helper()
	before := r.index()
	_, dry, _ := r.send(text, query+"&dry_run=true")
	if r.index() != before {
		r.t.Error("the dry run wrote to the log")
	}
	if slices.ContainsFunc(dry.Changes, func(c types.SiteChange) bool { return len(c.Cautions) > 0 }) {
		r.refused(text, query, http.StatusConflict, "it is risky to")
		query += "&allow_risky=true"
	}
	_, report, mistakes := r.send(text, query)
	if mistakes != "" {
		r.t.Fatal(mistakes)
	}
	if fmt.Sprint(dry.Changes) != fmt.Sprint(report.Changes) {
		r.t.Errorf("the dry run said %v, but %v was done", dry.Changes, report.Changes)
	}
	before = r.index()
	if _, again, mistakes := r.send(text, query); len(again.Changes) > 0 || mistakes != "" || r.index() != before {
		r.t.Errorf("the second run changed %v %s", again.Changes, mistakes)
	}
	return report
}

func (r *siteRig) refused(text, query string, status int, want ...string) {
	r.t.Helper()
	before := r.index()
	got, _, mistakes := r.send(text, query)
	if got != status || r.index() != before {
		r.t.Errorf("status %d, want %d; the log went from %d to %d: %s", got, status, before, r.index(), mistakes)
	}
	r.has(mistakes, want...)
}

func (r *siteRig) has(got any, want ...string) {
	r.t.Helper()
	for _, part := range want {
		if !strings.Contains(fmt.Sprint(got), part) {
			r.t.Errorf("%q is missing in:\n%v", part, got)
		}
	}
}

func (r *siteRig) index() (index uint64) {
	r.node.Cluster.View(func(st *fleet.State) { index = st.Index() })
	return index
}

func (r *siteRig) export() string {
	return call(r.server, http.MethodGet, "/api/v1/site", "").Body.String()
}

func (r *siteRig) machine(name string) (m *fleet.Machine, t *fleet.Task) {
	r.node.Cluster.View(func(st *fleet.State) {
		m = st.MachinesByName(name)[0]
		t = st.Task(m.TaskID)
	})
	return m, t
}

func (r *siteRig) do(body fleet.Body) {
	r.t.Helper()
	if _, err := r.node.Cluster.Propose(context.Background(), body); err != nil {
		r.t.Fatal(err)
	}
}

const fullSite = `
policy: {second_approver: always, power_gap_seconds: 0}
presets:
  - {name: web, default: true, user_data: "#cloud-config\n", network: {static: true, mtu: 9000}}
  - {name: db, mirror: true}
profiles:
  - {name: shell, kind: script, text: A shell, erases: false, script: "#!ipxe\nshell"}
expectations:
  - {name: all, select: "*", expect: nvme=2}
bmc_networks:
  - {network: 10.0.9.7/24, user: root, password: {env: hunter1}}
webhooks:
  - {name: chat, url: "https://chat.example/hunter2", secret: {env: whsec_hunter3}, events: [failures]}
machines:
  - {name: a, macs: [02-00-00-00-00-0A], serial: SA, address: 10.0.0.1/24, gateway: 10.0.0.254, dns: [10.0.0.53], dhcp: {mtu: 9000},
     preset: web, disk: SERIAL1, protected: true, out_of_service: fan, labels: {Rack: r1}, note: "x\ny", bmc: 10.0.9.1, bmc_user: u, bmc_password: {env: hunter4}}
  - {name: b, macs: ["02:00:00:00:00:0b"], serial: SB, address: 10.0.0.2}
`

func TestSiteFieldsThatWereDeletedAreCleared(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply(fullSite, "")
	if strings.Contains(r.export(), "hunter") {
		t.Errorf("the export has a secret:\n%s", r.export())
	}
	if report := r.apply(r.export(), "prune=true"); len(report.Changes) > 0 {
		t.Errorf("its own export changes %v", report.Changes)
	}
	bare := `
policy: {}
presets: [{name: web, keep_root_size: true}, {name: db, disk: X}]
profiles: [{name: shell, kind: script, script: "#!ipxe\n"}]
expectations: [{name: all, select: "*", expect: nvme=1}]
bmc_networks: [{network: 10.0.9.0/24}]
webhooks: [{name: chat, url: "https://chat.example/hunter2"}]
machines: [{name: a, macs: ["02:00:00:00:00:0a"]}, {name: b, serial: SB}]
`
	report := r.apply(bare, "")
	r.has(report.Changes, "removes protection", "fewer erases require a second approver", "{bmc_password (secret) }")
	fresh := newSiteRig(t)
	fresh.apply(bare, "")
	if r.export() != fresh.export() {
		t.Errorf("something was left:\n%s\nwant:\n%s", r.export(), fresh.export())
	}
}

func TestSiteIsCheckedWholeByItsEndState(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.refused(`policy: {approval_life_minutes: 0}
presets:
  - {name: web, image: plan9, default: true}
  - {name: db, ssh_keys: [nonsense], default: true}
machines:
  - {name: a, macs: ["02:00:00:00:00:0a"], address: 10.0.0.1}
  - {name: b, macs: ["02:00:00:00:00:0b"], address: 10.0.0.1}
  - {name: c, macs: ["02:00:00:00:00:0a"]}
  - {name: d, serial: D, preset: wbe}
  - {name: e, serial: E, bmc: 10.0.9.1, bmc_password: {file: none}}
webhooks:
  - {name: w, url: {env: hunter2}}
images:
  - {name: x}
`, "", 400, "s:1:33: the approval lifetime", "s:3:24: image plan9 not found", "s:4:27: SSH key 1", "s:4:47: preset web is already the default", "s:7:53: 10.0.0.1 is in use by machine a",
		"s:8:21: duplicate of machine a", "s:9:34: preset wbe not found", "s:10:55: the file none is missing", "s:12:20: invalid URL", "s:14:5: image x is not in the cluster")

	const two = "machines: [{name: %s, serial: A, address: %s}, {name: %s, serial: B, address: %s}]"
	r.apply(fmt.Sprintf(two, "a", "10.0.0.1", "b", "10.0.0.2"), "")
	r.apply(fmt.Sprintf(two, "b", "10.0.0.2", "a", "10.0.0.1"), "")
	if m, _ := r.machine("a"); m.IDs.Serial != "B" || m.Address != "10.0.0.1" {
		t.Errorf("after the swap, a is %+v", m)
	}

	imported := "images: [{name: os, catalog: talos}]\npresets: [{name: web, image: os}]"
	_, report, _ := r.send(imported, "dry_run=true")
	if len(report.Needs) != 1 || r.node.Catalog.Asked.Load() > 0 {
		t.Errorf("a dry run needs %v, and has asked the publisher %d times", report.Needs, r.node.Catalog.Asked.Load())
	}
	r.refused(imported, "", 409, "images[0] must be imported first")
}

func TestSitePrunesWithCare(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply(fullSite, "")
	r.has(r.apply("machines: []", "").Notes, "kept unless you use --prune: a, b")
	r.refused("machines: []", "prune=true", 400, "machine a is protected")
	r.refused("presets: []", "prune=true", 400, "the preset is in use by a")
	r.refused("bmc_networks: []", "prune=true", 400, "the BMCs of a")
	report := r.apply("webhooks: []\nprofiles: []\nexpectations: []", "prune=true")
	r.has(report.Notes, "machines are not pruned", "presets are not pruned")
	r.has(r.export(), "webhooks: []", "profiles: []", "expectations: []", "name: b", "name: db")

	r = gallerySiteRig(t)
	r.refused("machines: []\nimages: []", "prune=true", 400, "machine web-1 is not in the site configuration but cannot be pruned: the machine has an installed OS",
		"machine erasing is writing its disk", "image debian-12 is in use by open task")
}

func TestSiteNeedsTheRoleOfEachChange(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply(fullSite, "")
	r.apply("machines: [{name: c, serial: C, protected: true}]", "")
	r.role = people.Operator
	const allowed = "presets: [{name: new, mirror: true}]\n"
	for _, text := range []string{"policy: {}", "images: [{name: talos, catalog: talos}]", `profiles: [{name: p, kind: script, script: "#!ipxe\n"}]`,
		"bmc_networks: [{network: 10.0.9.0/24, user: root, password: {env: hunter1}}]", "webhooks: [{name: w, url: 'https://example.org'}]",
		"machines: [{name: c, serial: C}]", "machines: [{name: a, protected: true}]", "machines: [{name: b, dhcp: {boot_file: x}}]", "machines: [{name: b, bmc: wol}]"} {
		r.refused(allowed+text, "dry_run=true", 403, "only an admin")
	}
	r.apply(allowed+"machines: [{name: b, protected: true}]", "")
}

func TestSiteLeavesAFleetAtWorkAlone(t *testing.T) {
	t.Parallel()
	r := gallerySiteRig(t)
	r.do(fleet.PutReservations{NodeID: "n-1", Changes: []fleet.Reservation{{MachineID: "m-02", MAC: "52:54:00:12:00:02", Address: "10.77.0.20"}}})
	if report := r.apply(r.export(), "prune=true"); len(report.Changes) > 0 {
		t.Errorf("its own export changes %v", report.Changes)
	}
	if report := r.apply("machines: [{name: lab-02, macs: ['52:54:00:13:00:02']}, {name: lab-01, serial: lab-01}]", ""); len(report.Changes) > 0 {
		t.Errorf("what the cluster has learned changes: %v", report.Changes)
	}
	r.has(r.apply("machines: [{name: approved, protected: true}]", "").Changes, "changes from approved to")
	r.apply("machines: [{name: approved}]", "")
	if _, task := r.machine("approved"); task.Status == wire.StatusApproved {
		t.Error("lifting the protection has brought the approval back")
	}
}

func TestSiteNeverSwitchesAMachine(t *testing.T) {
	t.Parallel()
	r := gallerySiteRig(t)
	r.apply("machines: [{name: new, macs: ['02:00:00:00:00:01'], bmc: 10.0.9.1}]", "")
	r.do(fleet.CreateTask{ID: "t-new", RegionID: "dc1", TargetMAC: "02:00:00:00:00:01", PhoneToken: "new", Power: fleet.ChangePowerOn,
		Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}})
	m, _ := r.machine("new")
	if !m.Power.Request.Switches() {
		t.Fatalf("the task does not start its machine: %+v", m.Power)
	}
	r.refused("machines: [{name: new, bmc: 10.0.9.2}]", "", 400, "power on or reboot machine new")
	r.refused("machines: [{name: new}]", "", 400, "power action in progress")
	r.apply("machines: [{name: new, bmc: 10.0.9.1, note: harmless}]", "")

	// A better password would have the failed start tried again.
	m, _ = r.machine("new")
	r.do(fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Step: fleet.PowerDone, Problem: &fleet.PowerProblem{Kind: fleet.ProblemPassword, Text: "refused"}})
	r.refused("machines: [{name: new, bmc: 10.0.9.1, bmc_password: {env: hunter2}}]", "", 400, "power on or reboot machine new")
}

func TestSiteListsDrift(t *testing.T) {
	t.Parallel()
	r := gallerySiteRig(t)
	_, task := r.machine("web-1")
	r.do(fleet.PutPreset{Preset: fleet.Preset{Name: "web", Settings: task.Spec.Settings}})
	if report := r.apply("machines: [{name: web-1, preset: web}]", ""); len(report.Drifted) > 0 {
		t.Errorf("a machine that is as its preset says has drifted: %v", report.Drifted)
	}
	report := r.apply(`presets: [{name: web, image: tiny, user_data: "#cloud-config\npassword: hunter2\n"}]`, "")
	r.has(report.Drifted, "{image debian-12 tiny}", "{ssh_keys ssh-ed25519 …", "first difference on line 2", "lpmos reinstall web-1")
	if m, now := r.machine("web-1"); now.ID != task.ID || m.Installed.Image != "debian-12" || strings.Contains(fmt.Sprint(report), "hunter2") {
		t.Errorf("the machine has task %s after %v", now.ID, report)
	}
	r.do(fleet.PutPreset{Preset: fleet.Preset{Name: "web", Settings: task.Spec.Settings}})
	r.do(fleet.PutImage{Image: fleet.Image{Name: "debian-12", Digest: strings.Repeat("e", 64), SizeBytes: 1 << 30}})
	r.has(r.apply("expectations: []", "").Drifted, "different build")
}

func TestSiteQuotesNoTextThatItRefersTo(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	for text, want := range map[string]string{
		`presets: [{name: a, user_data_from: {env: "#cloud-config\nhostname: hunter1\nhunter2: x"}}]`:                                    "a possible problem on line 3",
		`presets: [{name: a, user_data_from: {env: "#cloud-config\nhunter1: a\nhunter1: [b"}}]`:                                          "has an error on line 3",
		`presets: [{name: a, user_data_from: {env: "#cloud-config\nhostname: hunter1\n"}}]`:                                              "a possible problem;",
		`presets: [{name: a, user_data_from: {env: "#!/bin/sh\nhunter\uFFFD"}}]`:                                                         "a possible problem on line 2",
		`presets: [{name: a, user_data_from: {env: "#cloud-config-archive\n- \"#cloud-config\\nhunter1: a\""}}]`:                         "a possible problem on line 2",
		`presets: [{name: a, user_data_from: {env: "version: v1alpha1\nmachine:\n  network: {hostname: hunter1}"}}]`:                     "a possible problem on line 3",
		`presets: [{name: a, user_data_from: {env: '{"ignition": {"version": "3.4.0"}, "hunter1": 1}'}}]`:                                "a possible problem on line 1",
		`presets: [{name: a, user_data_from: {env: '{"ignition": {"version": "3.4.0"}, "storage": {"files": [{"path": "hunter1"}]}}'}}]`: "has an error on line 1",
		`presets: [{name: a, network_config_from: {env: "hunter1: [b"}}]`:                                                                "has an error",
		`presets: [{name: a, network_config_from: {env: "version: 2\nethernets: {e: {dhcp4: true}}\n# hunter\uFFFD"}}]`:                  "a possible problem",
		`profiles: [{name: a, kind: script, script_from: {env: "#!ipxe\n{{hunter1}}"}}]`:                                                 "has an error",
		`profiles: [{name: a, kind: script, script: "#!ipxe", answers: [{name: ks, text_from: {env: "pw {{hunter1}}"}}]}]`:               "has an error on line 1",
	} {
		source, err := site.Parse(site.Input{Name: "s", Data: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		_ = source.Resolve(func(name string) string { return name })
		body, _ := json.Marshal(source.Site)
		body = regexp.MustCompile(`"env":"(\\.|[^"\\])*"`).ReplaceAll(body, []byte(`"env":"TEXT"`))
		w := httptest.NewRecorder()
		serveChecked(auth.As(auth.Caller{Name: "anna", Role: r.role}, r.server), w, httptest.NewRequest(http.MethodPost, "/api/v1/site/apply", bytes.NewReader(body)))
		r.has(w.Body, "the variable TEXT", want)
		if strings.Contains(w.Body.String(), "hunter") {
			t.Errorf("the answer quotes the text: %s", w.Body)
		}
	}
}

func TestSiteSaysWhichPresetIsTheDefaultNoLonger(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	r.apply("presets: [{name: old, default: true, mirror: true}]", "")
	r.has(r.apply("presets: [{name: new, default: true, mirror: true}]", "").Changes, "replaces old as the default")
}

// losingCluster takes so many commands, and then is cut off once.
type losingCluster struct {
	api.Cluster
	left int
}

func (c *losingCluster) Propose(ctx context.Context, body fleet.Body) (any, error) {
	c.left--
	if c.left == -1 {
		return nil, consensus.ErrCutOff
	}
	return c.Cluster.Propose(ctx, body)
}

func TestSiteGoesOnAfterAnInterruption(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	whole := newSiteRig(t)
	whole.apply(fullSite, "")
	for done := range 9 {
		r := newSiteRig(t)
		cfg := r.node.Config()
		cfg.Cluster = &losingCluster{cfg.Cluster, 1 + done} // the first command begins the run
		r.server, _ = api.New(cfg)
		_, _, mistakes := r.send(fullSite, "allow_risky=true")
		r.has(mistakes, fmt.Sprintf("stopped at step %d of", done+1))
		r.apply(fullSite, "")
		if r.export() != whole.export() {
			t.Errorf("after %d steps and a second run:\n%s", done, r.export())
		}
	}
}

// BenchmarkSite reads a site, applies it to an empty cluster, applies it again and exports it.
func BenchmarkSite(b *testing.B) {
	for _, machines := range []int{1000, 2000, 4000} {
		var text strings.Builder
		text.WriteString("presets: [{name: web, mirror: true}]\nmachines:\n")
		for i := range machines {
			fmt.Fprintf(&text, "  # a comment\n  - name: web-%d\n    macs: [\"02:00:00:00:%02x:%02x\"]\n    address: 10.1.%[2]d.%[3]d/8\n    preset: web\n"+
				"    protected: true\n    note: new\n    labels: {rack: r%[2]d}\n    bmc: 10.2.%[2]d.%[3]d\n    bmc_password: {env: P}\n", i, i/250, i%250)
		}
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r := newSiteRig(b)
				r.apply(text.String(), "")
				r.export()
			}
		})
	}
}
