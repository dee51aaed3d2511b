package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func fullServer(boot string) ReportMachine {
	used := wire.Disk{Name: "sdb", Model: "PM883", Serial: "DISK-B", SizeBytes: 960 * gb, Firmware: "1", Contents: wire.Contents{Table: "gpt"}}
	b := currentReport(boot, sda(), used)
	b.Inventory.Firmware.Version = "2.4"
	b.Inventory.Memory = wire.Memory{TotalBytes: 63 << 30, DIMMs: []wire.DIMM{{Slot: "DIMM 0", SizeBytes: 32 << 30, Serial: "A"}, {Slot: "DIMM 0", SizeBytes: 32 << 30, Serial: "B"}}}
	b.Inventory.PCI = []wire.PCIDevice{{Address: "1", Vendor: "10de", Device: "2330", Class: "030200"}, {Address: "2", Vendor: "10de", Device: "2330", Class: "030200"}}
	return b
}

func (r *rig) history() string {
	var lines []string
	for _, h := range r.machine("m1").History {
		lines = append(lines, h.Sentence())
	}
	return strings.Join(lines, "; ")
}

func TestWhatChangedInAMachine(t *testing.T) {
	for want, change := range map[string]func(*wire.Inventory){
		"disk DISK-B was removed (PM883 960 GB) and may contain data": func(i *wire.Inventory) { i.Disks = i.Disks[:1] },
		"disk DISK-A was removed (100 GB); disk C was added (100 GB)": func(i *wire.Inventory) { i.Disks[0].Serial, i.Disks[0].WWN = "C", "" },
		"the firmware of disk DISK-B changed from 1 to 2":             func(i *wire.Inventory) { i.Disks[1].Firmware = "2" },
		"the firmware of the board changed from 2.4 to 2.1":           func(i *wire.Inventory) { i.Firmware.Version = "2.1" },
		"memory module DIMM 0 was removed (32 GiB A)":                 func(i *wire.Inventory) { i.Memory.DIMMs = i.Memory.DIMMs[1:] },
		"memory module DIMM 0 changed from 32 GiB B to 32 GiB C":      func(i *wire.Inventory) { i.Memory.DIMMs[1].Serial = "C" },
		"memory changed from 63 GiB to 31 GiB":                        func(i *wire.Inventory) { i.Memory = wire.Memory{TotalBytes: 31 << 30} },
		"GPU 10de:2330 was removed (PCI class 030200)":                func(i *wire.Inventory) { i.PCI = i.PCI[1:] },
		"card 52:54:00:00:00:02 was added (network ice)":              func(i *wire.Inventory) { i.NICs = append(i.NICs, wire.NIC{MAC: mac2, Driver: "ice"}) },
		"": func(i *wire.Inventory) {
			i.Disks[0].WWN, i.Disks[1].Firmware, i.Disks[1].Name, i.PCI[0].Address, i.NICs[0].Name = "", "", "sdz", "7", "eno1"
			i.Disks = []wire.Disk{i.Disks[1], i.Disks[0], i.Disks[1]}
			i.Memory = wire.Memory{TotalBytes: 63<<30 - 100<<20}
		},
	} {
		r, later := newRig(t), fullServer("b2")
		change(&later.Inventory)
		r.must(RaiseLevel{Level: Level}, PutWebhook{Name: "w", Events: []string{"hardware"}}, fullServer("b1"), later)
		if got := r.history(); got != want {
			t.Errorf("the history is %q, want %q", got, want)
		}
		isSent := slices.ContainsFunc(r.s.ChangesAfter(0), func(c *Change) bool { return r.s.Webhook("w").Choice().Wants(c) && strings.HasSuffix(c.Text, want) })
		if isSent != (want != "") {
			t.Errorf("that a webhook is sent %q is %v", want, isSent)
		}
	}
}

func TestADiskIsMissedUntilItIsBackOrAccountedFor(t *testing.T) {
	r := newRig(t)
	misses := func(want int, bodies ...Body) {
		t.Helper()
		r.must(bodies...)
		if got := r.machine("m1").MissingDisks; len(got) != want {
			t.Fatalf("it misses %v", got)
		}
	}
	misses(1, RaiseLevel{Level: Level}, fullServer("b1"), currentReport("b2"), currentReport("b3"))
	misses(0, fullServer("b4"))
	misses(1, currentReport("b5"))
	misses(0, AcceptMissingDisks{"m1", r.machine("m1").MissingDisks}, currentReport("b6"))
}

func TestACableIsNotMissedWhileItsLinkComesUp(t *testing.T) {
	r := newRig(t)
	boot := func(id string, ports ...wire.Port) {
		r.must(currentReport(id))
		for _, p := range ports {
			p.MAC = mac1
			r.must(NoteReadings{SessionHash: "s-" + id, Readings: wire.Readings{Ports: []wire.Port{p}}})
			r.must(r.s.LostCables(r.at)...)
		}
		r.at = r.at.Add(time.Hour)
		r.must(r.s.LostCables(r.at)...)
	}
	dark, lit := wire.Port{}, wire.Port{Link: true}
	at := func(port string) wire.Port {
		return wire.Port{Link: true, Neighbour: &wire.Neighbour{Switch: "leaf", Port: port}}
	}
	r.must(RaiseLevel{Level: Level})
	boot("b1", dark, lit, at("1"))
	boot("b2", dark, lit, at("1"))
	boot("b3", lit)
	boot("b4", lit, at("2"))
	boot("b5", dark)
	boot("b6", dark, lit)
	want := "… changed from leaf 1 to leaf 2; … was removed (leaf 2); … was added (link)"
	if got := strings.ReplaceAll(r.history(), "the cable on "+mac1, "…"); got != want {
		t.Errorf("the history is %q", got)
	}
}

// historyInLog adds to a kept log a machine that loses a disk and a cable.
func historyInLog(r *rig, do func(Body)) {
	reported := rackReport(97, sda())
	reported.Inventory.Version = wire.InventoryVersion
	reported.Inventory.Disks = fullServer("").Inventory.Disks
	do(reported)
	do(NoteReadings{SessionHash: reported.SessionHash, Readings: wire.Readings{Ports: []wire.Port{{MAC: reported.MAC, Link: true}}}})
	reported.BootID, reported.SessionHash = "opened", "s-opened"
	reported.Inventory.Disks = reported.Inventory.Disks[:1]
	do(reported)
	do(NoteReadings{SessionHash: reported.SessionHash, Readings: wire.Readings{Ports: []wire.Port{{MAC: reported.MAC}}}})
	do(AcceptMissingDisks{"m97", r.machine("m97").MissingDisks})
	r.at = r.at.Add(linkWait)
	do(NoteLostCables{"m97"})
	if got := r.machine("m97").History; len(got) != 2 {
		r.t.Fatalf("the history is %v", got)
	}
}
