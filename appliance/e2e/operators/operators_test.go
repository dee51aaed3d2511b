package operators

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/appliance/bootmedia"
	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// milestone is something that sequences have to reach, or else the laws would hold for lack of events.
type milestone string

const (
	installed               milestone = "an install was completed"
	erased                  milestone = "an erase was completed"
	eraseResumed            milestone = "an erase went on in a new boot"
	othersEmptied           milestone = "an install emptied the other disks"
	storageBuilt            milestone = "an install had a mirror or data disks"
	fastBooted              milestone = "an install ended with a fast boot"
	resetAfterHang          milestone = "a machine was restarted because its fast boot hung"
	approvedByTwo           milestone = "a disk was written that two people had approved"
	installedByPowerRequest milestone = "a power request started an approved install"
	profileErased           milestone = "a profile erased a disk"
	shutDown                milestone = "a machine was shut down"
	poweredOn               milestone = "a machine was powered on"
	cancelledInCycle        milestone = "somebody cancelled in the middle of a cycle"
	leaderLostInCycle       milestone = "the leader was lost in the middle of a cycle"
	restoredInCycle         milestone = "a backup was restored in the middle of a cycle"
	approvalExpired         milestone = "an approval expired"
	lateClickRefused        milestone = "a click was refused after others had acted"
	scriptRefused           milestone = "a script was refused"
	namedWhileOff           milestone = "a machine stayed off and was named"
	outOfServiceInCycle     milestone = "a machine was taken out of service in the middle of a cycle"
	putAsideInErase         milestone = "a machine came back to its erase protected or out of service"
	cameUpLate              milestone = "a system reported when its reset was due"
	reinstalled             milestone = "a reinstall replaced the old system"
	reinstallTyped          milestone = "a reinstall was approved on the command line"
	setKept                 milestone = "a reinstall kept a set of data disks"
	grownSetKept            milestone = "a reinstall kept a disk that was added to a set by hand"
	setErased               milestone = "a reinstall erased a set, as it was asked to"
	otherDataSpared         milestone = "a reinstall left other data alone"
	otherDataNamed          milestone = "a reinstall took a disk with other data that was named"
	otherDataEmptied        milestone = "a reinstall emptied a disk with other data, as it was asked to"
	siteApplied             milestone = "a site was applied"
	certificateTrue         milestone = "a certificate was true, and had no warning"
	certificateOutdated     milestone = "a certificate was no longer true, and had a warning"
	certificatesExported    milestone = "certificates were exported"
)

// leastPercent is the share of sequences that has to reach each milestone.
var leastPercent = map[milestone]int{
	installed: 30, approvedByTwo: 2, installedByPowerRequest: 1, profileErased: 2, shutDown: 50, poweredOn: 50, cancelledInCycle: 4,
	leaderLostInCycle: 4, restoredInCycle: 2, approvalExpired: 2, lateClickRefused: 20, scriptRefused: 10, namedWhileOff: 1,
	erased: 10, eraseResumed: 2, othersEmptied: 3, storageBuilt: 3, fastBooted: 10, resetAfterHang: 2,
	outOfServiceInCycle: 4, putAsideInErase: 2, cameUpLate: 2, reinstalled: 30, reinstallTyped: 30, setKept: 15, grownSetKept: 2, setErased: 2,
	otherDataSpared: 10, otherDataNamed: 2, otherDataEmptied: 2, siteApplied: 20, certificateTrue: 10, certificateOutdated: 10, certificatesExported: 3,
	shownAsFailedButApproved: 3, userDataSeenRunning: 3, userDataSeenFailed: 2,
	partitionAdded: 20, spareFormatted: 10, erasedByIdentity: 3, shownAsUnseen: 10,
}

// usual is a number of sequences that is enough to reach every milestone.
const usual = 300

// sequencesOf returns how many of its full number of sequences a test plays.
func sequencesOf(t *testing.T, full int) int {
	if testing.Short() {
		full /= 20
	}
	return setting(t, "LPMOS_SEQUENCES", full)
}

func TestRandomOperators(t *testing.T) { playSequences(t, sequencesOf(t, usual)) }

func playSequences(t *testing.T, sequences int) {
	playAll(t, sequences, usual, (*world).play, leastPercent)
}

// playAll demands the milestones if there are enough sequences. It returns how many sequences reached each.
func playAll(t *testing.T, sequences, enough int, story func(*world), leastPercent map[milestone]int) map[milestone]int {
	first := setting(t, "LPMOS_SEED", int(testkit.DefaultSeed()))
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is small, and nearly all of it garbage
	s := newSite(t)
	reached := map[milestone]int{}
	for seed := first; seed < first+sequences; seed++ {
		w := s.play(t, seed, story)
		if w.failure != "" && t.Failed() { // one story is enough to read
			t.Errorf("seed %d: %s", seed, w.failure)
		} else if w.failure != "" {
			t.Errorf("seed %d: %s\n%s\nTo repeat: LPMOS_SEED=%[1]d LPMOS_SEQUENCES=1 go test -run %[4]s ./appliance/e2e/operators",
				seed, w.failure, strings.Join(w.story, "\n"), strings.Replace(t.Name(), "Many", "", 1))
		}
		for m := range w.reached {
			reached[m]++
		}
	}
	for m, percent := range leastPercent {
		t.Logf("in %5d of %d sequences, %s", reached[m], sequences, m)
		if sequences >= enough && reached[m]*100 < percent*sequences {
			t.Errorf("only in %d of %d sequences %s; want %d %%", reached[m], sequences, m, percent)
		}
	}
	return reached
}

func setting(t *testing.T, name string, usual int) int {
	text := os.Getenv(name)
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// site is one API server for all sequences, since it takes longer to make than a sequence takes to play.
// It answers for the world that is being played.
type site struct {
	api.Cluster // for the event feed, which nobody reads
	server      *api.Server
	routes      *http.ServeMux
	secret      trust.Secret
	media       *bootmedia.Service
	world       *world
}

func newSite(t *testing.T) *site {
	cfg := apitest.NewNode().Config()
	s := &site{Cluster: cfg.Cluster, secret: trust.NewSecret()}
	cfg.Cluster, cfg.Contact, cfg.BMCs, cfg.Now = s, s, power.New(power.Config{Secret: s.secret}), s.now
	s.media = newMedia(s, "api")
	cfg.Doors = s.media
	cfg.NewID = func() string { return s.world.newID("t") }
	s.connectBMCs(&cfg)
	cfg.NewToken = func() string { return fmt.Sprintf("%032x", s.world.serials.Add(1)) }
	server, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s.server = server
	s.routes = routesOf(server)
	return s
}

// now lets the server start before any simulated clock does.
func (s *site) now() time.Time {
	if s.world == nil {
		return time.Time{}
	}
	return s.world.now()
}

func (s *site) Propose(ctx context.Context, body fleet.Body) (any, error) {
	return s.world.leader().Propose(ctx, body)
}

func (s *site) View(f func(*fleet.State)) { s.world.leader().View(f) }

func (s *site) LastContact(machineID string) time.Time { return s.world.contact.LastContact(machineID) }

func (s *site) play(t *testing.T, seed int, story func(*world)) *world {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		w := &world{tempDir: t.TempDir, ctx: ctx, handler: s.server, routes: s.routes, problems: s.server.Problems, secret: s.secret, media: s.media, contact: apitest.NewNode().Contact,
			dice: newDice(uint64(seed)), hostOf: map[string]*host{}, orders: map[string]order{}, reached: map[milestone]bool{}}
		s.world = w
		w.mu.Lock()
		w.disksFail = func(h *host) bool { return h.chance(10) }
		w.userDataOf = randomUserData
		story(w)
		stop()
		w.mu.Unlock()
		w.controllers.Wait()
	})
	return s.world
}
