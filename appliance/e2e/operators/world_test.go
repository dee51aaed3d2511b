package operators

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/bootmedia"
	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	image     = "debian-12"
	installer = "installer" // a profile that erases
	// installerImage is what reviews show as the image of its task.
	installerImage = "profile " + installer
	clock          = "15:04:05.0"
)

// world is one sequence: a cluster, a few machines, and the people who use them.
type world struct {
	tempDir     func() string
	ctx         context.Context
	handler     http.Handler
	routes      *http.ServeMux // only finds the pattern of a request
	problems    func() ([]types.ProblemGroup, map[string]bool)
	secret      trust.Secret
	media       *bootmedia.Service
	contact     *apitest.Contact
	current     atomic.Pointer[node]
	controller  atomic.Pointer[power.Controller]
	serials     atomic.Int64
	clockOff    atomic.Int64 // how far the node's clock is ahead
	controllers sync.WaitGroup

	// mu guards the rest, and the hosts. The operators hold it except while they wait.
	mu sync.Mutex
	dice
	hosts  []*host
	hostOf map[string]*host // by machine id
	term   uint64
	backup *backup
	clicks []func() // of people who are still reading

	allDisks []*disk          // also those that are in no machine
	orders   map[string]order // by task id

	sticks       []*stick
	lastActivity time.Time // of any machine
	restoredAt   time.Time
	longestHours int // of an allocation

	list    types.MachineList
	listKey listKey

	inRush   bool
	refusals int

	approvalLife time.Duration
	twoPeople    bool
	withScripts  bool
	hasSteward   bool
	userDataOf   func(*host) userData
	disksFail    func(*host) bool
	beforeWrite  func(*host, *fleet.Task) // may be nil

	beforeRequestedBoot func(*host) // may be nil
	beforeShutdown      func(*host) // may be nil
	afterRestore        func()      // may be nil

	rolloutTasks map[string]bool // whose consents last for rolloutLife

	newRelay func(*node) *relay.Router // may be nil
	// The machines for which the webhook and the service of a roll say no.
	undrained, unready string
	uncopied           string // "image" while the site lacks it

	probed netip.Prefix // the network of a rollout's machines, if a node probes it

	story   []string
	failure string
	reached map[milestone]bool
}

func (w *world) say(format string, args ...any) {
	if w.failure == "" {
		w.story = append(w.story, time.Now().Format(clock)+"  "+fmt.Sprintf(format, args...))
	}
}

// fail ends the story with the first failure.
func (w *world) fail(format string, args ...any) {
	if w.failure == "" {
		w.say(format, args...)
		w.failure = fmt.Sprintf(format, args...)
	}
}

// now is the node's time.
func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.clockOff.Load())) }

func (w *world) count(m milestone) { w.reached[m] = true }

func (w *world) newID(kind string) string { return fmt.Sprintf("%s-%04d", kind, w.serials.Add(1)) }

// dice are a source of chance. Each machine has its own, since the controller turns to them in any order.
type dice struct{ random *rand.Rand }

func newDice(seed uint64) dice { return dice{rand.New(rand.NewPCG(seed, 0))} }

func (d dice) chance(percent int) bool { return d.random.IntN(100) < percent }

// between is exact to the nanosecond, so that no two things happen at once and a seed repeats.
func (d dice) between(least, most time.Duration) time.Duration {
	return least + time.Duration(d.random.Int64N(int64(most-least)))
}

func pick[T any](w *world, from []T) T { return from[w.random.IntN(len(from))] }

func (w *world) after(d time.Duration, f func()) {
	time.AfterFunc(d, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.ctx.Err() == nil {
			f()
		}
	})
}

// wait lets the machines and the controller work.
func (w *world) wait(d time.Duration) {
	w.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
	w.mu.Lock()
}

var firstDigest = strings.Repeat("ab", 32)

func imageWith(digest string) fleet.PutImage {
	facts := &wire.ImageFacts{Table: "gpt", Partitions: partitions(), UEFI: true, OS: "Debian 12", Config: wire.ConfigCloudInit,
		MirrorReady: true, Mounts: []wire.ImageMount{{Partition: 1, Path: "/"}}, Tools: []wire.Tool{wire.ToolExt4, wire.ToolMdadm, wire.ToolLVM}, Entry: &wire.BootEntry{}}
	return fleet.PutImage{Image: fleet.Image{Name: image, OSType: "debian", OSVersion: "12", Digest: digest, SizeBytes: 2e9, Sector: 512, Facts: facts}}
}

func (w *world) setUp() {
	if w.hosts == nil {
		for n := range 2 + w.random.IntN(3) {
			w.hosts = append(w.hosts, w.newHost(n+1))
		}
	}
	w.elect(fleet.NewState(), fleet.RaiseLevel{Level: fleet.Level}, fleet.PutCluster{Cluster: fleet.Cluster{ID: "c-1"}},
		imageWith(firstDigest))
	w.setPolicy()
	w.must(anna, "PUT /bmc-networks", types.BMCNetworkChange{Network: "192.0.2.0/24", User: new("admin"), Password: new("secret")})
	w.must(anna, "POST /profiles", types.ProfileRequest{Name: installer, Kind: fleet.ProfileScript, Script: "#!ipxe\nexit\n"})
	for _, name := range presets {
		w.must(anna, "PUT /presets/"+name, w.newPreset(name))
	}
	for _, h := range w.hosts {
		w.declare(h)
		h.setUp()
	}
	w.after(w.between(0, 15*time.Second), w.expire)
	w.wait(w.between(time.Second, 20*time.Second))
}

// setUp gives the machine a past: it may have reported, and it is off or runs something.
func (h *host) setUp() {
	if h.chance(70) {
		h.startAgent()
		if h.chance(25) {
			return
		}
		h.mustPropose(fleet.LeaveAgent{SessionHash: h.agent.session})
	}
	h.stop()
	if h.bootable() && h.chance(80) {
		h.enter(inSystem)
	}
}

func (w *world) play() {
	w.setUp()
	if w.chance(50) {
		w.routine()
		w.rush()
	} else {
		w.rush()
		w.routine()
	}
}

// rush has people act without waiting for each other or for the machines, while BMCs and leaders fail.
func (w *world) rush() {
	w.rushWith(w.chooseMoves(), 44, w.judgeViews)
	w.windDown()
}

// rushWith calls judge after each move, at a moment when nothing else is running.
func (w *world) rushWith(moves []func(*world), steps int, judge func()) {
	w.inRush = true
	defer func() { w.inRush = false }()
	for range steps {
		if len(w.clicks) > 0 && w.chance(50) {
			i := w.random.IntN(len(w.clicks))
			click := w.clicks[i]
			w.clicks = slices.Delete(w.clicks, i, i+1)
			click()
		} else {
			pick(w, moves)(w)
		}
		w.wait(w.pause())
		judge()
		if w.failure != "" {
			return
		}
	}
}

func (w *world) windDown() {
	if w.failure != "" {
		return
	}
	w.settle()
	w.mendBMCs()
	if slices.ContainsFunc(w.hosts, func(h *host) bool { return h.owed != nil && h.owed.restored }) {
		w.settle()
	}
}

func (w *world) pause() time.Duration {
	switch n := w.random.IntN(100); {
	case n < 40:
		return w.between(0, 3*time.Second)
	case n < 85:
		return w.between(3*time.Second, 40*time.Second)
	case n < 98:
		return w.between(40*time.Second, 3*time.Minute)
	}
	return w.between(w.approvalLife, w.approvalLife+time.Minute)
}

// settle leaves everything alone. A machine that is off is judged when all waits are over, and again
// when everything has expired, which must not take it off the list.
func (w *world) settle() {
	w.say("everybody leaves")
	w.leader().afterStep.Store(nil)
	w.wait(10 * time.Minute)
	for _, d := range []time.Duration{20 * time.Minute, requestLife} {
		if w.anyInCycle() && w.failure == "" {
			w.wait(d)
			w.judgeOff()
		}
	}
}
