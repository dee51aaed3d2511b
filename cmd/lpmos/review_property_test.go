package main

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Each seed draws a served network, presets, machine records and flags. It installs the machines, changes the records
// and the presets, and reinstalls them. Run one with -run 'ReviewEqualsFirstBootData/^7$'.
func TestReviewEqualsFirstBootData(t *testing.T) {
	t.Parallel()
	seeds := 60
	if testing.Short() {
		seeds = 6
	}
	image, compared := newOneChunkImage(t), 0
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newReviewWorld(t, uint64(seed), image)
			w.drawPresetsAndRecords("add")
			installed := w.reviewAndInstall("install")
			for name := range installed {
				w.finish(name)
			}
			w.drawPresetsAndRecords("set")
			for name, written := range installed {
				var m types.Machine
				w.ask(&m, "machine", "show", name)
				w.compare("machine show "+name, networkFactsIn(m.InstalledWith.NetworkText), written, networkKinds...)
			}
			compared += len(installed) + len(w.reviewAndInstall("reinstall"))
		})
	}
	t.Logf("compared %d installs", compared)
	if compared == 0 {
		t.Error("every install was refused")
	}
}

// firstBootFacts are lists of values, by the word that a review puts before them.
type firstBootFacts map[string][]string

var networkKinds = []string{"IP", "gateway", "DNS"}

// networkFactsIn reads a description such as "static, gateway 10.0.0.1, DNS 10.0.0.2 10.0.0.3".
func networkFactsIn(text string) firstBootFacts {
	facts, kind := firstBootFacts{}, ""
	for word := range strings.FieldsSeq(strings.NewReplacer(",", " ", ";", " ").Replace(text)) {
		host, _, _ := strings.Cut(word, "/")
		if _, err := netip.ParseAddr(host); err == nil {
			facts[kind] = append(facts[kind], word)
		} else {
			kind = word
		}
	}
	return facts
}

func factsOfSeed(t *testing.T, seed seedData) firstBootFacts {
	facts := firstBootFacts{"hostname": {seed.Hostname}}
	for _, line := range seed.Keys {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
		noError(t, err)
		facts["key"] = append(facts["key"], ssh.FingerprintSHA256(key))
	}
	for _, devices := range []map[string]seedDevice{seed.Ethernets, seed.Bonds, seed.Vlans} {
		for _, d := range devices {
			facts["IP"] = append(facts["IP"], d.Addresses...)
			facts["DNS"] = append(facts["DNS"], d.Nameservers.Addresses...)
			for _, r := range d.Routes {
				if strings.HasSuffix(r.To, "/0") {
					facts["gateway"] = append(facts["gateway"], r.Via)
				}
			}
		}
	}
	return facts
}

func factsOfReview(review types.Review, row types.ReviewRow) firstBootFacts {
	i := slices.IndexFunc(review.Settings, func(s types.SettingsView) bool { return s.Hash == row.SettingsHash })
	facts := networkFactsIn(review.Settings[i].NetworkText + " " + strings.Join(row.NetworkLines, " "))
	facts["hostname"] = []string{row.Hostname}
	for _, key := range review.Settings[i].Keys {
		facts["key"] = append(facts["key"], key.Fingerprint)
	}
	return facts
}

// reviewWorld is a node in memory with up to three machines.
type reviewWorld struct {
	*testing.T
	random   *rand.Rand
	node     *apitest.Node
	url, dir string
	image    oneChunkImage
	machines []string
}

func newReviewWorld(t *testing.T, seed uint64, image oneChunkImage) *reviewWorld {
	w := &reviewWorld{T: t, random: rand.New(rand.NewPCG(seed, 0)), node: apitest.NewNode(), dir: t.TempDir(), image: image}
	own := netip.MustParsePrefix(w.oneOf("10.77.0.1/16", "10.77.0.1/22", "10.77.0.1/24", "10.78.0.1/24"))
	report := netreporttest.Node()
	report.Own["br0"] = []netip.Prefix{own}
	report.File[0].Range = ""
	report.File[0].Router = config.Several(own.Addr().String())
	server, err := api.New(netreporttest.With(w.node.Config(), report))
	noError(t, err)
	listener := httptest.NewServer(apitest.SignedIn(server))
	t.Cleanup(listener.Close)
	w.url = listener.URL

	w.propose(fleet.PutNode{Node: fleet.Node{ID: "n-1", Name: "n1", RegionID: "dc1", Level: fleet.Level, Networks: []string{own.Masked().String()}}})
	w.propose(fleet.PutImage{Image: fleet.Image{Name: "tiny", Digest: image.manifest.Digest(), SizeBytes: image.manifest.SizeBytes, Sector: 512}})
	for i := range 1 + w.random.IntN(3) {
		id := fmt.Sprint("m-", i)
		nics := []wire.NIC{
			{Name: "eth0", MAC: fmt.Sprint("52:54:00:00:01:0", i), Link: true},
			{Name: "eth1", MAC: fmt.Sprint("52:54:00:00:02:0", i), Link: true},
		}
		w.propose(fleet.ReportMachine{NewID: id, RegionID: "dc1", BootID: id, SessionHash: id, MAC: nics[0].MAC, Inventory: wire.Inventory{
			Version: wire.InventoryVersion, System: wire.System{Serial: fmt.Sprint("SERIAL", i)}, NICs: nics,
			Disks: []wire.Disk{{Name: "sda", Serial: fmt.Sprint("DISK", i), SizeBytes: 32 << 20, LogicalSector: 512}}}})
		w.machines = append(w.machines, id)
	}
	return w
}

func (w *reviewWorld) propose(body fleet.Body) {
	w.Helper()
	_, err := w.node.Cluster.Propose(w.Context(), body)
	noError(w.T, err)
}

func (w *reviewWorld) oneOf(choices ...string) string { return choices[w.random.IntN(len(choices))] }

// someOf returns the words of about half of the options.
func (w *reviewWorld) someOf(options ...string) (args []string) {
	for _, option := range options {
		args = append(args, strings.Fields(w.oneOf("", option))...)
	}
	return args
}

// ask runs a command and decodes its result. It reports whether there is one: a draw may be contradictory.
func (w *reviewWorld) ask(result any, args ...string) bool {
	var stdout, stderr bytes.Buffer
	code := run(w.Context(), slices.Concat(args, []string{"--json", "--node", w.url}), &stdout, &stderr)
	if stdout.Len() == 0 {
		w.Logf("lpmos %q: exit code %d: %s", args, code, &stderr)
		return false
	}
	w.Logf("lpmos %q", args)
	noError(w.T, json.Unmarshal(stdout.Bytes(), result))
	return true
}

func (w *reviewWorld) file(text string) string {
	path := filepath.Join(w.dir, fmt.Sprint(w.random.Uint32()))
	noError(w.T, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (w *reviewWorld) drawKeyFile() string {
	secret := bytes.Repeat([]byte{byte(w.random.IntN(4))}, ed25519.SeedSize)
	key, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed(secret).Public())
	noError(w.T, err)
	return w.file(string(ssh.MarshalAuthorizedKey(key)))
}

// drawServer returns an address for a gateway or a DNS server.
func (w *reviewWorld) drawServer() string { return fmt.Sprint("10.77.0.", 240+w.random.IntN(10)) }

const addressTemplate = `version: 2
ethernets:
  eth0:
    addresses: ["{{address}}/24"]
    routes: [{to: 0.0.0.0/0, via: 10.77.0.239}]
    nameservers: {addresses: [10.77.0.238]}
`

// drawSettings returns flags for a preset or an install.
func (w *reviewWorld) drawSettings() []string {
	args := w.someOf("--ssh-keys="+w.drawKeyFile(), "--names="+w.oneOf("web-{1..9}", "db-{serial}.example.org"))
	switch w.oneOf("none", "file", "dhcp", "static", "static", "static") {
	case "none":
		return args
	case "file":
		return append(args, "--network-config", w.file(addressTemplate))
	case "static":
		args = append(args, "--static")
		args = append(args, w.someOf("--prefix="+w.oneOf("20", "24"), "--gateway="+w.drawServer())...)
	}
	if w.random.IntN(4) == 0 {
		args = append(args, "--network", "vlan=30 label=storage prefix=24", "--ipv6-gateway", "2001:db8::1")
	}
	return append(args, w.someOf("--dns="+w.drawServer(), "--vlan=20", "--card=1,2 --bond=active-backup")...)
}

func (w *reviewWorld) drawPresetsAndRecords(verb string) {
	for _, name := range []string{"base", "other"} {
		w.ask(new(any), slices.Concat([]string{"preset", verb, name, "--image", "tiny"}, w.drawSettings())...)
	}
	for i, id := range w.machines {
		host := 10*i + 10 + w.random.IntN(5)
		args := []string{"machine", "set", id, "--address", fmt.Sprint("10.77.0.", host, w.oneOf("", "", "/21", "/24")),
			"--address6", fmt.Sprint("2001:db8::", host), "--label", fmt.Sprint("storage=10.30.0.", host, w.oneOf("", "/16"))}
		args = append(args, w.someOf("--gateway="+w.drawServer(), "--dns="+w.drawServer()+",10.77.0.250",
			"--gateway6=2001:db8::2", w.oneOf("", "--preset=other"))...)
		if !w.ask(new(any), args...) {
			w.Fatal("the record was refused")
		}
	}
}

// reviewAndInstall approves a command as it was reviewed, and returns what the agent writes, by machine.
func (w *reviewWorld) reviewAndInstall(command string) map[string]firstBootFacts {
	args := slices.Concat([]string{command, "--restart", "--erase-data"}, w.machines, w.someOf("--preset="+w.oneOf("base", "other")))
	if w.random.IntN(3) > 0 {
		args = append(args, w.drawSettings()...)
	}
	var review struct {
		types.Review
		Confirm int
	}
	if !w.ask(&review, append(args, "--dry-run")...) || review.Confirm == 0 {
		return nil
	}
	if !w.ask(new(any), append(args, "--confirm", fmt.Sprint(review.Confirm))...) {
		w.Fatal("the reviewed command was refused")
	}
	installed := map[string]firstBootFacts{}
	for _, row := range review.Machines {
		if row.PlanHash == "" {
			continue
		}
		written := factsOfSeed(w.T, installedSeed(w.T, w.image, w.taskOf(row.MachineID)))
		w.compare("the review of "+row.MachineID, factsOfReview(review.Review, row), written, append(networkKinds, "hostname", "key")...)
		installed[row.MachineID] = written
	}
	return installed
}

func (w *reviewWorld) compare(view string, shown, written firstBootFacts, kinds ...string) {
	for _, kind := range kinds {
		got, want := slices.Sorted(slices.Values(shown[kind])), slices.Sorted(slices.Values(written[kind]))
		if !slices.Equal(got, want) {
			w.Errorf("%s shows %s %v, but the agent wrote %v", view, kind, got, want)
		}
	}
}

func (w *reviewWorld) taskOf(id string) (task *fleet.Task) {
	w.node.Cluster.View(func(st *fleet.State) { task = st.Task(st.Machine(id).TaskID) })
	return task
}

// finish completes a machine's approved install.
func (w *reviewWorld) finish(id string) {
	task := w.taskOf(id)
	w.propose(fleet.StartInstall{TaskID: task.ID, Generation: task.Generation, PlanHash: task.PlanHash, SessionHash: id})
	progress := wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}
	w.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: task.Generation, Progress: progress}}})
	w.propose(fleet.FinishInstall{TaskID: task.ID, Generation: task.Generation, SessionHash: id})
	w.propose(fleet.ReportUp{PhoneToken: task.PhoneToken})
}
