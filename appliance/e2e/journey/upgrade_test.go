//go:build system

package journey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// previousRelease returns the commit of the only release whose nodes run in one cluster with this build's.
func previousRelease(t *testing.T) string {
	t.Helper()
	list, err := os.ReadFile(filepath.Join(repository(t), "appliance/e2e/released/testdata/releases.txt"))
	if err != nil {
		t.Fatal(err)
	}
	lines := slices.Collect(strings.Lines(string(list)))
	return strings.Fields(lines[len(lines)-1])[0]
}

// A cluster of the previous release is upgraded node by node, under writes, installs,
// pool allocations and a rollout. On the way one node is killed and one goes back. LPMOS_UPGRADES
// is the number of rounds; LPMOS_SEED repeats the choices of a round.
//
//tier:no-qemu
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	old := releasedBuild(t, previousRelease(t))
	var rounds sync.WaitGroup
	slots := make(chan struct{}, 5) // a round mostly waits
	for n := range setting(t, "LPMOS_UPGRADES", 1) {
		slots <- struct{}{}
		rounds.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint(n+1), func(t *testing.T) { isolated(t, func() { upgradeOnce(t, old) }) })
		})
	}
	rounds.Wait()
}

func setting(t testing.TB, name string, usual uint64) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fmt.Sprint(usual)), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// releasedBuild builds a release with today's boot files, once.
func releasedBuild(t *testing.T, release string) string {
	t.Helper()
	binary := filepath.Join(repository(t), "build/lpmos-"+release)
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	thisBuild(t) // for its boot files
	testkit.Need(t, "flock")
	err := shell(`exec 9>"$4.lock"; flock 9 # tests in other processes may want it too
		[ ! -e "$4" ] || exit 0
		cd "$1"; git -C "$2" archive "$3" | tar x
		cp "$2"/images/bootimage/assets/* images/bootimage/assets
		# Since 0.4.0, GRUB is embedded in compressed form, and the version is a variable of package cli.
		grep -q 'grubx64.efi.zst' images/bootimage/bootimage.go || zstd -q -d --rm images/bootimage/assets/grub*.zst
		version="-X main.version=$3 -X github.com/lpmos/lpmos/cmd/lpmos/cli.Version=$3"
		CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags "-s -w $version" -o "$4.new" ./cmd/lpmos
		mv "$4.new" "$4"`, t.TempDir(), repository(t), release, binary)
	if err != nil {
		t.Fatalf("build %s (a shallow clone needs git fetch --unshallow): %v", release, err)
	}
	return binary
}

func upgradeOnce(t *testing.T, old string) {
	seed := setting(t, "LPMOS_SEED", rand.Uint64())
	t.Logf("LPMOS_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 1))
	l := newSite(t, old).startLoad()
	withBMC, reinstalled, erased := l.newRestarted(0), l.newRestarted(1), l.newRestarted(2)
	reinstalled.install(l.hosts[0])
	reinstalled.awaitTasks()
	order := random.Perm(3)
	back, current := order[random.IntN(2)], thisBuild(t)
	// The node that went back comes last: the others must not count on what it once supported.
	steps := []struct {
		host   int
		binary string
	}{{order[0], current}, {order[1], current}, {back, old}, {order[2], current}, {back, current}}
	last := len(steps) - 1
	killAfter := random.IntN(last)
	pool := l.newBusyPool()
	rollout := l.newSlowRollout(len(steps))
	var finishInstall func()
	var unfinished []func()
	for i, step := range steps {
		h := l.hosts[step.host]
		erased.install(h)
		erased.awaitTasks()
		unfinished = []func(){reinstalled.approveInAdvance(h, reinstalled.install), erased.approveInAdvance(h, erased.erase)}
		unfinished = append(unfinished, pool.begin(h), rollout.begin())
		l.say("%s changes to %s", h.name, filepath.Base(step.binary))
		l.interrupt(h, syscall.SIGTERM, 1)
		if i == last {
			finishInstall = l.holdInstalls(1) // approved by the old rules, finished by the new ones
		}
		withBMC.install(l.hosts[(step.host+1)%3])
		h.use(step.binary)
		h.start()
		l.whole()
		l.flows()
		withBMC.awaitTasks()
		if i < last { // the last ones wait for the new rules
			for _, finish := range unfinished {
				finish()
			}
		}
		h.lead() // so that each build forwards writes to the other
		l.flows()
		if i == killAfter {
			victim := l.hosts[random.IntN(3)]
			l.say("%s is killed", victim.name)
			l.interrupt(victim, syscall.SIGKILL, 1)
			victim.start()
			l.whole()
		}
		switch i {
		case 0:
			h.tryNewFeatures(l.hosts[order[1]], l.hosts[order[2]])
		case last - 1:
			h.tryNewFeatures(l.hosts[back])
			l.verify() // while the builds still differ
		}
	}
	l.await("the cluster uses the new rules", func(ctx context.Context) error {
		var audit strings.Builder
		err := l.hosts[back].ExportAudit(ctx, &audit)
		if err == nil && !strings.Contains(audit.String(), fmt.Sprint(" to level ", fleet.Level)) {
			return errors.New("the audit does not say so")
		}
		return err
	})
	finishInstall()
	for _, finish := range unfinished {
		finish()
	}
	rollout.verify()
	l.hosts[back].tryNewFeatures()
	l.verify()
}

// newFeatures are commands that need the unreleased log level. It is empty until that level has a feature.
var newFeatures = []string{}

// tryNewFeatures uses what the previous release lacks. It must be refused with the names of the nodes that are behind,
// and work once there are none.
func (h *host) tryNewFeatures(behind ...*host) {
	h.s.Helper()
	for _, command := range newFeatures {
		out, err := h.try(command)
		isUnnamed := func(old *host) bool { return !strings.Contains(out, old.name) }
		if (len(behind) == 0 && err != nil) || slices.ContainsFunc(behind, isUnnamed) {
			// Reported at the end, so that the rest of the round still runs.
			h.s.Cleanup(func() { h.s.Errorf("with %d old nodes, %s gave %q (%v)", len(behind), command, out, err) })
		}
	}
}
