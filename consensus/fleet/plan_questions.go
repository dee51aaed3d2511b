package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// asksForPlans is a command whose rule may ask the planner. askForPlans asks all that apply will, and changes
// nothing. Asking more does no harm.
type asksForPlans interface {
	askForPlans(s *State, c Command)
}

func (b CreateTask) askForPlans(s *State, c Command) {
	if s.CheckTask(b) == nil {
		t := newTask(b, c.At)
		b.planInAdvance(s, t, s.attach(t, s.targetOf(t.TargetMAC, b.MachineID)))
	}
}

func (b RetryTask) askForPlans(s *State, _ Command) {
	t, err := s.task(b.TaskID)
	if err == nil && !t.Open() {
		t.Consent = Consent{Restart: b.Restart}
		s.attach(t, s.targetOf(t.TargetMAC, t.MachineID))
	}
}

func (b DecideTask) askForPlans(s *State, _ Command) {
	if t := s.tasks[b.TaskID]; t != nil && b.Approved && (b.Restart || s.ImpliesRestart(t)) {
		s.WithRestart(t)
	}
}

func (b CreateBatch) askForPlans(s *State, c Command) {
	if b.check(s) != nil {
		return
	}
	s.askEach(len(b.Plans), func(s *State, i int) { b.askForRow(s, b.Plans[i], c) })
	_ = s.checkSpec(SpecOf(b.Settings))
}

// askForRow asks what Draft will. For a waiting agent without a task that is one plan, and nothing has to be
// built or hashed to learn so.
func (b CreateBatch) askForRow(s *State, p BatchPlan, c Command) {
	m := s.machines[p.MachineID]
	if m == nil || !m.RunsAgent() || s.OpenTask(m) != nil {
		_, _, _ = s.Draft(b, p, c.At)
		return
	}
	spec, err := s.DraftSpec(b, p, m)
	img := s.images[spec.ImageName()]
	if err == nil && (img != nil || !spec.NeedsImage()) {
		_, _ = s.makePlan(m, spec, img, nil)
	}
}

func (d DecideBatch) askForPlans(s *State, _ Command) {
	b := s.batches[d.ID]
	if b == nil || d.Action != BatchApprove {
		return
	}
	approved := map[string]bool{}
	for _, p := range d.Plans {
		approved[p.MachineID] = p.PlanHash != ""
	}
	for _, item := range b.Items {
		if approved[item.MachineID] {
			s.Approvable(item, d.Restart)
		}
	}
}

func (b ReportMachine) askForPlans(s *State, c Command) {
	b, ids := b.tidied(s.level)
	if len(ids.MACs) == 0 {
		return
	}
	known, question := s.identify(&ids, b)
	m := *cmp.Or(known, &Machine{ID: b.NewID, Name: s.firstName(b.NewID, ids)})
	m.IDs = ids
	t := s.taskOfReport(&m)
	plansTask := t != nil && t.Open() && t.Status != wire.StatusInstalling
	if question != "" || !plansTask && m.NextBoot == nil {
		return
	}
	compared, err := b.comparedWith(known)
	if err != nil {
		return // apply refuses the report
	}
	b.Inventory.Uplink, b.Inventory.Host = s.surveyAfter(known, b)
	s.takeReport(&m, b, ids, c.At)
	m.useTicket(b.Ticket)
	t = s.followHash(known, &m, compared, t)
	s.askForBootPlan(&m, m.NextBoot)
	if plansTask {
		s.replan(t.clone(), &m)
	}
}

func (b NoteReadings) askForPlans(s *State, c Command) {
	s.askWithAdvice(b.SessionHash, func(m *Machine) { m.Readings = &DatedReadings{At: c.At, Readings: b.Readings} })
}

func (b NoteCheck) askForPlans(s *State, c Command) {
	s.askWithAdvice(b.SessionHash, func(m *Machine) { m.Checked = &DatedCheck{At: c.At, CheckResult: b.Result} })
}

// askWithAdvice asks what followReadings will, once the machine with that session has been changed.
func (s *State) askWithAdvice(session string, change func(*Machine)) {
	old := s.MachineBySession(session)
	if old == nil {
		return
	}
	if t := s.tasks[old.TaskID]; t != nil && t.Undecided() {
		m := *old
		change(&m)
		s.replan(t.clone(), &m)
	}
}

func (b AskBoot) askForPlans(s *State, _ Command) {
	if m := s.machines[b.MachineID]; m != nil {
		s.askForBootPlan(m, &NextBoot{Profile: b.Profile, Disk: b.Disk, AlsoDisks: b.AlsoDisks})
		s.askForBootPlan(m, m.NextBoot) // this may be its second approval
	}
}

func (b TakeBoot) askForPlans(s *State, _ Command) {
	if m := s.MachineByMAC(b.MAC); m != nil {
		s.askForBootPlan(m, m.NextBoot)
	}
}

// askForBootPlan asks for the plan of a request, which may be nil.
func (s *State) askForBootPlan(m *Machine, n *NextBoot) {
	if n == nil {
		return
	}
	if p := s.Profile(n.Profile); p != nil && p.Erases {
		_, _ = s.BootPlan(m, p, n)
	}
}

// The rules below store as they go, so they are tried on a copy. That takes time in a large fleet, and is left
// out if no plan is at stake.

func (b PutMachines) askForPlans(s *State, c Command) {
	if slices.ContainsFunc(b.Edits, s.mayChangePlan) {
		_, _ = b.apply(s.Clone(), c)
	}
}

func (b AssignAddress) askForPlans(s *State, c Command) {
	if s.hasOpenPlan(s.machines[b.MachineID]) {
		_, _ = b.apply(s.Clone(), c)
	}
}

func (b DescribeImage) askForPlans(s *State, c Command) {
	if img := s.images[b.Name]; img != nil && len(s.plannedWith(img)) > 0 {
		_, _ = b.apply(s.Clone(), c)
	}
}

// mayChangePlan counts an edit whose machine is unclear, since an edit before it may settle that.
func (s *State) mayChangePlan(e MachineEdit) bool {
	m, unclear := s.editTarget(e)
	return unclear != nil || s.hasOpenPlan(m) || s.hasOpenPlan(s.machines[e.NameFrom]) || s.hasOpenPlan(s.machines[e.AddressFrom])
}

// hasOpenPlan reports whether the machine, which may be nil, has a task that is planned and has yet to start.
func (s *State) hasOpenPlan(m *Machine) bool {
	if m == nil {
		return false
	}
	t := s.tasks[m.TaskID]
	return t != nil && (t.Undecided() || t.Status == wire.StatusApproved)
}
