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

	"github.com/lpmos/lpmos/agent/wire"
)

var update = flag.Bool("update", false, "write the newest log of testdata anew; one that a release has written must never be")

// keptLogs are logs as releases have written them, each with the state it gives.
// A kind that comes later goes into the newest, or into one more.
var keptLogs = []string{"testdata/log-v3-addresses", "testdata/log-v3", "testdata/log-level1"}

// writeLog makes the newest log: what came with level 1, before and after the cluster
// is there.
func writeLog(t *testing.T, name string) {
	r := newRig(t)
	var out bytes.Buffer
	do := func(b Body) {
		c := r.command(b)
		raw, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		out.Write(append(raw, '\n'))
		r.s.Apply(r.index, c) //nolint:errcheck // refusals belong to a log
	}
	disks := []wire.Disk{pathOnly("vda", "pci-0000:00:04.0", 50), disk("LVM", 40, func(d *wire.Disk) {
		d.Contents = wire.Contents{Signatures: []string{"lvm2"}, Local: []string{"lvm2"}}
	})}
	facts := wire.ImageFacts{Table: "gpt", UEFI: true, Root: 1, Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: gb, Filesystem: "ext4", FSLabel: "root"}}}
	img := debian()
	img.Image.Facts = &facts
	do(img)
	do(create("t1"))
	do(report("boot-1", disks...)) // by the rules of before
	signed := PutProfile{Profile{Name: "signed", Kind: ProfileKernel, By: "ann",
		Kernel: &ProfileFile{Name: "linux", Digest: strings.Repeat("aa", 32), SizeBytes: 1, SignedBy: []string{"Debian Secure Boot CA"}}}}
	do(signed)
	do(PutNode{Node{ID: "n1", Name: "first", Level: Level}})
	do(RaiseLevel{Level: 1})
	do(RaiseLevel{Level: 1})
	do(DescribeImage{Name: "debian-12", Digest: "another", Facts: facts})
	do(DescribeImage{Name: "debian-12", Digest: img.Image.Digest, Facts: facts})
	again := report("boot-2", disks...)
	again.Inventory.Version = wire.InventoryVersion
	do(again)
	do(CancelTask{TaskID: "t1", By: "ann"})
	byRule := create("t2")
	byRule.Spec.DiskLayout.Disk, byRule.Spec.NetworkConfig.Hostname = "largest not usb", "web-1.rack.example"
	do(byRule)
	do(r.approve("t2"))
	do(PutCluster{Cluster{ID: "c1", CACert: []byte{1}}})
	do(PutFirmwareKey{ClusterID: "c1", Cert: []byte{2}, Sealed: []byte{3}})
	do(signed)
	secure := report("boot-3")
	secure.NewID, secure.MAC, secure.Inventory = "m2", mac2, inventory(uuid2, "SER2", []string{mac2}, disk("DISK-A", 500))
	secure.Inventory.Firmware.SecureBoot, secure.Inventory.BootKeys = true, []string{"Acme"}
	do(secure)
	do(AskBoot{ID: "b1", MachineID: "m2", Profile: "memtest", Token: "tok1", By: "ann"})
	do(AskBoot{ID: "b2", MachineID: "m2", Profile: "signed", Token: "tok2", By: "ann"})
	if err := errors.Join(os.WriteFile(name+".jsonl", out.Bytes(), 0o644), os.WriteFile(name+".snapshot", snapshotOf(t, r.s), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// readLog gives the entries of a kept log.
func readLog(t testing.TB, name string) [][]byte {
	t.Helper()
	b, err := os.ReadFile(name + ".jsonl")
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Split(bytes.TrimSpace(b), []byte("\n"))
}

func TestAnOldLogGivesTheStateItGaveThen(t *testing.T) {
	if *update {
		writeLog(t, keptLogs[len(keptLogs)-1])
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
		// Of the header, the version is the writer's.
		header, rest, _ := bytes.Cut(want, []byte("\n"))
		header = regexp.MustCompile(`"version":\d+,`).ReplaceAll(header, fmt.Appendf(nil, `"version":%d,`, s.Snapshot().version()))
		want = slices.Concat(header, []byte("\n"), rest)
		if got := snapshotOf(t, s); !bytes.Equal(got, want) {
			t.Errorf("%s: the state is\n%s\nit was\n%s", name, got, want)
		}
		if got := snapshotOf(t, restored); !bytes.Equal(got, want) {
			t.Errorf("%s: restored, the state is\n%s\nit was\n%s", name, got, want)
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

// What an older node would drop in silence it does not read at all; what says nothing of
// that it still reads.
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
	for name, b := range map[string]string{"version": `{"format":"lpmos-fleet","version":6,"records":0}`,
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
	for _, e := range entries {
		f.Add(e)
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
		for i, e := range entries {
			if i == 10 || i == 60 {
				for _, c := range cmds {
					s.Apply(uint64(i), c) //nolint:errcheck // any answer will do
				}
			}
			if old, err := DecodeEntry(e); err == nil {
				for _, c := range old {
					s.Apply(uint64(i+1), c) //nolint:errcheck // any answer will do
				}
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
