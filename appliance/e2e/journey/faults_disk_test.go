//go:build system

package journey

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// flipEach flips a bit in each copy of a text, because bbolt keeps old copies in free pages.
func (r *faultRig) flipEach(path, text string) {
	r.Helper()
	content, err := os.ReadFile(path)
	r.must(err)
	if !bytes.Contains(content, []byte(text)) {
		r.Fatalf("%q is not in %s", text, path)
	}
	flipped := []byte(text)
	flipped[0] ^= 1
	r.must(os.WriteFile(path, bytes.ReplaceAll(content, []byte(text), flipped), 0o600))
}

func (r *faultRig) flipMiddle(path string) {
	r.Helper()
	content, err := os.ReadFile(path)
	r.must(err)
	content[len(content)/2] ^= 1
	r.must(os.WriteFile(path, content, 0o600))
}

// dataFiles returns the files of the data directory that match a pattern. There has to be one.
func (r *faultRig) dataFiles(pattern string) []string {
	r.Helper()
	files, err := filepath.Glob(filepath.Join(r.node.dataDir(), pattern))
	r.must(err)
	if len(files) == 0 {
		r.Fatalf("the data directory has no %s", pattern)
	}
	return files
}

// fileWithMost returns the file for which a measure is highest.
func (r *faultRig) fileWithMost(files []string, measure func(os.FileInfo) int64) string {
	return slices.MaxFunc(files, func(a, b string) int {
		first, firstErr := os.Stat(a)
		second, secondErr := os.Stat(b)
		r.must(errors.Join(firstErr, secondErr))
		return cmp.Compare(measure(first), measure(second))
	})
}

// importSample imports an image under the name that load.approve installs, and returns its file.
func (r *faultRig) importSample() string {
	file := r.w.dir + "/sample.raw"
	r.lpmos("image", "build", "sample", "--out", file)
	r.lpmos("image", "import", file, "--name", "tiny")
	return file
}

func (r *faultRig) smallDisk() string { return filepath.Dir(r.node.dataDir()) }

func (r *faultRig) mountSmallDisk() {
	r.must(syscall.Mount("tmpfs", r.smallDisk(), "tmpfs", 0, "size=2g,mode=755"))
	r.Cleanup(func() { _ = syscall.Unmount(r.smallDisk(), syscall.MNT_DETACH) })
}

func (r *faultRig) fillDisk() {
	r.importSample() // that needs 1 GiB to spare, which is too much memory to fill
	r.must(syscall.Mount("", r.smallDisk(), "", syscall.MS_REMOUNT, "size=256m"))
	r.must(shell(`cd "$1"; fallocate -l $(($(df -B1 --output=avail . | tail -1) - 20000000)) filler`, r.smallDisk()))
	r.awaitAlarm(wantedAlarm{service.Disk, "", service.Warning, "is almost full"})
	r.takeFreeSpace()

	var clients []*spawned
	for range 30 { // enough to grow the lease file
		clients = append(clients, r.discover(r.newClient(r.lan0.dhcpLAN, "")))
	}
	for _, c := range clients {
		addr, _ := r.awaitLease(c)
		r.wantUnused(addr)
	}
	r.await("a change is refused", func(context.Context) error {
		note := r.note + " and more"
		out, err := r.node.lpmos("machine", "set", r.lan0.knownName(), "--note", note).CombinedOutput()
		if err == nil {
			r.note = note
			return errors.New("it was saved")
		}
		r.find(string(out), "full")
		return nil
	})
	r.wantRescueCommands()

	// The leases were on disk before they were acknowledged.
	r.plain().kill()
	r.takeFreeSpace()
	r.start()
	leases, err := r.api.Leases(r.Context(), false)
	r.must(err)
	for addr := range r.leased {
		if !slices.ContainsFunc(leases, func(l types.Lease) bool { return l.Address == addr }) {
			r.Errorf("the lease of %s is lost: %v", addr, leases)
		}
	}
	r.whileStopped(r.takeFreeSpace)
	r.wantRescueCommands()
}

func (r *faultRig) takeFreeSpace() {
	r.must(shell(`cd "$1"; cat /dev/zero 2>&1 >>filler | grep 'No space'`, r.smallDisk()))
}

func (r *faultRig) wantRescueCommands() {
	passphrase := r.w.write("passphrase", "quartz-lantern-meadow-cobalt")
	r.lpmos("backup", r.w.dir+"/backup.age", "--force", "--passphrase-file", passphrase)
	r.find(r.lpmos("login-link"), "#login=")
}

func (r *faultRig) freeSpace(advice string) {
	r.find(advice, "lpmos image list and lpmos image delete NAME")
	r.find(r.lpmos("image", "list"), "tiny")
	r.lpmos("image", "delete", "tiny")
	// The image is small, but its space is enough for changes.
	r.awaitAlarm(wantedAlarm{service.Disk, "", service.Warning, "is almost full"})
	r.setNote("after deleting the image")
	r.find(advice, "free up space on that filesystem")
	r.must(os.Remove(r.smallDisk() + "/filler"))
}

func (r *faultRig) damageLeaseFile() {
	r.whileStopped(func() { r.flipEach(r.node.dataDir()+"/leases.db", r.lan0.guestAddr) })
	r.onHold = true
}

// bootDuringTheHold cannot wait for the hold to end. TestTheHoldCountsOnlyRunningTime in netboot/lease does that.
func (r *faultRig) bootDuringTheHold(advice string) {
	r.dataFiles("leases.db.damaged-*")
	const mac, addr = "52:54:00:00:00:22", "10.0.0.22"
	newcomer := r.discover(r.newClient(r.lan0.dhcpLAN, mac))
	r.wantUnanswered(newcomer)
	r.restart()
	r.wantUnanswered(newcomer)

	command := r.find(advice, `lpmos (machine add .*)`)
	command = strings.NewReplacer("NAME", "newcomer", "MAC", mac, "ADDRESS/PREFIX", addr+"/24").Replace(command)
	r.lpmos(strings.Fields(command)...)
	if got, _ := r.awaitLease(newcomer); got != addr {
		r.Errorf("the new machine got %s, want %s", got, addr)
	}
}

// damageNewestSnapshot relies on the snapshot that a node takes when it stops.
func (r *faultRig) damageNewestSnapshot() {
	r.restart()
	r.setNote("after the older snapshot")
	r.whileStopped(func() {
		snapshots := r.dataFiles("raft/snapshots/*/state.bin")
		if len(snapshots) < 2 {
			r.Fatalf("the snapshots are %q, want two", snapshots)
		}
		r.flipMiddle(r.fileWithMost(snapshots, func(f os.FileInfo) int64 { return f.ModTime().UnixNano() }))
	})
}

func (r *faultRig) truncateLog() {
	r.whileStopped(func() { r.must(os.Truncate(r.node.dataDir()+"/raft/raft.db", 16384)) })
}

// damageLastChange kills the node first, so that no snapshot has that change.
func (r *faultRig) damageLastChange() {
	r.token = r.addToken("monitoring")
	r.lpmos("machine", "set", r.lan0.knownName(), "--note", "the-last-change")
	r.plain().kill()
	r.flipEach(r.node.dataDir()+"/raft/raft.db", "the-last-change")
}

func (r *faultRig) recoverLog(advice string) {
	damaged, err := os.ReadFile(r.node.dataDir() + "/raft/raft.db")
	r.must(err)
	said := r.lpmos(strings.Fields(r.find(advice, `sudo lpmos (recover .*?) to keep`))...)
	r.say("%s", said)
	r.find(said, `lost +\w+ changes after entry \d+`)
	kept, err := os.ReadFile(r.dataFiles("raft/damaged-*/raft.db")[0])
	r.must(err)
	if !bytes.Equal(kept, damaged) {
		r.Error("the damaged log was not kept as it was")
	}
	r.find(oneLine(said), "start the node as usual")
	r.start()
	r.wantTokenRefused() // a lost entry may have revoked it
}

// heldInstall is an approved install on a simulated machine.
type heldInstall struct {
	image    string
	hasWiped atomic.Bool
	ended    <-chan error
}

func (r *faultRig) installFromDamagedImage() {
	install := &heldInstall{image: r.importSample()}
	// In a small chunk, which is mostly zeros, a flipped bit may decompress to the same bytes.
	r.whileStopped(func() { r.flipMiddle(r.fileWithMost(r.dataFiles("images/chunks/*/*"), os.FileInfo.Size)) })
	install.ended = r.powerOn(sim.Options{Install: 1, Approve: (&load{site: r.site}).approve,
		BeforeWrite: func(string) { install.hasWiped.Store(true) }})
	r.install = install
}

func (r *faultRig) importAgain(advice string) {
	tasks, err := r.api.Tasks(r.Context(), client.TaskFilter{})
	r.must(err)
	if len(tasks) != 1 || r.install.hasWiped.Load() {
		r.Fatalf("want one install that has not touched its disk, got %+v", tasks)
	}
	command := r.find(advice, `lpmos (image import .*)`)
	r.lpmos(strings.Fields(strings.Replace(command, "FILE", r.install.image, 1))...)
	testkit.Until(r, "the machine is installed", func() bool { return len(r.install.ended) > 0 })
	r.must(<-r.install.ended)
}

// powerOn starts a simulated machine on lan0. It uses the network of the test's process, which has to be apart.
func (r *faultRig) powerOn(o sim.Options) <-chan error {
	own := testkit.Network{PID: fmt.Sprint(os.Getpid())}
	r.w.plug(own, r.lan0.Network, "eth0")
	r.w.sh(own, "ip address add 10.0.0.2/24 dev eth0")
	o.Device, o.Dir = "eth0", r.TempDir()
	o.Machines, o.Short, o.Quick = 1, 1<<20, true
	o.Disks = []sim.Disk{{Kind: "ssd", Bytes: 48 << 20}}
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		_, err := sim.Run(r.Context(), o)
		ended <- err
	}()
	r.Cleanup(func() { <-ended }) //nolint:errcheck // only its end matters, and staticcheck refuses _ = <-
	return ended
}
