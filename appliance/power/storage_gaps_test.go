package power

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// hangs is the status of a resource that never answers.
const hangs = -1

// gappyBMC carries requests to the rig's BMC, except those for one resource.
type gappyBMC struct {
	rig *jobRig

	mu     sync.Mutex
	read   []string
	broken string
	status int
}

func (g *gappyBMC) RoundTrip(request *http.Request) (*http.Response, error) {
	at := path.Clean(request.URL.Path)
	g.mu.Lock()
	isBroken, status := at == g.broken, g.status
	if request.Method == http.MethodGet && !slices.Contains(g.read, at) {
		g.read = append(g.read, at)
	}
	g.mu.Unlock()

	recorder := httptest.NewRecorder()
	switch {
	case isBroken && status == hangs:
		<-request.Context().Done()
		return nil, request.Context().Err()
	case isBroken:
		recorder.WriteHeader(status)
	default:
		served := request.Clone(request.Context())
		if served.Body == nil {
			served.Body = http.NoBody
		}
		g.rig.bmc.ServeHTTP(recorder, served)
	}
	return recorder.Result(), nil
}

// readBy returns the resources that f reads. Nothing else may use the BMC meanwhile.
func (g *gappyBMC) readBy(f func()) []string {
	g.mu.Lock()
	g.read = nil
	g.mu.Unlock()
	f()
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(slices.Values(g.read))
}

func (g *gappyBMC) breakResource(at string, status int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.broken, g.status = at, status
}

// inGapRig has two free drives, and a mirror in bays 2 and 3.
func inGapRig(t *testing.T, controller string, test func(*raidRun, *gappyBMC)) {
	r := &raidRun{Controller: controller}
	g := &gappyBMC{}
	config := func(rig *jobRig) bmcsim.Config {
		g.rig, rig.carrier = rig, g
		return r.config(rig)
	}
	inJobRig(t, config, func(*jobRig) { test(r, g) })
}

func (r *jobRig) readStorage() error { return r.newNode().ReadStorage(r.ctx, r.machine()) }

// neededFor returns the resources on which the safety of a change depends.
func (g *gappyBMC) neededFor(change hwraid.Change) (needed []string) {
	r := g.rig
	r.check(r.newNode().WithSession(r.ctx, r.machine(), func(d bmc.Driver, _ fleet.PowerReading) (err error) {
		editor := d.(bmc.VolumeEditor)
		needed = g.readBy(func() {
			if _, err = editor.Storage(r.ctx); err == nil {
				_, err = editor.PrepareVolumeChange(r.ctx, change)
			}
		})
		return err
	}))
	return needed
}

func TestOneBrokenResourceEndsNoFaultAndRaisesNone(t *testing.T) {
	t.Parallel()
	first := *jobSeed
	if first == 0 {
		first = uint64(time.Now().UnixMicro())
	}
	for seed := first; seed < first+uint64(*jobRuns); seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { breakOneResource(t, rand.New(rand.NewPCG(seed, 0))) }) {
			t.Fatalf("repeat it with -job.seed %d -job.runs 1", seed)
		}
	}
}

func breakOneResource(t *testing.T, random *rand.Rand) {
	inGapRig(t, raidControllers[random.IntN(len(raidControllers))], func(r *raidRun, g *gappyBMC) {
		wantFaults := 2 * random.IntN(2)
		if wantFaults > 0 {
			r.bmc.SetDrive(3, bmcsim.Drive{Serial: "DRIVE3", Bytes: 1 << 40, Failed: true})
		}
		r.check(r.readStorage())
		var approval fleet.ApproveRAID
		all := g.readBy(func() {
			approval = r.review(types.RAIDSpec{Action: hwraid.Create, Level: "1", Drives: strings.Join(approvedDrives, ",")})
		})
		needed := g.neededFor(approval.Plans[0].Change)
		broken := all[random.IntN(len(all))]
		status := []int{http.StatusForbidden, http.StatusNotFound, http.StatusInternalServerError, hangs}[random.IntN(4)]
		r.log("%s answers %d", broken, status)
		g.breakResource(broken, status)

		isOptional := path.Base(broken) == "Capabilities" && status == http.StatusNotFound // as in HPE's emulator
		if slices.Contains(needed, broken) && !isOptional {
			r.must(approval)
		}
		for range 4 {
			time.Sleep(20 * time.Minute)
			r.log("a reading ends with %v", r.readStorage())
			if got := r.machine().Faults(); len(got) != wantFaults {
				t.Fatalf("got the faults %+v, want %d", got, wantFaults)
			}
		}
		if requests := r.bmc.Storage().Requests; len(requests) > 0 {
			t.Errorf("got the requests %+v, want none", requests)
		}
	})
}

func TestDrivesThatCannotBeReadForADayNeedAttention(t *testing.T) {
	t.Parallel()
	inGapRig(t, bmcsim.HPE, func(r *raidRun, g *gappyBMC) {
		wantProblem := func(when string, want bool) {
			t.Helper()
			if got := (view.Presenter{Now: time.Now()}).UnreadDrivesProblem(r.machine()); (got != "") != want {
				t.Errorf("%s: got the problem %q, want one: %t", when, got, want)
			}
		}
		r.check(r.readStorage())
		g.breakResource("/redfish/v1/Chassis/DE00B000/Drives/0", http.StatusInternalServerError)
		r.bmc.SetDrive(3, bmcsim.Drive{Serial: "DRIVE3", Bytes: 1 << 40, Failed: true})
		time.Sleep(23 * time.Hour)
		if got := r.machine().Faults(); len(got) != 2 || got[0].RAID.Serial != "DRIVE3" {
			t.Errorf("got the faults %+v, want those that the incomplete readings show", got)
		}
		wantProblem("before a day has passed", false)
		time.Sleep(3 * time.Hour)
		wantProblem("after a day", true)
		g.breakResource("", 0)
		time.Sleep(time.Hour)
		wantProblem("after a complete reading", false)
	})
}
