package operators

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// answerLate is an admin who leaves a prompt open while holders come and go.
func (w *world) answerLate() {
	h := pick(w, w.hosts)
	m := h.record()
	if m.Pool == nil || m.Pool.Unapproved {
		return
	}
	args := pick(w, [][]string{
		{"machine", "return", m.ID, "--confirm=1"},
		{"machine", "power", "--select=mac=" + h.mac, "off"},
		{"install", "--select=mac=" + h.mac, "--image=" + image, "--disk=smallest", "--erase-data", "--restart", "--confirm=1"},
	})
	shown := h.tenancy.handOuts
	out := w.lpmosConfirming(anna, args, func() {
		if h.tenancy.holder != "" && w.chance(60) {
			h.returnAs(bert)
			w.wait(w.between(3*time.Minute, 5*time.Minute))
		}
		w.allocate()
		w.wait(w.between(time.Second, time.Minute))
		if h.tenancy.handOuts == shown {
			h.tenancy.asked = true
		}
	})
	changedHands := h.tenancy.handOuts != shown
	switch {
	case out.err != nil && changedHands:
		w.count(lateAnswerRefused)
	case out.err != nil:
	case changedHands:
		w.fail("law 7: %v is carried out on %s, which %s has taken since the prompt", args, h.name, h.tenancy.holder)
	case args[1] == "return":
		w.count(lateAnswerAccepted)
		h.tenancy.holder = ""
	default:
		w.count(lateAnswerAccepted)
	}
}

func (h *host) returnAs(p person) {
	if h.send(p, "POST /machines/"+h.mac+"/return", types.MachineReturn{}, nil) {
		h.tenancy.holder = ""
	}
}

func (w *world) restorePool() {
	if w.backup == nil {
		w.backUp()
		return
	}
	w.restore()
	w.sortOutPool()
}

// sortOutPool follows a restore. The admins may approve the pool and leave for a while, before they
// find out who really has which machine.
func (w *world) sortOutPool() {
	ends := false
	for _, h := range w.poolHosts() {
		ends = ends || w.backup.expires[h] && h.tenancy.heldBy() != ""
		h.tenancy.holder, h.tenancy.until, h.tenancy.missed = h.tenancy.heldBy(), time.Time{}, nil
		for _, d := range slices.Concat(h.disks, []*disk{h.tenancy.dropped}) {
			if d != nil && w.backup.reportedIn[d] != h {
				d.reportedIn = nil // it came after the backup, so LPMOS cannot miss it
			}
		}
	}
	w.allocate()
	w.use()
	if ends && w.chance(60) {
		w.approvePool(func(row types.ReviewRow) bool { return !row.HasData })
		w.wait(16 * time.Minute)
		w.count(expirySuspended)
	}
	for _, m := range w.look(anna) {
		h, a := w.hostOf[m.ID], m.Pool.Held()
		if h.tenancy == nil || (a != nil && a.Holder.Name == h.tenancy.holder) {
			continue
		}
		if h.tenancy.holder != "" && w.chance(80) && h.reassign(h.tenancy.holder) {
			w.count(reassignedAfterRestore)
		} else if a != nil {
			h.returnAs(anna)
		}
	}
}

func (w *world) reassignAny() {
	h := pick(w, w.poolHosts())
	if h.tenancy.heldBy() != "" {
		h.reassign(pick(w, holders).name)
	}
}

// reassign gives the machine to a holder, with all that is on its disks.
func (h *host) reassign(holder string) bool {
	if h.lpmos(anna, "", "machine", "reassign", h.mac, "--user="+holder, "--for=handover", "--confirm=1").err != nil {
		return false
	}
	for _, d := range h.disks {
		if d.lastHolder != "" {
			d.lastHolder = holder
		}
	}
	h.handTo(holder, h.record().Pool.Held())
	return true
}

// rescue boots the rescue system, in which people write what no agent can find.
func (w *world) rescue() {
	h, p := w.someMember()
	if h.tenancy.holder == "" {
		p = anna
	}
	if h.record().Pool.Listed {
		return
	}
	if w.lpmosConfirming(p, []string{"machine", "boot", h.mac, "rescue", "--restart"}, nil).err != nil {
		return
	}
	h.allow(consent{by: p, subject: oneTimeBoot, askedRestart: true})
	if p != anna {
		h.judgeUse(p)
	}
}

// dropDisk has a disk drop off its controller, or come back. It stays in its bay.
func (w *world) dropDisk() {
	h := pick(w, w.hosts)
	t, last := h.tenancy, len(h.disks)-1
	switch {
	case h.stage == writing:
	case t.dropped != nil && t.holder == "":
		w.say("%s is back in %s", t.dropped, h.name)
		t.dropped.reportedIn = nil
		h.disks, t.dropped, t.missed = append(h.disks, t.dropped), nil, nil
		h.start()
	case t.dropped == nil && last > 0 && h.disks[last].lastHolder != "":
		h.disks, t.dropped = h.disks[:last], h.disks[last]
		w.say("%s drops off the controller of %s", t.dropped, h.name)
	}
}

func (w *world) acceptLosses() {
	p := pick(w, []person{anna, anna, olga})
	for _, m := range w.look(p) {
		if len(m.MissingDisks) == 0 {
			continue
		}
		accepted := w.send(p, "POST /machines/"+m.ID+"/accept-missing-disks", types.MissingDisks{Disks: m.MissingDisks}, nil)
		if accepted && (p.isAdmin() || m.Pool.Listed) {
			w.hostOf[m.ID].tenancy.missed = nil
			w.count(lossAccepted)
		}
	}
}

// bypassErase takes a returned machine out of the pool before its erase. It gets a quick erase, which leaves
// the data, and comes back looking like new hardware.
func (w *world) bypassErase() {
	h := pick(w, w.hosts)
	if h.disks[0].lastHolder == "" || h.tenancy.dropped != nil {
		return
	}
	h.returnAs(anna)
	if h.tenancy.holder != "" || !w.listPool(slices.DeleteFunc(slices.Clone(w.hosts), func(o *host) bool { return o == h })) {
		return
	}
	h.readUserData(olga)
	var batch types.Batch
	var review types.Review
	request := types.BatchRequest{Settings: fleet.Settings{Erase: wire.EraseQuick}, Restart: true}
	request.Machines = []string{h.mac}
	w.read(anna, "POST /batches/plan", request, &review)
	if w.send(anna, "POST /batches", types.NewBatch{Settings: request.Settings, BatchApproval: types.ApprovalOf(review.Machines)}, &batch) {
		h.tenancy.approve(review.Machines[0])
		h.tenancy.outsideErase = batch.ID
		h.tenancy.outsideDisks = h.tenancy.approved
		w.wait(5 * time.Minute)
	}
	if w.send(anna, "DELETE /machines/"+h.mac, nil, nil) && w.declare(h) {
		h.boot++
		h.startAgent()
		if h.disks[0].contents.Blank() {
			w.count(cameBackBlank)
		}
	}
	if !w.listPool(w.hosts) {
		w.fail("%s cannot be put back into the pool", h.name)
	}
}

// lookForSecrets asks for a machine's user data, or has an admin retry a task of an earlier holder.
func (w *world) lookForSecrets() {
	h, p := w.someMember()
	if len(h.tenancy.tasks) > 0 && w.chance(50) {
		w.send(anna, "POST /tasks/"+pick(w, h.tenancy.tasks)+"/retry", nil, nil)
	}
	h.readUserData(pick(w, []person{p, anna}))
}

func (h *host) readUserData(p person) {
	m := h.record()
	args := []string{"reinstall", h.mac, "--restart"}
	var task types.Task
	if m.Phase != types.PhaseInstalled && h.read(anna, "GET /tasks/"+m.TaskID, nil, &task) && task.BatchID != "" {
		args = []string{"batch", "approve", task.BatchID}
		if h.batchSize(task.BatchID) > 1 {
			return // the same holder may still have the other machine
		}
	}
	out := h.lpmos(p, "", append(args, "--dry-run", "--show-user-data")...)
	h.judgeSecrets(p.name, out.stdout.String()+out.stderr.String())
}

func (w *world) batchSize(id string) int {
	var b types.Batch
	w.read(anna, "GET /batches/"+id, nil, &b)
	return b.Total
}

// limitPool sets or lifts the longest time of an allocation.
func (w *world) limitPool() {
	w.longestHours = 1 - w.longestHours
	w.listPool(w.hosts)
	w.extend()
}
