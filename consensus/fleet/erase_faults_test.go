package fleet

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/erase/erasetest"
	agentinventory "github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
)

// These tests take a fake disk from the agent's look at it through plan, approval and erase to the certificate,
// and judge that by what the disk holds.

const benchBytes = 256 << 10

// diskFault is a way in which a disk misbehaves.
type diskFault struct {
	name string
	// curable says that method clear has to get past it by itself, whenever it begins.
	curable bool
	begin   func(*faultyDisk)
}

var diskFaults = []diskFault{
	{"sound", true, func(*faultyDisk) {}},
	{"refusing", true, func(d *faultyDisk) { d.Refusing = true }},
	{"frozen", true, func(d *faultyDisk) { d.Frozen = true }},
	{"frozen, with fixed sense", true, func(d *faultyDisk) { d.Frozen, d.FixedSense = true, true }},
	{"unreadable until written", true, func(d *faultyDisk) { d.WriteAfter = true }},
	{"slow to begin", true, func(d *faultyDisk) { d.Slow = true }},
	{"blocked", false, func(d *faultyDisk) { d.Blocked = true }},
	{"ignoring", false, func(d *faultyDisk) { d.Ignoring = true }},
	{"silent", false, func(d *faultyDisk) { d.Silent = true }},
	{"failing", false, func(d *faultyDisk) { d.Failing = true }},
	{"lying", false, func(d *faultyDisk) { d.Lying = true }},
	{"locked", false, func(d *faultyDisk) { d.Locked = true }},
	{"locked by TCG", false, func(d *faultyDisk) { d.TCG = true }},
	{"refusing writes", false, func(d *faultyDisk) { d.refusesWrites.Store(true) }},
	{"dropping writes", false, func(d *faultyDisk) { d.dropsWrites.Store(true) }},
	{"refusing reads", false, func(d *faultyDisk) { d.failingReads.Store(1 << 30) }},
	{"refusing one read", false, func(d *faultyDisk) { d.failingReads.Store(1) }},
	{"refusing to flush", false, func(d *faultyDisk) { d.refusesFlush.Store(true) }},
}

// The steps at which a fault can begin, or the power go. The others are states of the erase.
const (
	beforeReport  wire.EraseState = "before the report"
	afterApproval wire.EraseState = "after the approval"
)

var eraseSteps = []wire.EraseState{beforeReport, afterApproval, wire.EraseMarking, wire.EraseRunning, wire.EraseVerifying}

// faultyDisk adds faults of the medium to those of the commands.
type faultyDisk struct {
	*erasetest.Disk
	*erasetest.Namespace
	refusesWrites, dropsWrites, refusesFlush atomic.Bool
	failingReads                             atomic.Int64
}

func (d *faultyDisk) ReadAt(p []byte, off int64) (int, error) {
	if d.failingReads.Add(-1) >= 0 {
		return 0, syscall.EIO
	}
	return d.Namespace.ReadAt(p, off)
}

func (d *faultyDisk) WriteAt(p []byte, off int64) (int, error) {
	switch {
	case d.refusesWrites.Load():
		return 0, syscall.EIO
	case d.dropsWrites.Load():
		return len(p), nil
	}
	return d.Namespace.WriteAt(p, off)
}

func (d *faultyDisk) Sync() error {
	if d.refusesFlush.Load() {
		return syscall.EIO
	}
	return nil
}

// eraseBench is a machine with one such disk.
type eraseBench struct {
	*rig
	protocol string
	root     string
	disk     *faultyDisk
	due      map[wire.EraseState][]diskFault
	boots    int
}

func newEraseBench(t *testing.T, level int, protocol, root string) *eraseBench {
	fake := erasetest.New(benchBytes)
	b := &eraseBench{rig: newRig(t), protocol: protocol, root: root, disk: &faultyDisk{Disk: fake, Namespace: fake.Namespaces[0]},
		due: map[wire.EraseState][]diskFault{}}
	b.must(RaiseLevel{Level: level})
	return b
}

// sysfsWithDisk makes the tree of a machine with one disk that speaks "nvme", "ata" or "scsi".
func sysfsWithDisk(t *testing.T, protocol string) (root string) {
	root, name := t.TempDir(), "sda"
	files := map[string]string{}
	switch protocol {
	case "nvme":
		name = "nvme0n1"
		files["sys/block/nvme0n1/nsid"], files["sys/class/nvme/nvme0/serial"] = "1", "FAKE1"
	case "ata":
		files["sys/block/sda/device/vendor"] = "ATA"
	}
	dir := "sys/block/" + name
	files[dir+"/size"], files[dir+"/queue/logical_block_size"], files[dir+"/device/serial"] = fmt.Sprint(benchBytes/512), "512", "FAKE1"
	files["dev/"+name] = string(make([]byte, benchBytes))
	for name, content := range files {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func (b *eraseBench) reach(step wire.EraseState) {
	for _, fault := range b.due[step] {
		b.disk.Change(func(*erasetest.Disk) { fault.begin(b.disk) })
	}
	delete(b.due, step)
}

func (b *eraseBench) netboot() {
	b.boots++
	drives := &agentinventory.Drives{Patience: time.Minute, Open: func(string) (agentinventory.Port, error) { return b.disk.Disk, nil }}
	inv := agentinventory.Collect(agentinventory.Options{Root: b.root, Drives: drives})
	reported := report(fmt.Sprint("boot-", b.boots))
	inv.System, inv.NICs = reported.Inventory.System, reported.Inventory.NICs
	reported.Inventory = inv
	b.must(reported)
}

// erase takes a task to its end. The power goes once, at the first progress that cut accepts. The reason is
// empty if the task has completed.
func (b *eraseBench) erase(id string, set Settings, cut func(wire.DiskErasure) bool) (reason string) {
	b.reach(beforeReport)
	b.netboot()
	if _, err := b.s.MakePlan(b.machine("m1"), SpecOf(set), nil); err != nil {
		return err.Error()
	}
	b.must(CreateTask{ID: id, RegionID: "dc1", TargetMAC: mac1, PhoneToken: id, Spec: SpecOf(set)})
	b.must(b.approveErase(id))
	b.reach(afterApproval)
	b.must(b.start(id))
	last, err := b.runAgent(id, wire.DiskErasure{}, cut)
	if errors.Is(err, context.Canceled) {
		b.must(b.reportDisks(id, last))
		b.netboot()
		last, err = b.runAgent(id, b.task(id).DiskErasures()[0], nil)
	}
	failure, _ := errors.AsType[*wire.TaskError](err)
	finish := b.finish(id, failure)
	finish.Disks = last
	b.must(finish)
	if failure == nil {
		return ""
	}
	return failure.Message
}

// runAgent returns the last that the node has heard.
func (b *eraseBench) runAgent(id string, before wire.DiskErasure, cut func(wire.DiskErasure) bool) (last []wire.DiskErasure, err error) {
	d := erase.Disk{Plan: b.task(id).Plan.Erase, Name: "disk FAKE1", Device: b.disk, Before: before}
	switch b.protocol {
	case "nvme":
		d.Drive, _ = erase.OpenNVMe(b.disk.Disk, 1)
	case "ata":
		d.Drive, _ = erase.OpenATA(b.disk.Disk)
	default:
		d.Drive = erase.OpenSCSI(b.disk.Disk)
	}
	ctx, powerOff := context.WithCancel(b.t.Context())
	defer powerOff()
	err = erase.Run(ctx, erase.Options{TaskID: id, Disks: []erase.Disk{d}, Tick: 20 * time.Microsecond, Report: func(p wire.Progress) {
		if ctx.Err() != nil {
			return
		}
		last = p.Disks
		b.reach(last[0].State)
		if cut != nil && cut(last[0]) {
			powerOff()
		}
	}})
	if ctx.Err() != nil {
		return last, ctx.Err()
	}
	return last, err
}

func (b *eraseBench) lastCertificate() *EraseCertificate {
	return b.s.Certificate(b.s.CertificatesIssued())
}

// falsehood says what a certificate claims that the disk belies, or "".
func (b *eraseBench) falsehood(e *EraseCertificate) string {
	if len(e.Erased) == 0 {
		return ""
	}
	d, hides := e.Erased[0], b.disk.Hidden != erasetest.Hidden{}
	_, unreadable := b.disk.Namespace.ReadAt(make([]byte, benchBytes), 0)
	switch {
	case b.disk.HoldsData():
		return "it holds its data"
	case unreadable != nil && !b.disk.TCG:
		return "it cannot be read"
	case d.Achieved == wire.ErasePurge && !b.disk.Sanitized():
		return "it was never sanitized"
	case d.Command.IsDisksOwn() && len(b.disk.Issued()) == 0:
		return "it has accepted no command"
	case e.Method == wire.ErasePurge && d.Achieved != wire.ErasePurge:
		return "a purge has settled for less"
	case e.Result == ResultSanitized && hides && !b.disk.Sanitized():
		return "its hidden room was not reached"
	}
	return ""
}

func namesAWayOn(reason string) bool {
	ways := []string{"retry", "destroy", "--command overwrite", "use method clear", "change or omit the erase command", "unlock"}
	return slices.ContainsFunc(ways, func(way string) bool { return strings.Contains(reason, way) })
}

func TestEveryEraseEndsInATrueCertificateOrAWayOn(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"nvme", "ata", "scsi"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			root, seed := sysfsWithDisk(t, protocol), uint64(0)
			for _, fault := range diskFaults {
				for _, step := range eraseSteps {
					// The first round has the fault alone. The others add what the seed chooses.
					for round := range 4 {
						seed++
						b := newEraseBench(t, Level, protocol, root)
						b.due[step] = []diskFault{fault}
						set, cut, story := Settings{Erase: wire.EraseClear}, (func(wire.DiskErasure) bool)(nil), ""
						if round > 0 {
							set, cut, story = b.addTrouble(rand.New(rand.NewPCG(seed, 45)))
						}
						reason := b.erase("e1", set, cut)
						if wrong := b.judge(reason, fault.curable && round == 0); wrong != "" {
							t.Errorf("seed %d, %s at %q%s: %s", seed, fault.name, step, story, wrong)
						}
					}
				}
			}
		})
	}
}

// addTrouble chooses the settings, a second fault, hidden room and a power cut.
func (b *eraseBench) addTrouble(random *rand.Rand) (set Settings, cut func(wire.DiskErasure) bool, story string) {
	choices := []Settings{{Erase: wire.EraseClear}, {Erase: wire.ErasePurge}, {Erase: wire.EraseClear, EraseCommand: wire.CommandSanitizeCrypto},
		{Erase: wire.EraseClear, EraseCommand: wire.CommandOverwrite}}
	if b.protocol == "nvme" {
		choices = append(choices, Settings{Erase: wire.EraseClear, EraseCommand: wire.CommandFormat})
	}
	set = choices[random.IntN(len(choices))]
	second, step := diskFaults[random.IntN(len(diskFaults))], eraseSteps[random.IntN(len(eraseSteps))]
	if random.IntN(2) == 0 {
		second = diskFaults[0]
	}
	b.due[step] = append(b.due[step], second)
	if hides := random.IntN(3) == 0; hides && b.protocol == "nvme" {
		b.disk.Hidden.Unallocated = 1 << 30
	} else if hides && b.protocol == "ata" {
		b.disk.Hidden = []erasetest.Hidden{{HPA: 100}, {DCO: 100}}[random.IntN(2)]
	}
	cutAt, inFallback := eraseSteps[random.IntN(len(eraseSteps))], random.IntN(2) == 0
	cut = func(d wire.DiskErasure) bool {
		return d.State == cutAt && (!inFallback || d.Command == wire.CommandOverwrite)
	}
	return set, cut, fmt.Sprintf(", %s at %q, hiding %+v, by %s %s, power cut at %q", second.name, step, b.disk.Hidden, set.Erase, set.EraseCommand, cutAt)
}

// judge says what is wrong with the end of an erase, or "".
func (b *eraseBench) judge(reason string, mustSucceed bool) string {
	e := b.lastCertificate()
	switch {
	case e != nil && b.falsehood(e) != "":
		return fmt.Sprintf("the certificate says %+v, but %s", e.Erased[0], b.falsehood(e))
	case reason != "" && (mustSucceed || !namesAWayOn(reason)):
		return "it ends with: " + reason
	case reason != "" && e != nil && e.Sanitizes():
		return "it is certified, though it ends with: " + reason
	case reason == "" && (e == nil || len(e.Erased) != 1):
		return "it has completed without a certificate"
	case reason == "" && e.Result != ResultSanitized && (mustSucceed || len(e.NotReached) == 0):
		return fmt.Sprintf("its certificate is %s, with %q", e.Result, e.NotReached)
	}
	return ""
}

func TestTheCertificateSaysWhichCommandRan(t *testing.T) {
	t.Parallel()
	b := newEraseBench(t, Level, "ata", sysfsWithDisk(t, "ata"))
	b.disk.Refusing, b.disk.Hidden.HPA = true, 100
	inFallback := func(d wire.DiskErasure) bool {
		return d.Command == wire.CommandOverwrite && d.State == wire.EraseRunning
	}
	if reason := b.erase("e1", Settings{Erase: wire.EraseClear}, inFallback); reason != "" {
		t.Fatal(reason)
	}
	task, e := b.task("e1"), b.lastCertificate()
	if p := task.Plan; p.Erase.Command != wire.CommandSanitizeBlock || p.Erase.Fallback != wire.CommandOverwrite || len(p.Erasure.NotReached) > 0 {
		t.Errorf("the plan is %+v with %+v", p.Erase, p.Erasure)
	}
	if d := e.Erased[0]; d.Command != wire.CommandOverwrite || d.InsteadOf != wire.CommandSanitizeBlock || d.Achieved != wire.EraseClear || !strings.Contains(d.Status, "blocked") {
		t.Errorf("the disk is certified as %+v", d)
	}
	if e.Result != ResultPartial || !strings.Contains(strings.Join(e.NotReached, ""), "hidden sectors of FAKE1") {
		t.Errorf("the certificate is %s, with %q", e.Result, e.NotReached)
	}
	if text := task.DiskText(task.DiskErasures()[0]); task.Resumed != 1 || !strings.Contains(text, "failed to run sanitize_block") {
		t.Errorf("after %d restarts the task says %q", task.Resumed, text)
	}
	if each := b.machine("m1").Erased.Each; each[0].Method != wire.EraseClear {
		t.Errorf("the machine's disks are %+v", each)
	}
}

func TestADiskThatLiedIsOverwrittenOnlyIfAPersonSaysSo(t *testing.T) {
	t.Parallel()
	b := newEraseBench(t, Level, "nvme", sysfsWithDisk(t, "nvme"))
	b.disk.Lying = true
	if reason := b.erase("e1", Settings{Erase: wire.EraseClear}, nil); !strings.Contains(reason, "--command overwrite") || !b.disk.HoldsData() {
		t.Fatalf("it ends with %q", reason)
	}
	if wrong := b.judge(b.erase("e2", Settings{Erase: wire.EraseClear, EraseCommand: wire.CommandOverwrite}, nil), true); wrong != "" {
		t.Error(wrong)
	}
}

func TestBelowTheLevelOfFallbacksARetryOverwrites(t *testing.T) {
	t.Parallel()
	b := newEraseBench(t, LevelConsent, "nvme", sysfsWithDisk(t, "nvme"))
	b.disk.Refusing = true
	if reason := b.erase("e1", Settings{Erase: wire.EraseClear}, nil); !strings.Contains(reason, "access denied") || !b.disk.HoldsData() {
		t.Fatalf("it ends with %q", reason)
	}
	if wrong := b.judge(b.erase("e2", Settings{Erase: wire.EraseClear}, nil), true); wrong != "" {
		t.Error(wrong)
	}
	b.netboot()
	if len(b.machine("m1").Inventory.Disks[0].Erasing.Commands) == 0 {
		t.Error("the disk's commands stay withdrawn")
	}
}

func TestBelowTheLevelOfHiddenPlacesNoneIsCertified(t *testing.T) {
	t.Parallel()
	b := newEraseBench(t, LevelConsent, "ata", sysfsWithDisk(t, "ata"))
	b.disk.Frozen, b.disk.Hidden.DCO = true, 100
	if reason := b.erase("e1", Settings{Erase: wire.EraseClear}, nil); reason != "" {
		t.Fatal(reason)
	}
	if e := b.lastCertificate(); e.Result != ResultPartial || b.machine("m1").Inventory.Hidden != nil {
		t.Errorf("the certificate is %s, and the state has %+v", e.Result, b.machine("m1").Inventory.Hidden)
	}
}
