package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/firstboot"
)

type taskID struct {
	ID string `path:"id" maxLength:"64"`
}

// restartIn names a task or a batch.
type restartIn struct {
	ID      string `path:"id" maxLength:"64"`
	Restart bool   `query:"restart" doc:"If the machine is not running the agent, use its last inventory for the plan and reboot it after approval. A GET request only previews the result"`
}

// startIn names a task whose machine is to be started.
type startIn struct {
	ID        string            `path:"id" maxLength:"64"`
	Restart   bool              `query:"restart" doc:"If a machine is not running the agent, use its last inventory for the plan and reboot it after approval"`
	Power     fleet.PowerChange `query:"power" enum:"none,power_on,restart" doc:"Most disruptive power action to allow: none, power_on or restart. Defaults to the action that a review would currently show"`
	Shutdowns int               `query:"shutdowns" minimum:"-1" default:"-1" doc:"Number of running machines that you expect this request to shut down, or -1 to leave it unspecified. The policy may require this confirmation"`
}

func (in *startIn) shown() types.ShownPower {
	if in.Shutdowns < 0 {
		return types.ShownPower{Power: in.Power}
	}
	return types.ShownPower{Power: in.Power, Shutdowns: &in.Shutdowns}
}

type taskOut struct {
	ETag string `header:"ETag"`
	Body types.Task
}

type nothing struct{}

type listTasksIn struct {
	Status    string `query:"status" enum:"pending,ready,booting,pending_approval,needs_review,approved,installing,completed,failed,rejected,cancelled,interrupted"`
	RegionID  string `query:"region_id" maxLength:"64"`
	MachineID string `query:"machine_id" maxLength:"64"`
	Limit     int    `query:"limit" minimum:"1" maximum:"1000" default:"200"`
	Cursor    string `query:"cursor" maxLength:"64"`
}

type taskIn struct{ Body types.TaskRequest }

type decideIn struct {
	ID      string `path:"id" maxLength:"64"`
	IfMatch string `header:"If-Match" maxLength:"128" doc:"ETag of the task when it was reviewed"`
	Body    types.Decision
}

func (s *Server) taskRoutes() {
	route(s, http.MethodGet, "/tasks", 200, auth.Viewer, "List tasks, newest first", s.listTasks)
	route(s, http.MethodPost, "/tasks", 201, auth.Holder, "Create a task, and optionally approve it", locatingErrors(s, s.createTask))
	route(s, http.MethodGet, "/tasks/{id}", 200, auth.Viewer, "Get a task", s.getTask)
	route(s, http.MethodGet, "/tasks/{id}/answers", 200, auth.Operator, "Get the answer files and kernel arguments of an open task's installer", s.getAnswers)
	route(s, http.MethodDelete, "/tasks/{id}", 204, auth.Operator, "Delete a task", s.deleteTask)
	route(s, http.MethodPut, "/tasks/{id}/approve", 200, auth.Holder, "Approve or reject a task's plan", s.decideTask)
	route(s, http.MethodPost, "/tasks/{id}/cancel", 200, auth.Holder, "Cancel a task", s.cancelTask)
	route(s, http.MethodPost, "/tasks/{id}/retry", 200, auth.Holder, "Retry a closed task, or a failed attempt to boot its machine", s.retryTask)
	route(s, http.MethodPost, "/tasks/{id}/scan", 200, auth.Holder, "Rescan the hardware of a waiting task's machine", s.scanTask)
	route(s, http.MethodPost, "/plan", 200, auth.Holder, "Preview what a task would erase and write", locatingErrors(s, s.preview))
}

func (s *Server) listTasks(ctx context.Context, in *listTasksIn) (*struct{ Body types.TaskPage }, error) {
	var found fleet.TaskPage
	machines := map[string]*fleet.Machine{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		found = st.TaskPage(fleet.TaskQuery{Status: wire.Status(in.Status), RegionID: in.RegionID, MachineID: in.MachineID, Before: in.Cursor, Limit: in.Limit})
		for _, id := range found.MachineIDs() {
			machines[id] = st.Machine(id)
		}
	})
	page, present := types.TaskPage{Tasks: []types.Task{}}, s.PresenterFor(auth.CallerOf(ctx))
	for _, t := range found.Tasks() {
		page.Tasks = append(page.Tasks, present.Task(t, machines[t.MachineID]))
	}
	if found.More {
		page.NextCursor = page.Tasks[len(page.Tasks)-1].ID
	}
	return &struct{ Body types.TaskPage }{page}, nil
}

func (s *Server) getTask(ctx context.Context, in *restartIn) (*taskOut, error) {
	t, m := s.findTask(in.ID, in.Restart)
	out := s.taskOut(ctx, t, m)
	if out == nil {
		return nil, noTask(in.ID)
	}
	out.Body.Cancellation = view.Cancellation(t, m)
	s.cfg.Cluster.View(func(st *fleet.State) {
		if t.Undecided() {
			out.Body.Second = new(s.secondForTasks(ctx, st, t))
		}
	})
	return out, nil
}

// findTask returns a task, as it is or as a restart would make it, and its machine. Either may be nil.
func (s *Server) findTask(id string, restart bool) (t *fleet.Task, m *fleet.Machine) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if t = st.Task(id); t == nil {
			return
		}
		m = st.Machine(t.MachineID)
		if restart || (t.Undecided() && st.ImpliesRestart(t)) {
			t = st.WithRestart(t)
		}
	})
	return t, m
}

// taskOut is the full view of a task, or nil.
func (s *Server) taskOut(ctx context.Context, t *fleet.Task, m *fleet.Machine) *taskOut {
	if t == nil {
		return nil
	}
	present := s.PresenterFor(auth.CallerOf(ctx))
	out := &taskOut{ETag: etag(t), Body: present.FullTask(t, m)}
	var img *fleet.Image
	var addressing planner.Addressing
	s.cfg.Cluster.View(func(st *fleet.State) {
		img, addressing = st.Image(t.Spec.Image), view.Addressing(st, m, t.Spec, t.Plan)
	})
	out.Body.Settings = view.InstallSettings(t.Spec, img, m, t.Plan, addressing)
	out.Body.OthersAtRisk = len(firstboot.DiskKeys(t.Spec.UserData)) > 0
	if t.Open() {
		s.reviewTask(ctx, &out.Body, t, m)
	} else {
		out.Body.Warnings = faultsAtStart(t)
	}
	if !present.ShowsSecretsOf(t) {
		out.Body.Warnings, out.Body.Settings = nil, nil // they quote the user data and the network file
		out.Body.Notices = nil
		out.Body.WillFail = nil
		s.withholdSettings(out.Body.ReviewRow, m, out.Body.Plan)
	}
	return out
}

// reviewTask adds the review to the view of an open task. m may be nil.
func (s *Server) reviewTask(ctx context.Context, v *types.Task, t *fleet.Task, m *fleet.Machine) {
	var refusal error
	if t.Undecided() {
		now := s.cfg.Now()
		s.cfg.Cluster.View(func(st *fleet.State) {
			refusal = cmp.Or(st.CheckFree(m, t.Spec.Settings, now), st.CheckArming(t, t.Restart, now))
		})
	}
	var unread []wire.DiskID
	if refusal == nil && t.Undecided() {
		unread = unreadInstallerDisks(m, t)
	}
	if len(unread) > 0 { // only the approval of a batch can cover any contents
		refusal = m.RefuseUnreadDisk(unread[0], fleet.IsFixedLocalDisk(m, unread[0]))
	}
	d := &batchDraft{rows: []*draftRow{{machine: m, task: t}}}
	review := s.reviewOne(ctx, d, refusal)
	if len(unread) > 0 {
		review.row.AnyContents = &types.AnyContents{Required: true}
	}
	if refusal != nil {
		review.notices = append(review.notices, view.Blocker(m, refusal.Error(), nil))
	}
	v.ReviewRow, v.PlanDisks, v.WillFail = review.row, review.disks, review.willFail
	v.Warnings = view.NoticeTexts(review.notices)
	v.Notices = slices.Concat(review.notices, view.PlanNotices(v.Plan))
	if review.row != nil && len(review.row.RepairFields) > 0 {
		v.RepairFrom = s.repairFrom(ctx, d)
	}
	if t.Status != wire.StatusBooting && t.Approval == nil {
		v.Start = s.startOfTask(m, t)
	}
}

// withholdSettings takes out of a row, which may be nil, all that quotes or identifies the user data or network file.
func (s *Server) withholdSettings(row *types.ReviewRow, m *fleet.Machine, plan *wire.Plan) {
	if row == nil || row.Problem != "" {
		return
	}
	row.SettingsHash, row.Network = "", ""
	row.Warnings, row.WillFail, row.Lockout, row.RepairFields = nil, nil, nil, nil
	row.Notices = view.StartNotices(m, row.Start)
	addWarnings(row, slices.Concat(machineNotices(m, s.lastRestore()), view.PlanNotices(plan)))
}

// etag changes with whatever an approval binds.
func etag(t *fleet.Task) string {
	hash := t.PlanHash
	if hash == "" {
		hash = "none"
	}
	return fmt.Sprintf(`"%d-%s"`, t.Generation, hash)
}

func noTask(id string) *types.Problem {
	return types.NewProblem(http.StatusNotFound, "task "+clip(id)+" not found")
}

func (s *Server) createTask(ctx context.Context, in *taskIn) (*taskOut, error) {
	cmd, m, err := s.order(in.Body)
	if err != nil {
		return nil, err
	}
	if _, err := checkFirstBoot(cmd.Spec, s.systemOf(cmd.Spec)).on(m, cmd.Spec.Hostname); err != nil {
		return nil, err
	}
	s.cfg.Cluster.View(func(st *fleet.State) { _, err = st.CheckRoom(1, cmd.Spec) })
	var notEncrypted error
	s.cfg.Cluster.View(func(st *fleet.State) { notEncrypted = st.CheckEncryption(m, cmd.Spec) })
	if err := cmp.Or(err, notEncrypted); err != nil {
		return nil, err // before it takes room in the log
	}
	if cmd.Power, err = s.powerOfNewTask(in.Body.ShownPower, m, cmd.Restart, in.Body.Approve != nil); err != nil {
		return nil, err
	}
	cmd.ID, cmd.PhoneToken = s.cfg.NewID(), s.cfg.NewToken()
	if a := in.Body.Approve; a != nil {
		if err := cmp.Or(requirePlanHash(a.PlanHash), s.refuseNewTask(ctx, cmd, m, a.AllowLockout)); err != nil {
			return nil, err
		}
		cmd.Approve = &fleet.Decision{PlanHash: a.PlanHash, Notes: a.Notes, By: who(ctx), ConfirmSerial: a.ConfirmSerial, Disks: a.Disks, CheckSerial: true, OverCap: a.OverCap}
	}
	_, err = s.cfg.Cluster.Propose(ctx, cmd)
	if fleet.ErrorCode(err) == fleet.Precondition {
		// If there is no plan, the refusal already says why.
		now, _ := s.planFor(cmd, m)
		return nil, s.stale(err, cmd.Approve.PlanHash, now.Plan)
	}
	if fleet.ErrorCode(err) == fleet.Conflict {
		return nil, s.withOpenTask(err, cmd)
	}
	return s.result(ctx, cmd.ID, err)
}

// powerOfNewTask is confirmedPower for a task that is created or retried. Unless it is approved at once,
// it starts only a machine that has no plan to approve.
func (s *Server) powerOfNewTask(shown types.ShownPower, m *fleet.Machine, restart, approved bool) (fleet.PowerChange, error) {
	if !approved && s.isApprovedFirst(m, restart) {
		return fleet.ChangeNone, nil
	}
	return s.confirmedPower(shown, m, restart)
}

// withOpenTask names the task that is in the way, so that a script can repeat a request and carry on.
func (s *Server) withOpenTask(refusal error, cmd fleet.CreateTask) *types.Problem {
	p := s.problem(refusal)
	s.cfg.Cluster.View(func(st *fleet.State) {
		open := st.TaskForMAC(cmd.TargetMAC)
		if m := st.Machine(cmd.MachineID); m != nil && cmd.TargetMAC == "" {
			open = st.OpenTask(m)
		}
		if open != nil {
			p.TaskID = open.ID
		}
	})
	return p
}

// result is the task after a command, or the command's refusal.
func (s *Server) result(ctx context.Context, id string, err error) (*taskOut, error) {
	if err != nil {
		return nil, err
	}
	t, m := s.findTask(id, false)
	out := s.taskOut(ctx, t, m)
	if out == nil {
		return nil, types.NewProblem(http.StatusNotFound, "task "+clip(id)+" was just deleted")
	}
	return out, nil
}

// stale adds to a refusal what is different from the plan that was seen.
func (s *Server) stale(err error, seen string, now *wire.Plan) *types.Problem {
	p := s.problem(err)
	if old := s.plans.find(seen); old != nil && now != nil {
		if changed := fleet.PlanChanges(old, now); len(changed) > 0 {
			p.Changed = changed
		}
	}
	return p
}

func (s *Server) preview(ctx context.Context, in *taskIn) (*struct{ Body types.Preview }, error) {
	cmd, m, err := s.order(in.Body)
	if err != nil {
		return nil, err
	}
	if err := s.CheckUse(ctx, cmp.Or(m, &fleet.Machine{}).ID); err != nil {
		return nil, err
	}
	p, planErr := s.planFor(cmd, m)
	_, filesErr := checkFirstBoot(cmd.Spec, s.systemOf(cmd.Spec)).withPlan(p.Plan).on(m, cmd.Spec.Hostname)
	if err := cmp.Or(filesErr, planErr); err != nil {
		return nil, err
	}
	row := &draftRow{machine: m, task: taskOfPreview(p, cmd.Spec)}
	row.task.Restart = cmd.Restart
	var img *fleet.Image
	var addressing planner.Addressing
	s.cfg.Cluster.View(func(st *fleet.State) {
		img, addressing = st.Image(cmd.Spec.Image), view.Addressing(st, m, cmd.Spec, p.Plan)
		near, _ := st.CheckRoom(1, cmd.Spec) // a limit that is reached is the plan's problem
		row.warnings = view.Warnings(nearLimitTitle, near...)
		p.Second = s.secondForTasks(ctx, st, &fleet.Task{Consent: fleet.Consent{Plan: p.Plan}})
	})
	d := &batchDraft{rows: []*draftRow{row}, preset: in.Body.Preset, reinstall: in.Body.OwnSettings, without: in.Body.Without}
	s.reviewOne(ctx, d, nil).addTo(&p)
	p.Start = s.startOf(m, cmd.Restart)
	p.Settings = view.InstallSettings(cmd.Spec, img, m, p.Plan, addressing)
	p.Restart = m == nil || !m.RunsAgent() && (p.Start == nil || !p.Start.InAdvance)
	if p.Restart && p.ReviewRow != nil && p.ReviewRow.Problem == "" {
		p.ReviewRow.Restart, p.ReviewRow.PlanHash = true, ""
	}
	return &struct{ Body types.Preview }{p}, nil
}

// taskOfPreview is the task that would wait for the approval of a preview's plan.
func taskOfPreview(p types.Preview, spec fleet.Spec) *fleet.Task {
	return &fleet.Task{Status: wire.StatusPendingApproval, Spec: spec, Problem: p.Problem, Refusal: p.Refusal,
		Consent: fleet.Consent{Plan: p.Plan, PlanHash: p.PlanHash}}
}

func (r singleReview) addTo(p *types.Preview) {
	p.ReviewRow, p.PlanDisks, p.WillFail = r.row, r.disks, r.willFail
	p.Warnings = view.NoticeTexts(r.notices)
	p.Notices = slices.Concat(r.notices, view.PlanNotices(p.Plan))
}

// planFor returns the plan for a request, or why there is none. An error means that no machine could
// satisfy it.
func (s *Server) planFor(cmd fleet.CreateTask, m *fleet.Machine) (types.Preview, error) {
	var plan wire.Plan
	var err error
	s.cfg.Cluster.View(func(st *fleet.State) {
		err = st.CheckTask(cmd) // would creating the task be refused?
		if err == nil && m != nil && m.OutOfService != "" {
			err = st.CheckFree(m, cmd.Spec.Settings, s.cfg.Now())
		}
		if err == nil && m != nil && !cmd.Spec.OnlyErases() {
			err = st.CheckAddressesAreFree(m, s.cfg.Now())
		}
		if err == nil && m != nil {
			plan, err = st.MakePlan(m, cmd.Spec, st.Image(cmd.Spec.ImageName()))
		}
	})
	switch {
	case fleet.ErrorCode(err) == fleet.Invalid:
		return types.Preview{}, err
	case err != nil:
		return refusedPreview(err), nil
	case m == nil:
		return types.Preview{Problem: "machine " + cmd.TargetMAC + " has not been seen yet; the plan is created when it netboots"}, nil
	}
	p := types.Preview{Plan: view.DisplayPlan(m, &plan), Layout: view.LayoutOfPlan(&plan), PlanHash: plan.Hash(), Confirm: fleet.Confirm(&plan)}
	if cmd.Spec.NeedsImage() {
		p.Copies = s.copies().OfPlan(m, &plan)
	}
	s.plans.remember(p.PlanHash, p.Plan)
	return p, nil
}

// refusedPreview says why there is no plan.
func refusedPreview(err error) types.Preview {
	p := types.Preview{Problem: err.Error()}
	if refused, ok := errors.AsType[*fleet.Error](err); ok {
		p.Refusal = finding.Worded(refused.Finding)
	}
	return p
}

func (s *Server) decideTask(ctx context.Context, in *decideIn) (*taskOut, error) {
	if in.IfMatch != "" && in.IfMatch != "*" {
		if err := s.checkMatch(in); err != nil {
			return nil, err
		}
	}
	power, err := s.powerOfDecision(in)
	if err := cmp.Or(err, s.refuseApproval(ctx, in)); err != nil {
		return nil, err
	}
	_, err = s.cfg.Cluster.Propose(ctx, fleet.DecideTask{TaskID: in.ID, Power: power, Approved: in.Body.Approved, Restart: in.Body.Restart,
		PlanHash: in.Body.PlanHash, Notes: in.Body.Notes, By: who(ctx), ConfirmSerial: in.Body.ConfirmSerial, Disks: in.Body.Disks, CheckSerial: true, OverCap: in.Body.OverCap})
	if fleet.ErrorCode(err) == fleet.Precondition {
		return nil, s.stale(err, in.Body.PlanHash, s.planOf(in.ID))
	}
	return s.result(ctx, in.ID, err)
}

// powerOfDecision checks an approval, and returns what it lets LPMOS do to the power.
func (s *Server) powerOfDecision(in *decideIn) (fleet.PowerChange, error) {
	if !in.Body.Approved {
		return "", nil
	}
	if err := requirePlanHash(in.Body.PlanHash); err != nil {
		return "", err
	}
	t, m := s.findTask(in.ID, in.Body.Restart)
	return s.confirmedPower(in.Body.ShownPower, m, t != nil && t.Restart)
}

// checkMatch refuses a decision on a task that has changed. The final check is the plan's hash, which
// the rule compares.
func (s *Server) checkMatch(in *decideIn) error {
	var now string
	if t, _ := s.findTask(in.ID, in.Body.Restart); t != nil {
		now = etag(t)
	}
	switch now {
	case "":
		return noTask(in.ID)
	case in.IfMatch:
		return nil
	}
	return s.stale(&fleet.Error{Code: fleet.Precondition, Message: "task " + in.ID + " has changed; review it again",
		Changed: []string{"the current ETag is " + now}}, in.Body.PlanHash, s.planOf(in.ID))
}

func (s *Server) planOf(id string) (p *wire.Plan) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if t := st.Task(id); t != nil {
			p = t.Plan
		}
	})
	return p
}

func (s *Server) retryTask(ctx context.Context, in *startIn) (*taskOut, error) {
	t, m := s.findTask(in.ID, false)
	startsAgain := t != nil && t.NotStarted
	power, err := s.powerOfNewTask(in.shown(), m, in.Restart || (startsAgain && t.Restart), startsAgain)
	if err != nil {
		return nil, err
	}
	_, err = s.cfg.Cluster.Propose(ctx, fleet.RetryTask{TaskID: in.ID, By: who(ctx), PhoneToken: s.cfg.NewToken(), Restart: in.Restart, Power: power})
	return s.result(ctx, in.ID, err)
}

func (s *Server) scanTask(ctx context.Context, in *startIn) (*taskOut, error) {
	_, m := s.findTask(in.ID, false)
	power, err := s.confirmedPower(in.shown(), m, in.Restart)
	if err != nil {
		return nil, err
	}
	_, err = s.cfg.Cluster.Propose(ctx, fleet.ScanAgain{TaskID: in.ID, Power: power})
	return s.result(ctx, in.ID, err)
}

func (s *Server) deleteTask(ctx context.Context, in *taskID) (*nothing, error) {
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteTask{TaskID: in.ID})
	return nil, err
}
