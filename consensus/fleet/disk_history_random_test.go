package fleet

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	agentinventory "github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const (
	modelRegions = 1000
	imageRegions = 20 // at the start of the disk

	markerByte, imageByte = 'M', 'I'
)

// modelDisk simulates disk A. Each region repeats one byte.
type modelDisk struct {
	regions [modelRegions]byte
	table   wire.Contents
}

func (d *modelDisk) ReadAt(b []byte, off int64) (int, error) {
	return copy(b, bytes.Repeat([]byte{d.regions[off/(100*gb/modelRegions)]}, len(b))), nil
}

func (d *modelDisk) writeImage(table wire.Contents) {
	copy(d.regions[:], bytes.Repeat([]byte{imageByte}, imageRegions))
	d.table = table
}

func (d *modelDisk) wipeTable() { d.regions[0], d.table = 0, wire.Contents{} }

func (d *modelDisk) hasMarkers() bool { return slices.Contains(d.regions[:], markerByte) }

// diskHistory takes one disk through the rules, the planner and the agent's sampling.
type diskHistory struct {
	poolRig
	random   *rand.Rand
	disk     modelDisk
	mac      string // of the machine that has the disk
	oldAgent bool
	backup   []byte
	steps    []string
	seen     map[string]int
}

func (h *diskHistory) newID() string { return fmt.Sprint("x", h.index) }

func (h *diskHistory) host() *Machine { return h.s.MachineByMAC(h.mac) }

// plant fills a tenth of the disk with markers, in one piece or scattered.
func (h *diskHistory) plant() {
	free := h.disk.regions[imageRegions:]
	places := h.random.Perm(len(free))[:modelRegions/10]
	if h.random.IntN(2) == 0 {
		start := h.random.IntN(len(free) - len(places))
		for i := range places {
			places[i] = start + i
		}
	}
	for _, i := range places {
		free[i] = markerByte
	}
}

func (h *diskHistory) report() {
	d := diskAWith(h.disk.table)
	b := withTPM(report(h.newID(), d))
	if h.oldAgent {
		b.Inventory.Version = wire.VersionSamples - 1
	} else {
		b.Inventory.Disks[0].Residue = agentinventory.Residue(&h.disk, d)
	}
	b.NewID, b.MAC, b.Inventory.NICs[0].MAC = h.newID(), h.mac, h.mac
	if h.mac == mac2 {
		b.IP, b.Inventory.System = "10.0.0.2", wire.System{UUID: uuid2, Serial: "SER2"}
	}
	h.must(b)
}

// run creates a task, approves it and carries it out.
func (h *diskHistory) run(set Settings) *wire.Plan {
	h.report()
	task := taskWith(h.newID(), set)
	task.TargetMAC = h.mac
	h.must(task)
	h.must(h.approveErase(task.ID))
	return h.carryOut(task.ID)
}

// carryOut does to the disk what the plan says.
func (h *diskHistory) carryOut(id string) *wire.Plan {
	h.must(h.start(id))
	plan := h.task(id).Plan
	h.disk.wipeTable()
	if len(plan.Cleared()) > 0 || plan.Erase.Command == wire.CommandOverwrite {
		clear(h.disk.regions[:])
	}
	if plan.Encryption != nil {
		h.must(h.putKey(id))
	}
	if plan.Installs() {
		h.must(h.advance(id, wire.StageConfiguring, 95))
		h.disk.writeImage(h.s.written(h.task(id)))
	}
	h.must(h.finishErase(id))
	return plan
}

func (h *diskHistory) encrypt() {
	wasEncrypted := slices.Contains(h.disk.table.Local, "luks")
	plan := h.run(encrypted)
	if h.disk.hasMarkers() {
		h.t.Fatalf("markers have survived an encrypted install: %q", h.steps)
	}
	h.seen[fmt.Sprintf("encrypt: was encrypted %t, cleared %t", wasEncrypted, len(plan.Cleared()) > 0)]++
}

func (h *diskHistory) lend() {
	h.report()
	id := h.host().ID
	h.must(labWith(id))
	h.ask(firstAdmin, "", approvalOfMember(h.s, h.host(), true))
	erases := h.host().PoolState() == PoolReturning
	if erases {
		task := h.newID()
		h.must(EraseReturned{MachineID: id, TaskID: task})
		h.report()
		h.carryOut(task)
		h.report()
	}
	take := allocation(h.newID(), time.Time{})
	take.Key, take.Candidates = take.ID, []string{id}
	err := h.host().CheckHandOut(h.s.OpenTask(h.host()))
	if err != nil || h.host().PoolState() != PoolFree {
		h.t.Fatalf("the machine is %s (%v): %q", h.host().PoolState(), err, h.steps)
	}
	h.ask(redToken, "", take)
	if h.disk.hasMarkers() || !h.disk.table.Blank() {
		h.t.Fatalf("old data has reached a holder: %q", h.steps)
	}
	h.seen[fmt.Sprint("lend: erased ", erases)]++
	h.plant()
	h.must(ReturnMachine{MachineID: id}, labWith())
}

// writeOutside is a write that LPMOS learns of only if the agent reports before the table is wiped.
func (h *diskHistory) writeOutside(table wire.Contents) {
	h.disk.writeImage(table)
	h.plant()
	if h.oldAgent || h.random.IntN(2) == 0 { // without samples, nothing could show a write that was never reported
		h.report()
	}
}

func (h *diskHistory) addPartition() {
	table := h.disk.table
	table.Table = "gpt"
	added := wire.Partition{Number: 10 + len(table.Partitions), StartBytes: 50 * gb, SizeBytes: 10 * gb, Filesystem: "ext4"}
	table.Partitions = append(slices.Clone(table.Partitions), added)
	h.writeOutside(table)
}

func (h *diskHistory) restore() {
	s, err := Restore(bytes.NewReader(h.backup))
	if err != nil {
		h.t.Fatal(err)
	}
	h.s = s
	h.must(RaiseEpoch{Reason: "restored"})
}

func (h *diskHistory) step() {
	steps := []struct {
		name string
		do   func()
	}{
		{"install", func() { h.run(Settings{Image: "mirrored", Disk: "A", AllowUnencrypted: true}); h.plant() }},
		{"encrypt", h.encrypt},
		{"encrypt", h.encrypt},
		{"skip the clear", func() { h.run(Settings{Image: "encrypting", Disk: "A", SkipClear: true}) }},
		{"lend", h.lend},
		{"wipe the table", h.disk.wipeTable},
		{"wipe the table", h.disk.wipeTable},
		{"quick erase", func() { h.run(Settings{Erase: wire.EraseQuick}) }},
		{"clear", func() { h.run(Settings{Erase: wire.EraseClear}) }},
		{"another OS", func() { h.writeOutside(usedDiskA().Contents) }},
		{"foreign LUKS", func() { h.writeOutside(wire.Contents{Signatures: []string{"luks"}}) }},
		{"add a partition", h.addPartition},
		{"move", func() { h.mac = map[string]string{mac1: mac2, mac2: mac1}[h.mac] }},
		{"forget", func() { h.report(); h.must(DeleteMachine{MachineID: h.host().ID}) }},
		{"back up", func() { h.backup = snapshotOf(h.t, h.s) }},
		{"restore", h.restore},
	}
	next := steps[h.random.IntN(len(steps))]
	h.steps = append(h.steps, next.name)
	h.at = h.at.Add(24 * time.Hour) // or the cap on approvals would ask for a second person
	next.do()
}

func TestNoHistoryOfADiskLeaksItsData(t *testing.T) {
	t.Parallel()
	seed, histories := uint64(1), 60
	if !testing.Short() {
		seed, histories = testkit.Seed(t), testkit.Scaled(t, 600)
	}
	seen := map[string]int{}
	for i := range histories {
		h := &diskHistory{poolRig: poolRig{newRig(t)}, random: rand.New(rand.NewPCG(seed, uint64(i))), mac: mac1, seen: seen}
		h.s.cluster = &Cluster{ID: "c1", Epoch: 1}
		h.must(RaiseLevel{Level}, mirrorImage(), encryptingImage())
		h.backup = snapshotOf(t, h.s)
		h.oldAgent = h.random.IntN(5) == 0
		if h.random.IntN(3) == 0 {
			h.steps = []string{"arrives second-hand"}
			h.plant()
		}
		for range 12 {
			h.step()
		}
	}
	t.Log(seen)
	// Erasing every time would leak nothing either.
	if histories >= 60 && len(seen) != 6 {
		t.Errorf("got only these outcomes: %v", seen)
	}
}
