package fleet

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

var update = flag.Bool("update", false, "write the newest log of testdata again, unless it has been released")

// keptLogs are logs written by releases, each with its resulting state. A new kind goes into the
// newest log, or into another one.
var keptLogs = []string{"testdata/log-v3-addresses", "testdata/log-v3", "testdata/log-level3-images", "testdata/log-level3-policy", "testdata/log-level3",
	"testdata/log-level4", "testdata/log-level5", "testdata/log-level6", "testdata/log-level7", "testdata/log-level8", "testdata/log-level9",
	"testdata/log-level10", "testdata/log-level11", "testdata/log-level12"}

// writeLog writes the newest log: a rack, before and after the cluster reaches the newest level.
func writeLog(t *testing.T, name string) {
	r := newRig(t)
	var out bytes.Buffer
	actor := "ann"
	write := func(o Origin, b Body) error {
		c := r.command(b).AskedBy(o)
		c.Actor, c.ActorRole = actor, people.Admin
		raw, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		out.Write(append(raw, '\n'))
		_, _, err = r.apply(c)
		return err
	}
	do := func(b Body) { _ = write(Origin{}, b) } // refusals belong to a log
	do(debian())
	declare := PutMachines{[]MachineEdit{
		{NewID: "m0", Name: "first", MACs: []string{rackReport(0, sda()).MAC}, Address: new("10.0.0.101/24"), Labels: map[string]string{"rack": "r7"}},
		{NewID: "m1", Serial: "SER1", Address: new("10.0.0.21"), DNS: &[]string{"10.0.0.53"}, Disk: new("DISK-A")},
		{NewID: "m2", Serial: "SER2", Address: new("10.0.0.22"), Note: new("late"), BMC: new("10.0.1.22"), BMCUser: new("root")},
		{NewID: "m3", Serial: "SER3", Address: new("10.0.0.23"), OutOfService: new("fan")},
	}}
	do(declare) // refused
	do(RaiseLevel{Level: Level})
	do(PutNode{Node{ID: "n1", Name: "first", Level: Level}})
	do(claim("n1", "100", "103"))
	do(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
	do(PutWebhook{Name: "chat", Host: "chat.example", Sealed: []byte{1}})
	do(PutWebhook{Name: "old", Host: "old.example", Sealed: []byte{2}})
	do(declare)
	do(ServeAddresses{NodeID: "n1", Addresses: []string{"10.0.0.101"}})
	do(rackReport(0, sda()))
	do(rackReport(1, sda()))

	b := CreateBatch{ID: "b", Confirm: 2, Settings: Settings{Image: "debian-12", Names: "web-{0..9}",
		Network: &NetworkForm{Cards: []string{"1"}, Bond: "802.3ad", VLAN: 7, Static: true, Prefix: 24, Gateway: "10.0.0.1"}}}
	do(PutPreset{Preset: Preset{Name: "old"}})
	do(PutPreset{Preset: Preset{Name: "web", Default: true, Settings: b.Settings}})
	do(DeletePreset{Name: "old"})
	for _, n := range []string{"0", "1", "2", "3"} {
		p := BatchPlan{MachineID: "m" + n, Hostname: "web-" + n, TaskID: "t" + n, PhoneToken: "token-" + n}
		if task, _, err := r.s.Draft(b, p, r.at); err == nil {
			p.PlanHash = task.PlanHash
		}
		b.Plans = append(b.Plans, p)
	}
	do(b)
	second := DecideBatch{ID: "b", Action: BatchApprove, Plans: b.Plans[:2], Confirm: 2}
	do(second) // refused
	actor = "bob"
	do(second)
	for _, task := range []string{"t0", "t1"} {
		do(r.start(task))
		do(r.advance(task, wire.StageConfiguring, 95))
		do(r.finish(task, nil))
	}
	do(ReportUp{PhoneToken: "token-0"})
	r.at = r.at.Add(firstBootWait)
	do(DecideBatch{ID: "b", Action: batchGiveUp})
	do(DecideBatch{ID: "b", Action: BatchCancel})
	r.wantSummary("2 of 4 machines in 7 s, slowest web-0; 1 installed but no first boot reported, 1 cancelled, 1 skipped")
	do(NotePresence{[]Presence{{MachineID: "m0", TaskID: "t0", UnseenSince: r.at}}})

	do(seen("m4", uuid1, "SER4", mac1))
	do(seen("m5", uuid1, "SER5", mac2)) // raises a question
	do(ResolveIDConflict{MachineID: "m4", NewID: "m5"})
	do(NoteDelivery{Name: "chat", Delivered: 40, Problem: "it answered 503"})
	do(DeleteWebhook{Name: "old"})

	const subnet = "10.4.0.0/24"
	do(PutNode{Node{ID: "site-a", Level: Level, Networks: []string{subnet}}})
	do(PutNode{Node{ID: "site-b", Level: Level, Networks: []string{subnet}}})
	do(NoteSharing{NodeID: "site-a", Subnet: subnet, OtherID: "site-b", OtherSubnet: subnet, Sharing: SharingSeparate})
	do(NoteSubnets{NodeID: "site-a", Subnets: []string{"10.4.9.1/24"}})
	do(SetNetwork{Network: "10.5.0.0/24", Via: []string{subnet}, Values: map[string]string{"router": "10.5.0.1"}})
	do(ClaimPool{NodeID: "site-a", Network: "10.5.0.0/24"})
	do(LeavePool{NodeID: "site-a", Network: "10.5.0.0/24"})

	do(PutPolicy{ApprovalCap: 9, ApprovalWindow: time.Hour, SecondApprover: SecondNever, Power: &PowerPolicy{Gap: 5 * time.Second}})
	do(PutBMCNetwork{Network: bmcNet})
	do(DeleteBMCNetwork{bmcNet})
	do(PutBMCNetwork{Network: bmcNet, User: new("root"), Password: new(people.Secret("sealed"))})
	do(PutBMC{MachineID: "m1", Address: new("10.0.9.1"), Password: new(people.Secret("sealed too"))})
	do(AskBoot{ID: "b1", MachineID: "m1", Profile: "rescue", Token: "boot-1", Restart: true})
	for step := PowerShutDown; step < PowerDone; step++ {
		do(r.powerStep(step))
	}
	do(AskPower{MachineID: "m1", Action: PowerOff, Hard: true})
	failed := r.powerStep(PowerDone)
	failed.Problem = &PowerProblem{Kind: ProblemPassword, Text: "refused", Network: bmcNet.String()}
	do(failed)
	do(OpenConsole{MachineID: "m1"})
	do(PutImage{Image: Image{Name: "talos", OSType: "talos", Digest: strings.Repeat("7a", 32), SizeBytes: 1 << 30, Sector: 512,
		Origin: &ImageOrigin{Entry: "talos", Build: "v1.14.2", Verified: "its server", Unverified: "its content"}}})
	do(claim("n1", "90", "91")) // below all of its blocks

	do(PutPolicy{ApprovalCap: 9, ApprovalWindow: time.Hour, SecondApprover: SecondNever, ConfirmShutdowns: new(true)})
	do(CancelBoot{MachineID: "m1"})
	do(PutBMC{MachineID: "m1", Password: new(people.Secret("mended"))})
	do(CreateTask{ID: "t9", TargetMAC: rackReport(1, sda()).MAC, Spec: Spec{Settings: Settings{Image: "debian-12"}}, PhoneToken: "token-9", Restart: true})
	do(describeAsFixed())
	do(ScanAgain{TaskID: "t9", Power: ChangeRestart})
	do(r.powerStep(PowerShutDown))
	cutEarly := r.powerStep(PowerCut)
	cutEarly.Cut = CutReason{Text: "the BMC has no shutdown", NoShutdown: true}
	do(cutEarly)
	do(CancelTask{TaskID: "t9"})
	do(PutMachines{[]MachineEdit{{NewID: "m8", MACs: []string{nthMAC(88)}, DHCP: map[string]string{"mtu": "9000"}}}})
	do(PutReservations{NodeID: "n1", Changes: []Reservation{{MachineID: "m8", MAC: nthMAC(88), Address: "10.0.0.88", DHCP: map[string]string{"domain": "lab.example"}}}})
	do(PutMachines{[]MachineEdit{{MachineID: "m8", BMC: new("10.0.9.8"), BMCPassword: new(people.Secret("listed"))}}})
	onLVM := imageWithFacts()
	onLVM.Image.Name, onLVM.Image.Facts.Partitions[1].Filesystem = "lvm", "lvm2"
	do(onLVM)
	seeded := rackReport(77, sda())
	seeded.Inventory.Disks = withOldSeed("").Inventory.Disks
	seeded.Inventory.Version, seeded.Inventory.SeedDrives = 2, []string{"sr0"}
	do(seeded)
	do(CreateTask{ID: "t77", TargetMAC: seeded.MAC, Spec: Spec{Settings: Settings{Image: "lvm", UserData: "{{ ds.meta_data.lpmos.mac }}"}}, PhoneToken: "token-77"})
	for _, b := range checkBodies(r.s.MachineBySession(seeded.SessionHash), "web") {
		do(b)
	}
	do(PutBMC{MachineID: "m1", Address: new("")})
	withBMC := rackReport(1, sda())
	withBMC.Inventory.BMC = &wire.BMC{IP: claimedBMC}
	do(withBMC)
	do(askAccount("a1"))
	do(LapseBMCAccount{MachineID: "m1", ID: "a1"})
	do(NoteBMCAccount{SessionHash: withBMC.SessionHash, Result: wire.BMCAccountResult{ID: "a1", Code: wire.CodeNoFreeSlot, Message: "no free slot"}})
	do(askAccount("a2"))
	do(NoteBMCAccount{SessionHash: withBMC.SessionHash, Result: wire.BMCAccountResult{ID: "a2", Slot: 3}})

	do(AllowBMCLogins{Hosts: 1})
	do(BeginBMCSetup{BMC: "FOUND7", PasswordChange: "c1", EnableIPMI: true})
	do(discovered(foundBMC("m-found", 7)))
	do(MoveBMC{MachineID: "m-found", From: "redfish://10.0.7.7", To: "redfish://10.0.7.8", Identity: foundBMC("", 7).Identity})
	do(PutPreset{Preset: Preset{Name: "ceph", Settings: Settings{Network: formOf(t, twoBonds)}}})
	do(SetEveryBoot{MachineID: "m8", Profile: "memtest", Token: "every-1"})
	do(EndEveryBoot{MachineID: "m8"})
	do(SetEveryBoot{MachineID: "m8", Profile: "rescue", Token: "every-2"})
	eraseInLog(r, do)
	layoutInLog(r, do)
	storageInLog(r, do)
	ssoInLog(r, do)
	do(PutWebhook{Name: "pager", Host: "pager.example", Sealed: []byte{3}, Events: []string{"failures"}})
	do(ChooseEvents{Name: "pager", Events: []string{"failures", "task.*"}})
	do(PutMachines{[]MachineEdit{{NewID: "left", Name: "left", MACs: []string{nthMAC(91)}, Address: new("10.0.0.91")},
		{NewID: "right", Name: "right", MACs: []string{nthMAC(92)}, Address: new("10.0.0.92")}}})
	do(PutMachines{[]MachineEdit{{MachineID: "left", Name: "right", Address: new("10.0.0.92"), NameFrom: "right", AddressFrom: "right"}}})
	do(PutMachines{[]MachineEdit{{MachineID: "right", Name: "left", Address: new("10.0.0.91"), NameFrom: "left", AddressFrom: "left"}}})

	checked := debian()
	checked.Image.Name, checked.Image.Checksum = "checked", checked.Image.Digest
	do(checked)
	do(PutPreset{Preset: Preset{Name: "web", Settings: Settings{Image: "checked"}}, DefaultAsGiven: true}) // it is the default no longer
	do(PutMachines{[]MachineEdit{{MachineID: "left", Serial: "SER91", OnlyTheseIDs: true}}})
	fastBootInLog(r, do)
	offlineInLog(do)
	do(BeginSite{ID: "nightly", NodeID: "n1", Steps: 2})
	do(StopSite{Number: 1})
	poolInLog(r, do)
	historyInLog(r, do)
	ticketInLog(do)
	hostInLog(r, do)
	classificationInLog(do)
	bondInLog(do)
	relayInLog(r, do)
	backupInLog(do)
	bootloaderInLog(r, do)
	do(NoteDiskLoop{MachineID: "m130"})
	do(KeepInAgent{MachineIDs: []string{"m130"}})
	do(RequestAgent{MachineIDs: []string{"m130"}}) // has no effect on this machine
	do(NoteVote{NodeID: "n1"})
	raidInLog(r, do)
	encryptionInLog(r, do)
	firstBootInLog(r, do)
	keptInLog(r, do)
	dismissalInLog(r, do)
	bmcJobsInLog(r, do)
	ipv6InLog(do)
	replacementInLog(r, do)
	level11InLog(logWriter{r, write})
	level12InLog(logWriter{r, write})
	if t.Failed() {
		t.FailNow()
	}
	if err := errors.Join(os.WriteFile(name+".jsonl", out.Bytes(), 0o644), os.WriteFile(name+".snapshot", snapshotOf(t, r.s), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// readLog returns the entries of a kept log.
func readLog(t testing.TB, name string) [][]byte {
	t.Helper()
	b, err := os.ReadFile(name + ".jsonl")
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Split(bytes.TrimSpace(b), []byte("\n"))
}

const needsALevel = `Nodes of two builds would reach different states from the same log.
Keep the old behaviour for the existing levels and put the new one behind a new Level
(log_level.go). Then add a log to keptLogs, describe it in writeLog and run go test -update.
Never rewrite the test data of a level that has been released.`

// freeText matches the parts of a snapshot that may be reworded: no hash covers them, and no rule reads them.
var freeText = regexp.MustCompile(`^batch\.items\.reason$|^done\.deeds\.e\.(message|changed)$|^task\.(logs\.text|problem)$|plan\.(notes|warnings)$`)

// meaning returns the lines of a snapshot with their free text blanked.
func meaning(t testing.TB, snapshot []byte) (lines []map[string]any) {
	var blank func(path string, v any) any
	blank = func(path string, v any) any {
		switch v := v.(type) {
		case map[string]any:
			for key := range v {
				v[key] = blank(path+"."+key, v[key])
			}
		case []any:
			for i := range v {
				v[i] = blank(path, v[i])
			}
		case string:
			if freeText.MatchString(path) {
				return ""
			}
		}
		return v
	}
	for line := range bytes.Lines(snapshot) {
		var record map[string]any
		if err := json.Unmarshal(line, &record); err != nil {
			t.Fatal(err)
		}
		blank(fmt.Sprint(record["kind"]), record["value"])
		lines = append(lines, record)
	}
	return lines
}

func TestAnOldLogGivesTheStateItGaveThen(t *testing.T) {
	if *update {
		newest := keptLogs[len(keptLogs)-1]
		if isReleased(t, newest) {
			t.Fatalf("%s has been released, so -update does not overwrite it.\n%s", newest, needsALevel)
		}
		writeLog(t, newest)
	}
	kinds := map[string]bool{}
	for _, name := range keptLogs {
		s := NewState()
		for i, entry := range readLog(t, name) {
			cmds, err := DecodeEntry(entry)
			if err != nil {
				t.Fatalf("%s entry %d: %v", name, i+1, err)
			}
			for _, c := range cmds {
				kinds[commandType(c.Body)] = true
				s.Apply(uint64(i+1), c) //nolint:errcheck // refusals belong to a log
			}
		}
		want, err := os.ReadFile(name + ".snapshot")
		if err != nil {
			t.Fatal(err)
		}
		restored, err := Restore(bytes.NewReader(want))
		if err != nil {
			t.Fatal(err)
		}
		// The version in the header is the writer's.
		header, rest, _ := bytes.Cut(want, []byte("\n"))
		header = regexp.MustCompile(`"version":\d+,`).ReplaceAll(header, fmt.Appendf(nil, `"version":%d,`, s.Snapshot().version()))
		want = slices.Concat(header, []byte("\n"), rest)
		if diff := gocmp.Diff(meaning(t, want), meaning(t, snapshotOf(t, s))); diff != "" {
			t.Errorf("%s now gives a different state (-then +now):\n%s\n%s", name, diff, needsALevel)
		}
		if diff := gocmp.Diff(string(want), string(snapshotOf(t, restored))); diff != "" {
			t.Errorf("%s changes when it is restored; stored fields must keep their names (-then +now):\n%s", name, diff)
		}
	}
	for kind := range bodies {
		if !kinds[kind] {
			t.Errorf("no kept log has a %s: put it into the newest, or begin one", kind)
		}
	}
}

func TestAnEntryOfANewerNodeIsRecognised(t *testing.T) {
	for _, entry := range []string{`{"v":3,"id":"x","at":"2026-01-01T00:00:00Z","type":"teleport","data":{}}`,
		`{"v":4,"id":"x","at":"2026-01-01T00:00:00Z","type":"put_node","data":{}}`, `{}`} {
		if _, err := DecodeCommand([]byte(entry)); !errors.Is(err, ErrUnknownCommand) {
			t.Errorf("%s gives %v", entry, err)
		}
	}
	for _, entry := range []string{``, `[]`, `{"v":3,"type":"put_node"}`, `{"v":3,"type":"put_node","data":[]}`} {
		if _, err := DecodeCommand([]byte(entry)); err == nil || errors.Is(err, ErrUnknownCommand) {
			t.Errorf("%q gives %v", entry, err)
		}
	}
}

// An older node refuses an entry it would silently drop data from, and still reads the others.
func TestASnapshotWithWhatIsNewIsNotForOlderNodes(t *testing.T) {
	version := func(r *rig) int {
		h, _, _ := bytes.Cut(snapshotOf(t, r.s), []byte("\n"))
		var header snapshotHeader
		if err := json.Unmarshal(h, &header); err != nil {
			t.Fatal(err)
		}
		return header.Version
	}
	for name, change := range map[string]func(r *rig){
		"next": func(r *rig) { r.must(ask("rescue")) },
		"not":  func(r *rig) { r.must(ask("rescue"), CancelBoot{MachineID: "m1"}) },
		"last": func(r *rig) { r.must(ask("rescue"), TakeBoot{MAC: mac1, ID: "b1"}) },
		"unseen": func(r *rig) {
			r.must(r.askErase("ann"), report("boot-2", withDebian(sda())), TakeBoot{MAC: mac1, ID: "b1"})
		},
		"assigned": func(r *rig) { r.must(AssignAddress{MachineID: "m1", Address: "10.0.0.20"}) },
		"left": func(r *rig) {
			r.must(AssignAddress{MachineID: "m1", Address: "10.0.0.20"}, AssignAddress{MachineID: "m1"})
		},
	} {
		r := reported(t)
		r.must(PutNode{Node{ID: "n1"}}, claim("n1", "100", "199"))
		if got := version(r); got != 3 {
			t.Errorf("before %s it is version %d", name, got)
		}
		change(r)
		if got := version(r); got != 4 {
			t.Errorf("with %s it is version %d", name, got)
		}
	}
}

const oneRecord = `{"format":"lpmos-fleet","version":3,"records":1}` + "\n"

func TestASnapshotThatIsNotWholeIsRefused(t *testing.T) {
	whole, err := os.ReadFile(keptLogs[0] + ".snapshot")
	if err != nil {
		t.Fatal(err)
	}
	lines := bytes.SplitAfter(whole, []byte("\n"))
	last := lines[len(lines)-2]
	cases := map[string][]byte{
		"empty":              nil,
		"another format":     []byte(`{"format":"tar","version":3,"records":0}`),
		"cut at a record":    whole[:len(whole)-len(last)],
		"cut in a record":    whole[:len(whole)-5],
		"a record more":      append(bytes.Clone(whole), last...),
		"a record twice":     bytes.Replace(append(bytes.Clone(whole), last...), []byte(`"records":9`), []byte(`"records":10`), 1),
		"a null record":      []byte(oneRecord + `{"kind":"task","value":null}`),
		"a record of no use": []byte(oneRecord + `{"kind":"task","value":[]}`),
	}
	for name, b := range cases {
		if _, err := Restore(bytes.NewReader(b)); err == nil || errors.Is(err, ErrNewerSnapshot) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, b := range map[string]string{"version": `{"format":"lpmos-fleet","version":99,"records":0}`,
		"record": oneRecord + `{"kind":"tunnel","value":{}}`} {
		if _, err := Restore(strings.NewReader(b)); !errors.Is(err, ErrNewerSnapshot) {
			t.Errorf("a newer %s gives %v", name, err)
		}
	}
}

// FuzzDecodeEntry: an entry is refused, or means the same when written again;
// applying it to a state never panics.
func FuzzDecodeEntry(f *testing.F) {
	var entries [][]byte
	for _, name := range keptLogs {
		entries = append(entries, readLog(f, name)...)
	}
	// Every input is applied among all these entries, so they are decoded only once.
	decoded := make([][]Command, len(entries))
	seeded := map[string]bool{} // most entries recur in the logs of later levels
	for i, e := range entries {
		if old, err := DecodeEntry(e); err == nil {
			decoded[i] = old
		}
		if !seeded[string(e)] && (!testing.Short() || i%20 == 0) {
			seeded[string(e)] = true
			f.Add(e)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		cmds, err := DecodeEntry(b)
		if err != nil {
			return
		}
		once, err := EncodeEntry(cmds)
		if err != nil {
			t.Fatalf("encode: %v", err)
		}
		again, err := DecodeEntry(once)
		if err != nil {
			t.Fatalf("decode again: %v", err)
		}
		if twice, err := EncodeEntry(again); err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("%s\nbecame %s (%v)", once, twice, err)
		}
		s := NewState()
		for i, old := range decoded {
			if i == 10 || i == 60 {
				for _, c := range cmds {
					s.Apply(uint64(i), c) //nolint:errcheck // any answer will do
				}
			}
			for _, c := range old {
				_, _, _ = s.Apply(uint64(i+1), c) // any answer will do
			}
		}
		if _, err := Restore(bytes.NewReader(snapshotOf(t, s))); err != nil {
			t.Fatalf("the state after %s cannot be restored: %v", b, err)
		}
	})
}

// FuzzRestore: bytes are refused, or give a state that can be written and read.
func FuzzRestore(f *testing.F) {
	for _, name := range keptLogs {
		old, err := os.ReadFile(name + ".snapshot")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(old)
	}
	f.Add([]byte(oneRecord + `{"kind":"machine","value":{"id":"m1"}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Restore(bytes.NewReader(b))
		if err != nil {
			return
		}
		once := snapshotOf(t, s)
		again, err := Restore(bytes.NewReader(once))
		if err != nil {
			t.Fatalf("restore again: %v", err)
		}
		if twice := snapshotOf(t, again); !bytes.Equal(once, twice) {
			t.Fatalf("%s\nbecame\n%s", once, twice)
		}
	})
}
