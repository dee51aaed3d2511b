package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/netns"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// TestRandomRestores runs random operations on a real node and a simulated machine, before and after a backup, and
// then restores that backup. LPMOS_SEED takes other seeds, separated by spaces.
func TestRandomRestores(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "ip", "cryptsetup", "mformat", "mke2fs")
	if err := bootimage.Check(); err != nil {
		t.Skip("needs the boot image: make boot-image")
	}
	dir := t.TempDir()
	// These back up an approved reinstall, a key that still fits, an approved return, and an allocation that ends later.
	for seed := range strings.FieldsSeq(cmp.Or(os.Getenv("LPMOS_SEED"), "3 16 18 20")) {
		script := "play " + seed + "\n-- key.pub --\nssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGf0kM4s9qk0c2T4dZ0q1xv1iJwYj4i1oZ7n8xk2m3Qe\n"
		if err := os.WriteFile(filepath.Join(dir, "seed-"+seed+".txt"), []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	commands := map[string]func(*testscript.TestScript, bool, []string){"play": playRestore}
	testscript.Run(t, testscript.Params{Dir: dir, Setup: setUp, Cmds: commands})
}

// restoreRun is one seed's node and machine.
type restoreRun struct {
	*testscript.TestScript
	random   *rand.Rand
	api      *client.Client
	rack     *os.File // the machine's network namespace
	powerOff func()
	inPool   bool
	runsOS   bool // otherwise, the machine waits in the agent
}

func playRestore(ts *testscript.TestScript, _ bool, args []string) {
	seed, err := strconv.ParseUint(args[0], 10, 64)
	ts.Check(err)
	r := &restoreRun{TestScript: ts, random: rand.New(rand.NewPCG(seed, 0)), api: client.AtTheNode(ts.MkAbs("data")),
		rack: linkRack(ts), powerOff: func() {}, inPool: seed%2 == 0}
	ts.Defer(func() { r.powerOff() })
	r.prepare()

	const operations = 4
	backupAt := r.random.IntN(operations)
	for i := range operations {
		r.changeImages()
		finish := r.changeMachine()
		// A machine that runs its OS does nothing until it reboots, so that backup can have an unused approval.
		early := r.runsOS && r.random.IntN(2) == 0
		if i == backupAt && early {
			r.lpmos("backup backup.age")
		}
		finish()
		if i == backupAt && !early {
			r.lpmos("backup backup.age")
		}
	}
	r.changeImages()
	r.restoreAndCheck()
}

func (r *restoreRun) lpmos(command string) {
	r.Logf("lpmos %s", command)
	r.Check(r.Exec("lpmos", strings.Fields(command)...))
}

func (r *restoreRun) startNode() {
	up(r.TestScript, false, []string{"--data-dir", "data", "--interface", "rack0,mode=dhcp,range=10.77.0.100-10.77.0.199"})
}

func (r *restoreRun) powerCycle() {
	r.powerOff()
	machine, gone := exec.Command("agent", "simulate", r.MkAbs("disks"), "64M", ""), make(chan struct{})
	r.Check(netns.Start(r.rack, machine, func(error) { close(gone) }))
	r.powerOff = func() {
		_ = machine.Process.Kill() // fails if it has ended
		<-gone
	}
}

func (r *restoreRun) await(what string, done func(types.Machine) bool) types.Machine {
	for deadline := time.Now().Add(testkit.Patience); ; time.Sleep(100 * time.Millisecond) {
		all, err := r.api.SelectMachines(context.Background(), "*")
		r.Check(err)
		if len(all) == 1 && done(all[0]) {
			return all[0]
		}
		if time.Now().After(deadline) {
			r.lpmos("machine show sim00000")
			r.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (r *restoreRun) machine() types.Machine {
	return r.await("the machine", func(types.Machine) bool { return true })
}

func (r *restoreRun) awaitFree() {
	r.await("the erase", func(m types.Machine) bool { return m.Pool.State == "free" })
	r.runsOS = false
}

func (r *restoreRun) prepare() {
	r.Check(os.WriteFile(r.MkAbs("passphrase"), []byte(passphrase), 0o600))
	r.Setenv("LPMOS_PASSPHRASE_FILE", "passphrase")
	encryptingImage(r.TestScript, false, []string{"secure.raw"})
	readyImage(r.TestScript, false, []string{"plain.raw"})
	r.startNode()
	r.powerCycle()
	r.lpmos("image import secure.raw")
	r.lpmos("image import plain.raw")
	r.machine()
	if r.inPool {
		r.lpmos("pool add lab --select name=sim00000")
		r.lpmos("pool approve lab --erase-data --confirm 1")
		r.awaitFree()
	}
}

// changeImages adds or replaces an image, and sometimes deletes it.
func (r *restoreRun) changeImages() {
	name := fmt.Sprint("build-", r.random.IntN(3))
	disk(r.TestScript, false, []string{"build.raw", fmt.Sprint(r.random.Uint64())})
	r.lpmos("image import build.raw --replace --name " + name)
	if r.random.IntN(5) == 0 {
		r.lpmos("image delete " + name)
	}
}

// changeMachine approves a return or an install. finish lets the machine carry it out.
func (r *restoreRun) changeMachine() (finish func()) {
	if r.inPool && r.runsOS && r.random.IntN(2) == 0 {
		r.lpmos("machine return sim00000 --confirm 1")
		return func() {
			r.powerCycle()
			r.awaitFree()
		}
	}
	if r.inPool && !r.runsOS {
		r.lpmos("machine allocate --for tests --until 1d")
	}
	command := "install"
	if r.runsOS {
		command = "reinstall --restart --erase-data --allow-unencrypted"
	}
	r.lpmos(command + " sim00000 --confirm 1 --ssh-keys key.pub --image " + []string{"plain", "secure", "secure"}[r.random.IntN(3)])
	return func() {
		if r.runsOS {
			r.powerCycle()
		}
		r.await("the install", func(m types.Machine) bool {
			return m.Installed != nil && m.Installed.TaskID == m.TaskID && !m.Installed.CameUp.IsZero()
		})
		r.runsOS = true
	}
}

func (r *restoreRun) restoreAndCheck() {
	ctx := context.Background()
	before, err := r.api.Images(ctx)
	r.Check(err)
	r.powerOff()
	up(r.TestScript, false, []string{"stop"})
	diskSum := sha256.Sum256([]byte(r.ReadFile("disks/sim0.raw")))
	r.Check(os.RemoveAll(r.MkAbs("data/raft")))
	r.lpmos("restore backup.age --data-dir data")
	r.startNode()

	restored := r.machine()
	r.checkNoApproval(restored)
	_ = r.Exec("lpmos", "machine", "boot", "sim00000", "agent") // refused if an open task boots the agent anyway
	r.powerCycle()
	m := r.await("the agent's report", func(m types.Machine) bool { return m.ReportedAt.After(restored.ReportedAt) })
	r.checkNoApproval(m)
	r.checkKey(m)
	r.checkImages(before)
	if sha256.Sum256([]byte(r.ReadFile("disks/sim0.raw"))) != diskSum {
		r.Fatalf("the disk was written without a new approval")
	}
}

// checkNoApproval fails if the old records could still lead to an erase.
func (r *restoreRun) checkNoApproval(m types.Machine) {
	task, err := r.api.Task(context.Background(), m.TaskID)
	r.Check(err)
	if task.Status == wire.StatusApproved || task.Status == wire.StatusInstalling {
		r.Fatalf("got a task that is %s, want it to need a new approval", task.Status)
	}
	if held := m.Pool.Held(); held != nil && !held.Until.IsZero() {
		r.Fatalf("got an allocation until %v, want its expiry suspended", held.Until)
	}
	if r.inPool && m.Pool.State == "free" {
		r.Fatalf("got a free machine, want the pool to need a new approval")
	}
}

// checkKey asks cryptsetup, and not the records, whether the disk is encrypted and whether the key opens it.
func (r *restoreRun) checkKey(m types.Machine) {
	r.Check(os.WriteFile(r.MkAbs("header"), []byte(r.ReadFile("disks/sim0.raw")[8<<20:16<<20]), 0o600))
	encrypted := r.Exec("cryptsetup", "isLuks", "--disable-locks", "header") == nil
	const unlock = `printf %s "$(lpmos machine recovery-key sim00000)" |
		cryptsetup open --test-passphrase --disable-locks --key-slot 0 --key-file - header`
	opens := encrypted && r.Exec("sh", "-c", unlock) == nil
	flagged := slices.ContainsFunc(m.Problems, func(p types.MachineProblem) bool { return p.Kind == "no_key" })
	r.Logf("encrypted: %t, key opens: %t, needs attention: %t", encrypted, opens, flagged)
	if flagged != (encrypted && !opens) {
		r.Fatalf("got the problems %+v, want no_key exactly if no key opens an encrypted disk", m.Problems)
	}
}

// checkImages registers the unregistered images. Every image from before the restore must then be complete.
func (r *restoreRun) checkImages(before []types.Image) {
	ctx := context.Background()
	unregistered, err := r.api.UnregisteredImages(ctx)
	r.Check(err)
	for i, u := range unregistered {
		r.lpmos(fmt.Sprintf("image register %s --name kept-%d", u.Digest, i))
	}
	after, err := r.api.Images(ctx)
	r.Check(err)
	for _, want := range before {
		isCopy := func(got types.Image) bool { return got.Digest == want.Digest && len(got.Copies.Complete) == 1 }
		if !slices.ContainsFunc(after, isCopy) {
			r.Fatalf("image %s (%.12s) was lost", want.Name, want.Digest)
		}
	}
}
