package operators

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// shown is what a review says of one machine.
type shown struct {
	start  *types.Start
	erases erasure
	resets bool

	anyContents bool // the person has chosen that option

	replaces     string        // a task
	nextBootLife time.Duration // 0 unless it is approved for the next boot
}

func (w *world) review(p person, machineID string, start *types.Start, disks []wire.PlanDisk, image string) shown {
	s := shown{start: start}
	if p.script {
		s.start = nil
	}
	if p.script && len(disks) > 0 { // it reads one disk, and takes every plan for an install
		disks = []wire.PlanDisk{{DiskID: disks[0].DiskID, Contents: disks[0].Contents}}
	}
	s.erases = erasureOf(disks, image)
	w.say("%s is shown for %s: erase %v; start %q", p.name, w.hostOf[machineID].name, s.erases, s.how())
	return s
}

func (s shown) how() string {
	if s.start == nil {
		return ""
	}
	return s.start.How
}

func (s shown) restarts() bool { return s.how() == types.StartRestart }

// consent is what a click on the review allows. A machine whose plan can be approved in advance keeps
// running until that is done.
func (s shown) consent(p person, subject string, restart bool) consent {
	waitsForApproval := s.start != nil && s.start.InAdvance && s.erases == erasure{}
	return consent{by: p, subject: subject, erases: s.erases, shutdown: s.restarts() && !waitsForApproval, askedRestart: restart, resets: s.resets,
		anyContents: s.anyContents, life: s.nextBootLife}
}

// sentBack repeats the review in a request.
func (s shown) sentBack(p person) types.ShownPower {
	if p.script {
		return types.ShownPower{}
	}
	return types.ShownPower{Power: s.start.Change(), Shutdowns: shutdownsOf(s.consent(p, "", false).shutdown)}
}

func shutdownsOf(shutsDown bool) *int {
	if shutsDown {
		return new(1)
	}
	return new(0)
}

// disksOf returns the disks that a plan, which may be nil, erases.
func disksOf(plan *wire.Plan) []wire.PlanDisk {
	if plan == nil {
		return nil
	}
	return plan.Disks()
}

func disksOfRow(row types.ReviewRow) (disks []wire.PlanDisk) {
	if !row.Erase.Emptied && len(row.Used) == 0 {
		disks = append(disks, *row.Erase)
	}
	for _, d := range row.Used {
		disks = append(disks, d.PlanDisk)
	}
	for _, d := range row.Emptied {
		disks = append(disks, d.PlanDisk)
	}
	return disks
}

// counts is the number of disks that a person sends with an approval. A script has no such field.
func (p person) counts(disks []wire.PlanDisk) int {
	if p.script {
		return 0
	}
	return len(disks)
}

// settings are those of a new task: mostly none, and now and then some that take further disks.
func (w *world) settings(p person) fleet.Settings {
	method := pick(w, []wire.EraseMethod{wire.EraseQuick, wire.EraseClear})
	switch {
	case p.script:
		return fleet.Settings{}
	case w.chance(55):
		return fleet.Settings{FastBoot: w.chance(60)}
	case w.chance(25):
		data := []fleet.DataDisks{{Mount: "/srv"}}
		return pick(w, []fleet.Settings{{Mirror: true}, {Mirror: true, FastBoot: true}, {Data: data}, {Data: data, OldData: fleet.KeepData}})
	case w.chance(30):
		return fleet.Settings{EraseOthers: method}
	case w.chance(30):
		return fleet.Settings{Erase: method, EraseDisks: []string{pick(w, []string{"smallest", "largest"})}}
	}
	return fleet.Settings{Erase: method}
}

func (w *world) install() {
	p := w.somebody()
	m, ok := w.choose(p, func(m types.Machine) bool { return slices.Contains(m.Actions, "install") })
	request := types.TaskRequest{MachineID: m.ID, Settings: w.settings(p), Restart: w.chance(70)}
	var preview types.Preview
	if !ok || !w.read(p, "POST /plan", request, &preview) {
		return
	}
	var disks []wire.PlanDisk
	if preview.Plan != nil && !preview.Restart && w.chance(80) {
		disks = disksOf(preview.Plan)
		request.Approve = &types.TaskApproval{PlanHash: preview.PlanHash, ConfirmSerial: preview.Confirm, Disks: p.counts(disks)}
	}
	s := w.review(p, m.ID, preview.Start, disks, image)
	s.resets = preview.Plan != nil && resets(preview.Plan.Notes...)
	request.ShownPower = s.sentBack(p)
	w.click(func() {
		var t types.Task
		if w.send(p, "POST /tasks", request, &t) {
			w.say("    it is task %s", t.ID)
			w.hostOf[m.ID].allow(s.consent(p, t.ID, request.Restart))
		}
	})
}

// approve is the first approval or the second, or now and then a rejection.
func (w *world) approve() {
	p := w.somebody()
	m, ok := w.choose(p, func(m types.Machine) bool { return hasTask(m) && !slices.Contains(m.Actions, "install") })
	if ok {
		w.decide(p, m.TaskID, w.chance(90), w.chance(50))
	}
}

func (w *world) decide(p person, task string, approved, restart bool) {
	var t types.Task
	if !w.read(p, fmt.Sprintf("GET /tasks/%s?restart=%t", task, restart), nil, &t) || !slices.Contains(t.Actions, "approve") {
		return
	}
	s := w.review(p, t.MachineID, t.Start, disksOf(t.Plan), cmp.Or(t.Image, image))
	s.resets = t.Plan != nil && resets(t.Plan.Notes...)
	decision := types.Decision{Approved: approved, PlanHash: t.PlanHash, ConfirmSerial: t.Confirm, Disks: p.counts(disksOf(t.Plan)),
		Restart: restart, ShownPower: s.sentBack(p)}
	w.click(func() {
		if !w.send(p, "PUT /tasks/"+t.ID+"/approve", decision, nil) {
			return
		}
		if decision.Approved {
			w.hostOf[t.MachineID].allow(s.consent(p, t.ID, restart))
		} else {
			w.hostOf[t.MachineID].cancelled(t.ID)
		}
	})
}

// tick takes the rows of a review that have no problem.
func (w *world) tick(p person, review types.Review, restart bool) (types.BatchApproval, map[string]shown) {
	approval, rows := types.BatchApproval{Restart: restart}, map[string]shown{}
	shutdowns := 0
	for _, row := range review.Machines {
		if row.Problem != "" {
			w.say("    %s is left out: %s", row.Name, row.Problem)
			continue
		}
		var disks []wire.PlanDisk
		if row.PlanHash != "" {
			disks = disksOfRow(row)
			approval.Confirm += max(p.counts(disks), 1)
		}
		s := w.review(p, row.MachineID, row.Start, disks, cmp.Or(row.Image, image))
		s.resets = resets(row.FastBootText)
		w.hostOf[row.MachineID].judgeBlankDisks(row)
		s.replaces = row.Replaces
		rows[row.MachineID] = s
		if s.restarts() {
			shutdowns++
		}
		approval.Plans = append(approval.Plans, types.ApprovedPlan{MachineID: row.MachineID, Hostname: row.Hostname, PlanHash: row.PlanHash,
			HasData: row.HasData, Disks: p.counts(disks), Power: s.sentBack(p).Power, Replaces: new(row.Replaces)})
	}
	if !p.script {
		approval.Shutdowns = &shutdowns
	}
	return approval, rows
}

// allowBatch notes the consents of a person whose approval of these rows was accepted.
func (w *world) allowBatch(p person, b types.Batch, restart bool, rows map[string]shown) {
	for _, item := range b.Machines {
		w.say("    %s in batch %s: %s %s %s", item.Name, b.ID, item.TaskID, item.State, item.Reason)
		s, ticked := rows[item.MachineID]
		if ticked && item.TaskID != "" {
			if s.replaces != "" {
				w.hostOf[item.MachineID].end(s.replaces)
			}
			w.hostOf[item.MachineID].allow(s.consent(p, item.TaskID, restart))
		}
	}
}

func (w *world) installBatch() {
	p := w.somebody()
	selection, _ := w.several(p)
	request := types.BatchRequest{Selection: selection, Settings: w.settings(p), Restart: w.chance(70)}
	w.maybeNextBoot(p, &request)
	w.sendBatch(p, request)
}

// maybeNextBoot has some requests without a restart wait for the next boot.
func (w *world) maybeNextBoot(p person, request *types.BatchRequest) {
	if !request.Restart && !p.script && w.chance(50) {
		request.NextBoot, request.WithinSeconds = true, pick(w, []int{60, 600, 3 * 3600})
	}
}

// noteNextBoot holds the rows to what --next-boot promises, whatever the review says.
func (w *world) noteNextBoot(request types.BatchRequest, rows map[string]shown) {
	if !request.NextBoot {
		return
	}
	for id, s := range rows {
		if s.start.Change() != fleet.ChangeNone {
			w.fail("the review for the next boot of %s announces %s", w.hostOf[id].name, s.how())
		}
		s.nextBootLife = time.Duration(request.WithinSeconds) * time.Second
		rows[id] = s
	}
}

// sendBatch reviews and approves a new batch through the API.
func (w *world) sendBatch(p person, request types.BatchRequest) {
	var review types.Review
	if !w.read(p, "POST /batches/plan", request, &review) {
		return
	}
	approval, rows := w.tick(p, review, request.Restart)
	if len(rows) == 0 {
		return
	}
	approval.AnyContents = w.wantsAnyContents(p)
	chooseAnyContents(rows, approval.AnyContents)
	body := types.NewBatch{Reinstall: request.Reinstall, Preset: request.Preset, Settings: request.Settings, BatchApproval: approval,
		NextBoot: request.NextBoot, WithinSeconds: request.WithinSeconds}
	w.noteNextBoot(request, rows)
	w.click(func() {
		var b types.Batch
		if w.send(p, "POST /batches", body, &b) {
			w.allowBatch(p, b, request.Restart, rows)
			w.noteOrders(request, b)
		}
	})
}

func (w *world) chooseBatch(p person, action string) (id string, ok bool) {
	var list types.BatchList
	w.read(p, "GET /batches", nil, &list)
	fitting := slices.DeleteFunc(list.Batches, func(b types.Batch) bool { return !slices.Contains(b.Actions, action) })
	if len(fitting) == 0 {
		return "", false
	}
	return pick(w, fitting).ID, true
}

func (w *world) approveBatch() {
	p := w.somebody()
	id, ok := w.chooseBatch(p, "approve")
	restart := w.chance(50)
	if ok {
		w.approveBatchAs(p, id, restart)
	}
}

func (w *world) approveBatchAs(p person, id string, restart bool) {
	var review types.Review
	if !w.read(p, fmt.Sprintf("GET /batches/%s/review?restart=%t", id, restart), nil, &review) {
		return
	}
	approval, rows := w.tick(p, review, restart)
	if approval.Confirm == 0 {
		return
	}
	approval.AnyContents = w.wantsAnyContents(p)
	chooseAnyContents(rows, approval.AnyContents)
	w.click(func() {
		var b types.Batch
		if w.send(p, "POST /batches/"+id+"/approve", approval, &b) {
			w.allowBatch(p, b, restart, rows)
		}
	})
}

// bootOnce asks for a one-time boot, or gives the second approval of one.
func (w *world) bootOnce() {
	p := w.somebody()
	m, ok := w.choose(p, func(m types.Machine) bool { return m.NextBoot != nil || slices.Contains(m.Actions, "boot") })
	request := types.BootRequest{Profile: pick(w, []string{"agent", "rescue", installer, installer}), Restart: w.chance(70)}
	var preview types.BootPreview
	if !ok || !w.read(p, "GET /machines/"+m.ID+"/boot?profile="+request.Profile, nil, &preview) {
		return
	}
	if preview.Start != nil && preview.Start.How == types.StartRestart && !request.Restart {
		preview.Start.How = types.StartByHand // the preview assumes a restart
	}
	s := w.review(p, m.ID, preview.Start, disksOf(preview.Plan), installerImage)
	// A boot asks for no number of disks. Even a script answers for all of them, since confirm names each with data.
	s.erases = erasureOf(disksOf(preview.Plan), installerImage)
	request.PlanHash, request.ConfirmSerial, request.ShownPower = preview.PlanHash, preview.Confirm, s.sentBack(p)
	w.click(func() {
		var after types.Machine
		if !w.send(p, "POST /machines/"+m.ID+"/boot", request, &after) {
			return
		}
		subject := oneTimeBoot
		if request.Profile == installer {
			subject = after.TaskID
		}
		w.hostOf[m.ID].allow(s.consent(p, subject, request.Restart))
	})
}
