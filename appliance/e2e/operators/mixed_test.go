package operators

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// mix is a sequence in which every feature meets every other, on three servers, a spare and a machine of a pool.
type mix struct {
	*world
	rolloutWatch

	isTrial bool            // requests go to a copy of the state
	tried   map[string]bool // the situations whose offered actions have been tried
}

const (
	usualMixes = usual / 5
	manyMixes  = 1000 // enough for the rare milestones
)

func TestRandomMixes(t *testing.T) { playMixes(t, sequencesOf(t, usualMixes)) }

func playMixes(t *testing.T, sequences int) {
	least := map[milestone]int{
		volumeCreated: 2, raidApproved: 5, raidAwaitsSecond: 1, biosChanged: 20, jobCancelled: 5, failedJobListed: 5,
		foreignJobQueued: 2, offeredBesideJob: 20, waitListed: 30,
		driveFailed: 10, driveAlertRaised: 10, lostControllerRead: 1, storageRepaired: 5, warningResolved: 2,
		hostsImported: 20, bmcAddressImported: 10, addressesAssigned: 10, labelsEdited: 10, machinePruned: 5,
		timerImported: 20, timerLeftOut: 5, timerDroppedTag: 5,
		installerOrdered: 10, profileErased: 2, namesOrdered: 2,
		rolloutBegun: 20, rolloutShutdown: 10, rolloutStopped: 5, rolloutCorrected: 1, serverHung: 1,
	}
	for _, route := range routesWithMoves {
		least[routeMilestone(route)] = 1
	}
	reached := playAll(t, sequences, usualMixes, (*world).mixEverything, least)

	rare := []milestone{volumeDeleted, foreignJobMetOwn, failedControllerRead, machineReplaced,
		stagedJobRun, raidRequestLost, raidAnswerLost, foreignJobApplied, driveAlertEnded,
		leaderLostInCycle, restoredInCycle, handedOn, timeEnded, timerMetHostname}
	for _, route := range routesWithRareMoves {
		rare = append(rare, routeMilestone(route))
	}
	for _, m := range rare {
		t.Logf("in %5d of %d sequences, %s", reached[m], sequences, m)
		if sequences >= manyMixes && reached[m] == 0 {
			t.Errorf("in none of %d sequences %s; want at least one", sequences, m)
		}
	}
}

// themes has the moves that only the mixed sequences play. A move is listed more than once to make it more frequent.
func (m *mix) themes() [][]func() {
	return [][]func(){
		{m.tendRollout, m.tendRollout, m.tendRollout, m.tendRollout, m.tendRollout, m.steerRollout, m.hangServer, m.replaceServer},
		{m.changeRAID, m.changeRAID, m.changeRAID, m.changeBIOS, m.changeBIOS, m.cancelJob, m.queueForeignJob, m.queueForeignJob,
			m.approveRAID, m.endJobFaults},
		{m.failDrive, m.failDrive, m.breakController, m.repairStorage, m.readDrives, m.readDrives, m.importHosts, m.importFromNetBox,
			m.resolveWarning},
		{m.importHosts, m.importFromNetBox, m.assignAddresses, m.editLabels, m.prune, m.prune, m.replaceServer, m.changeBIOS, m.changeBIOS},
		{m.runInstaller, m.runInstaller, m.installWithNames, m.erase, m.rejectBatch, m.retryEnded, m.resolveWarning},
		{m.allocate, m.allocate, m.handBack, m.use, m.extend, m.tendPool, m.rescue, m.reassignAny, m.importFromNetBox},
	}
}

// mixMoves adds some themes to the moves of TestRandomOperators. With all of them at once, few jobs would get far.
func (m *mix) mixMoves() []func(*world) {
	const themeMoves = 150 // about three times as many as the others
	moves := m.chooseMoves()
	themes := m.themes()
	chosen := m.random.Perm(len(themes))[:pick(m.world, []int{1, 2, 2, 3, len(themes)})]
	for _, i := range chosen {
		for _, move := range slices.Repeat(themes[i], themeMoves/len(chosen)/len(themes[i])) {
			moves = append(moves, func(*world) { move() })
		}
	}
	return moves
}

func (w *world) mixEverything() {
	m := &mix{world: w, tried: map[string]bool{}}
	m.setUpRack()
	m.installServers()
	w.setPolicy()
	w.withScripts = false
	w.disksFail = func(h *host) bool { return h.chance(5) }
	w.userDataOf = m.userDataByText
	w.afterRestore = m.noteRestore
	if w.failure != "" {
		return
	}
	w.rushWith(m.mixMoves(), 24, m.judge)
	m.endJobFaults()
	if w.anyInCycle() {
		w.windDown()
		m.judge()
	}
}

func (m *mix) setUpRack() {
	m.hasSteward = true
	m.probeHosts()
	m.watchRollouts()
	m.handler = m.observe(m.handler)
	for n := range 5 {
		h := m.newHost(n + 1)
		isForPool := n == 4
		if !isForPool && m.chance(60) {
			h.addRedfish(bmcsim.Volume{Level: "1", Bays: []int{0, 1}})
		} else {
			h.addRedfish()
		}
		m.say("%s", h.redfish)
		m.hosts = append(m.hosts, h)
	}
	m.setUp()
	m.after(time.Second/3, m.expirePowerRequests) // between the leader's ticks
	if m.chance(60) {
		const script = "#!ipxe\nset report {{up}}\nexit\n"
		m.must(anna, "POST /profiles", types.ProfileRequest{Name: installer, Kind: fleet.ProfileScript, Script: script, Replace: true})
	}
	for _, p := range append([]person{anna}, holders...) {
		m.mustPropose(fleet.PutUser{ID: "u-" + p.name, Name: p.name, Role: p.role})
	}
}

// installServers also opens the pool.
func (m *mix) installServers() {
	m.must(anna, "PUT /policy", types.PolicyRequest{ApprovalCap: 100, ApprovalWindowMinutes: 1, SecondApprover: "never"})
	m.twoPeople = false
	m.disksFail = func(*host) bool { return false }
	m.userDataOf = quickUserData
	for _, h := range m.hosts {
		h.boot++
		h.startAgent()
	}
	m.look(anna)
	m.hosts[4].tenancy = &tenancy{}
	m.listPool(m.poolHosts())
	m.tendPool()

	servers := m.hosts[:3]
	request := types.BatchRequest{Settings: fleet.Settings{Image: image, Disk: "smallest"}, Restart: true}
	for _, h := range servers {
		request.Machines = append(request.Machines, h.mac)
	}
	m.sendBatch(anna, request)
	for range 10 {
		if slices.ContainsFunc(servers, func(h *host) bool { return h.stage != inSystem }) {
			m.wait(time.Minute)
		}
	}
	m.wait(steadyTime)
}

// oftenSoonAfter may play one of the moves while the last one is still under way, which chance alone would rarely do.
func (m *mix) oftenSoonAfter(moves ...func()) {
	if m.chance(60) {
		m.wait(m.between(time.Second, 30*time.Second))
		pick(m.world, moves)()
	}
}

// waitUntil is a person who watches for something to happen, but not for long.
func (m *mix) waitUntil(happened func(*fleet.State) bool) {
	for range 30 {
		isDone := false
		m.leader().View(func(s *fleet.State) { isDone = happened(s) })
		if isDone {
			return
		}
		m.wait(m.between(5*time.Second, 15*time.Second))
	}
}

// expirePowerRequests does what look does, since people here may not look at the list for many minutes. Otherwise, the
// next start would be blamed on a request that has long ended. It repeats itself until the sequence ends.
func (m *mix) expirePowerRequests() {
	m.after(sampleTime, m.expirePowerRequests)
	m.leader().View(func(s *fleet.State) {
		for _, h := range m.hosts {
			if machine := s.MachineByMAC(h.mac); machine != nil && machine.Power.Request == nil {
				h.request = nil
			}
		}
	})
}

// observe sees every request to the API.
func (m *mix) observe(api http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if m.isTrial || r.Method == http.MethodGet {
			api.ServeHTTP(out, r)
			return
		}
		var before []*fleet.Machine
		m.leader().View(func(s *fleet.State) { before = slices.Clone(s.Machines()) })
		recorder := &statusRecorder{ResponseWriter: out}
		if needsBMC(r) {
			m.mu.Unlock()
			api.ServeHTTP(recorder, r)
			m.mu.Lock()
		} else {
			api.ServeHTTP(recorder, r)
			m.judgeRemovals(before)
		}
		if recorder.status < http.StatusBadRequest {
			_, pattern := m.routes.Handler(r)
			m.count(routeMilestone(strings.Replace(pattern, "/api/v1", "", 1)))
		}
	})
}

type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (r *statusRecorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

// noteRestore drops what the invariants expect LPMOS to remember.
func (m *mix) noteRestore() {
	clear(m.rollouts)
	for _, h := range m.hosts {
		h.redfish.isReleased = true
		h.redfish.alert = nil
		h.redfish.failedJob = nil
	}
	m.sortOutPool()
}

func (m *mix) judge() {
	if m.chance(20) { // these are costly, and TestRandomOperators checks them after every move
		m.judgeViews()
	}
	machines := m.listMachines(anna)
	m.judgeWaiting()
	for _, v := range machines {
		r := m.hostWith(v.IDs.MACs[0]).redfish
		r.judgeAlert(v)
		r.judgeFailedJob(v)
	}
	m.judgeOffers(machines)
}
