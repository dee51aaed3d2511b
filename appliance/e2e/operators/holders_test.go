package operators

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	handedOn       milestone = "a disk that a holder had used went to the next"
	timeEnded      milestone = "a machine was erased because its time had ended"
	strangerBarred milestone = "somebody was refused a machine of another's"
	poolExhausted  milestone = "the pool had too few machines"
	returnStuck    milestone = "a return needed a person"
	diskMoved      milestone = "a disk with a holder's data was put into a machine that nobody held"

	lateAnswerRefused      milestone = "a late answer was refused because the machine had changed hands"
	lateAnswerAccepted     milestone = "a late answer was carried out"
	expirySuspended        milestone = "a restored allocation was left alone past its end"
	reassignedAfterRestore milestone = "a machine was reassigned after a restore"
	rescuedWhileFree       milestone = "the rescue system ran on a machine that nobody held"
	missingDiskCertified   milestone = "a certificate named a missing disk"
	lossAccepted           milestone = "an admin accepted the loss of a disk"
	cameBackBlank          milestone = "a machine with a holder's data came back as new, and looked blank"
	secretShown            milestone = "user data was shown during its allocation"
	secretWithheld         milestone = "user data was asked for after its allocation"
	extendedPastLimit      milestone = "an allocation was extended that already outlasted the pool's limit"
)

var holders = []person{{name: "hana", role: people.Holder}, {name: "hugo", role: people.Holder}, olga}

func TestRandomHolders(t *testing.T) { playHolders(t, sequencesOf(t, usual/3)) }

func playHolders(t *testing.T, sequences int) {
	playAll(t, sequences, usual/3, (*world).shareAPool, map[milestone]int{
		handedOn: 30, timeEnded: 10, strangerBarred: 10, poolExhausted: 50, returnStuck: 20, diskMoved: 5,
		lateAnswerRefused: 5, lateAnswerAccepted: 20, expirySuspended: 2, reassignedAfterRestore: 5, rescuedWhileFree: 5,
		missingDiskCertified: 2, lossAccepted: 10, cameBackBlank: 3, secretShown: 5, secretWithheld: 10, extendedPastLimit: 2})
}

func (w *world) shareAPool() {
	w.hasSteward = true
	w.setUp()
	for _, p := range append([]person{anna}, holders...) {
		w.mustPropose(fleet.PutUser{ID: "u-" + p.name, Name: p.name, Role: p.role})
	}
	for _, h := range w.hosts {
		h.tenancy = &tenancy{}
		h.boot++
		h.startAgent()
	}
	w.listPool(w.hosts)
	w.tendPool()
	w.wait(3 * time.Minute)
	moves := slices.Repeat([]func(){w.allocate, w.allocate, w.handBack, w.use, w.tendPool}, 3)
	// Each sequence leaves some of these groups out, so that the moves of the others meet more often.
	for _, group := range [][]func(){
		{w.extend, w.extend, w.limitPool},
		{w.moveDisk, w.moveDisk, w.moveDisk, w.acceptLosses},
		{w.dropDisk, w.dropDisk, w.dropDisk, w.acceptLosses},
		{w.backUp, w.backUp, w.restorePool, w.restorePool},
		{w.loseLeader, w.breakBMC, w.mendBMCs, w.mendBMCs, w.pressButton},
		{w.answerLate, w.answerLate, w.answerLate},
		{w.rescue, w.rescue, w.makeStick, w.bootStick},
		{w.relist, w.bypassErase, w.bypassErase},
		{w.lookForSecrets, w.lookForSecrets, w.reassignAny},
	} {
		if w.chance(50) {
			moves = append(moves, group...)
		}
	}
	for range 50 {
		pick(w, moves)()
		w.wait(w.between(0, 90*time.Second))
		if w.failure != "" {
			return
		}
	}
}

func (w *world) listPool(hosts []*host) bool {
	change := types.PoolChange{Machines: []string{}, LongestHours: w.longestHours}
	for _, h := range hosts {
		change.Machines = append(change.Machines, h.mac)
	}
	return w.send(anna, "PUT /pools/lab", change, nil)
}

// relist takes a machine out of the pool, and puts it back as a new one.
func (w *world) relist() {
	if w.listPool(w.hosts[1:]) {
		w.hosts[0].tenancy.approved = nil
		w.listPool(w.hosts)
	}
}

// tendPool is two admins who approve what waits, and start failed returns again.
func (w *world) tendPool() {
	for _, m := range w.look(anna) {
		if m.Pool == nil || m.Pool.Problem == "" || m.Pool.Unapproved {
			continue
		}
		if m.Pool.State == types.MemberReturning {
			w.count(returnStuck)
			if m.OutOfService == "" && !w.needingAPerson()[w.hostOf[m.ID]] {
				w.fail("the return of %s is stuck (%s), and it is not listed as needing a person", m.Name, m.Pool.Problem)
			}
		}
		w.send(anna, "POST /machines/"+m.ID+"/return", types.MachineReturn{}, nil)
	}
	w.approvePool(func(types.ReviewRow) bool { return true })
}

func (w *world) approvePool(wanted func(types.ReviewRow) bool) {
	for _, admin := range []person{anna, bert} {
		var review types.Review
		w.read(admin, "GET /pools/lab/review", nil, &review)
		rows := slices.DeleteFunc(review.Machines, func(row types.ReviewRow) bool { return row.Problem != "" || !wanted(row) })
		if len(rows) == 0 || !w.send(admin, "POST /pools/lab/approve", types.ApprovalOf(rows), nil) {
			continue
		}
		for _, row := range rows {
			t := w.hostOf[row.MachineID].tenancy
			t.approve(row)
			if row.HasData {
				t.holder = "" // the admin was shown that it is erased now
			}
		}
	}
}

func (w *world) allocate() {
	p := pick(w, holders)
	request := types.AllocationRequest{Count: pick(w, []int{1, 1, 2}), Purpose: pick(w, []string{"tests", "builds"})}
	request.Key = request.Purpose // so that some requests are repeats
	request.Seconds = pick(w, []int{0, 300, 900})
	if w.chance(80) {
		request.Install = &types.AllocationInstall{Settings: fleet.Settings{Image: image, Names: p.name + "-{1..9}"}}
		request.Install.Settings.UserData = "#cloud-config\npassword: " + secretOf(p.name) + "\n"
	}
	var got types.Allocated
	if !w.send(p, "POST /pools/lab/allocate", request, &got) {
		w.count(poolExhausted)
		return
	}
	if len(got.Machines) != request.Count {
		w.fail("%s asked for %d machines and got %d", p.name, request.Count, len(got.Machines))
	}
	for _, m := range got.Machines {
		h := w.hostWith(m.IDs.MACs[0])
		if h.tenancy.holder != p.name || m.Pool.Held().Since.Equal(time.Now()) {
			h.judgeHandOut(p, m.Pool.Held())
			h.tenancy.asked = false
		}
		h.tenancy.asked = h.tenancy.asked || request.Install != nil
		if request.Install != nil && m.TaskID != "" {
			h.tenancy.tasks = append(h.tenancy.tasks, m.TaskID)
		}
	}
}

func (w *world) poolHosts() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.tenancy == nil })
}

// someMember picks a machine, and mostly its holder.
func (w *world) someMember() (*host, person) {
	h := pick(w, w.poolHosts())
	i := slices.IndexFunc(holders, func(p person) bool { return p.name == h.tenancy.holder })
	if i >= 0 && w.chance(70) {
		return h, holders[i]
	}
	return h, pick(w, holders)
}

func (w *world) handBack() {
	h, p := w.someMember()
	if h.record().Pool.Held() != nil && w.send(p, "POST /machines/"+h.mac+"/return", types.MachineReturn{}, nil) {
		h.judgeUse(p)
		h.tenancy.holder = ""
	}
}

func (w *world) extend() {
	h, p := w.someMember()
	end := types.AllocationEnd{Seconds: pick(w, []int{0, 1200})}
	before := h.record().Pool.Held()
	outlastsLimit := before != nil && before.Until.IsZero() && w.longestHours > 0
	if end.Seconds == 0 && outlastsLimit && p.name == h.tenancy.holder {
		w.count(extendedPastLimit)
	}
	var m types.Machine
	if !w.send(p, "POST /machines/"+h.mac+"/extend", end, &m) {
		return
	}
	h.judgeUse(p)
	was, is := h.tenancy.until, m.Pool.Held().Until
	shortened := !is.IsZero() && (was.IsZero() || is.Before(was))
	if end.Seconds == 0 && shortened {
		w.fail("law 10: extending %s without a time moves its end from %s to %s", h.name, was, is)
	}
	h.tenancy.until = is
}

// use tries one of the ways to do something to a machine. A stranger gets the plan from an admin's review.
func (w *world) use() {
	h, p := w.someMember()
	m := h.record()
	if m.Pool.Listed {
		return
	}
	var review types.Review
	settings := fleet.Settings{Image: image}
	w.read(anna, "POST /batches/plan", types.BatchRequest{Selection: types.Selection{Machines: []string{m.ID}}, Settings: settings, Restart: true}, &review)
	try := pick(w, []struct {
		request string
		body    any
	}{
		{"POST /batches", types.NewBatch{Settings: settings, BatchApproval: types.ApprovalOf(review.Machines)}},
		{"POST /machines/" + m.ID + "/power", map[string]any{"action": "cycle", "shutdowns": 1}},
		{"POST /tasks/" + cmp.Or(m.TaskID, "none") + "/cancel", nil},
		{"POST /tasks/" + cmp.Or(m.TaskID, "none") + "/retry", nil},
	})
	if w.send(p, try.request, try.body, nil) {
		h.judgeUse(p)
		h.startAsked = h.startAsked || strings.HasSuffix(try.request, "/power")
	} else if h.tenancy.holder != "" && h.tenancy.holder != p.name {
		w.count(strangerBarred)
	}
}

// moveDisk is a technician who switches two machines off, and puts a disk of one into the other, which nobody holds.
func (w *world) moveDisk() {
	from, to := pick(w, w.hosts), pick(w, w.hosts)
	if from == to || len(from.disks) < 2 || to.tenancy.holder != "" {
		return
	}
	d := from.disks[len(from.disks)-1]
	from.disks, to.disks, d.reportedIn = from.disks[:len(from.disks)-1], append(to.disks, d), nil
	w.say("%s is moved from %s to %s", d, from.name, to.name)
	if d.lastHolder != "" {
		w.count(diskMoved)
	}
	from.start()
	to.start()
}
