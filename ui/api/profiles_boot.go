package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// One-time boots. A profile that erases is an install without a preset, so these routes only translate for it.

type previewBootIn struct {
	ID        string   `path:"id" maxLength:"256"`
	Profile   string   `query:"profile" maxLength:"64" required:"true"`
	Disk      string   `query:"disk" maxLength:"256"`
	AlsoDisks []string `query:"also_disk,explode" maxItems:"8"`
}

type askBootIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.BootRequest
}

// bootDraft is what a request to boot a profile comes to.
type bootDraft struct {
	profile *fleet.Profile
	// create is the install, if the profile erases.
	create fleet.CreateTask
	// waiting is the same install, if it only lacks an approval. It has no ID if an earlier release stored it as a boot.
	waiting *fleet.Task
}

func (s *Server) draftBoot(m *fleet.Machine, b types.BootRequest) (d bootDraft, err error) {
	if slices.ContainsFunc(append([]string{b.Disk}, b.AlsoDisks...), func(disk string) bool { return !printable(disk, 256) }) {
		return d, fieldProblem("disk", "disk must be a serial number or WWN")
	}
	spec := fleet.SpecOf(fleet.Settings{Profile: b.Profile, Disk: cmp.Or(b.Disk, m.Disk), AlsoDisks: b.AlsoDisks})
	d.create = fleet.CreateTask{RegionID: cmp.Or(m.RegionID, s.cfg.Region), TargetMAC: m.TargetMAC(), Spec: spec, Restart: b.Restart, InAdvance: true}
	s.cfg.Cluster.View(func(st *fleet.State) {
		t, n := st.OpenTask(m), m.NextBoot
		if t != nil && t.Undecided() && t.Spec.Profile == b.Profile && t.BatchID == "" {
			isSame := t.Spec.Disk == spec.Disk && slices.Equal(t.Spec.AlsoDisks, spec.AlsoDisks)
			if isSame || t.FirstApproval != nil { // a second person approves what the first has asked for
				d.profile, d.waiting = st.Profile(b.Profile), t
				return
			}
		}
		if n != nil && n.Profile == b.Profile && !n.WantsBoot() {
			d.waiting = &fleet.Task{Status: wire.StatusPendingApproval, Spec: spec, Consent: n.Consent}
		}
		d.profile, err = st.CheckBoot(m, b.Profile)
		if err == nil && !d.profile.Erases {
			err = st.CheckValues(d.profile, m, nil)
		}
	})
	return d, err
}

func (s *Server) previewBoot(ctx context.Context, in *previewBootIn) (*struct{ Body types.BootPreview }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if err := s.checkHolderBoot(ctx, m, in.Profile); err != nil {
		return nil, err
	}
	if s.isEmergencyRescue(ctx, in.Profile) {
		return s.previewEmergencyRescue(m)
	}
	d, err := s.draftBoot(m, types.BootRequest{Profile: in.Profile, Disk: in.Disk, AlsoDisks: in.AlsoDisks})
	if err != nil {
		return nil, err
	}
	v := types.BootPreview{Profile: profileView(d.profile, false), RestartAsked: m.NextBoot != nil && m.NextBoot.Restart}
	v.Second.After = -1
	if d.profile.Erases {
		v.Preview, err = s.previewInstaller(ctx, m, d)
		v.ChosenDisks = d.profile.ChosenDisks(in.AlsoDisks)
		v.RestartAsked = d.waiting != nil && d.waiting.Restart
	}
	v.Start = s.bootStart(m, v.Plan != nil)
	return &struct{ Body types.BootPreview }{v}, err
}

func (s *Server) previewInstaller(ctx context.Context, m *fleet.Machine, d bootDraft) (p types.Preview, err error) {
	t := d.waiting
	if t != nil {
		shown := s.PresenterFor(auth.CallerOf(ctx)).Task(t, m) // another user may have given it user data
		p = types.Preview{Plan: shown.Plan, PlanHash: t.PlanHash, Confirm: shown.Confirm, Problem: t.Problem}
	} else {
		p, err = s.planFor(d.create, m)
		t = taskOfPreview(p, d.create.Spec)
		t.InAdvance = !m.RunsAgent()
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		p.Second = s.secondForTasks(ctx, st, t)
		if why := st.NotInAdvance(m); why != "" && !m.RunsAgent() && !m.Expected() && d.waiting == nil {
			p = types.Preview{Second: p.Second, Problem: "boot the agent first: " + why + "; run lpmos machine boot " + m.Name + " agent, then restart it"}
		}
	})
	if err == nil && p.Plan != nil {
		s.reviewOne(ctx, &batchDraft{rows: []*draftRow{{machine: m, task: t}}}, nil).addTo(&p)
		p.Warnings = append(p.Warnings, p.WillFail...) // this route has no allow_lockout, so it only warns
	}
	return p, err
}

func (s *Server) askBoot(ctx context.Context, in *askBootIn) (*struct{ Body types.Machine }, error) {
	b := in.Body
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if err := s.checkHolderBoot(ctx, m, b.Profile); err != nil {
		return nil, err
	}
	if s.isEmergencyRescue(ctx, b.Profile) {
		return s.emergencyRescue(ctx, m, b)
	}
	d, err := s.draftBoot(m, b)
	if err != nil {
		return nil, err
	}
	power, err := s.confirmedPower(b.ShownPower, m, b.Restart || (d.waiting != nil && d.waiting.Restart))
	if err != nil {
		return nil, err
	}
	ask := fleet.AskBoot{Power: power, ID: s.cfg.NewID(), MachineID: m.ID, Profile: b.Profile, Digest: b.Digest, Token: s.cfg.NewToken(), By: who(ctx), Restart: b.Restart}
	if d.profile.Erases {
		err = s.approveInstaller(ctx, m, d, b, ask)
	} else {
		_, err = s.cfg.Cluster.Propose(ctx, ask)
	}
	if err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: m.ID})
}

func (s *Server) approveInstaller(ctx context.Context, m *fleet.Machine, d bootDraft, b types.BootRequest, ask fleet.AskBoot) error {
	if b.Digest != "" && b.Digest != d.profile.Digest {
		return &fleet.Error{Code: fleet.Precondition, Message: "profile " + b.Profile + " changed since you reviewed it; review it again"}
	}
	if err := cmp.Or(requirePlanHash(b.PlanHash), s.judge(m, d.create.Spec.Settings).refusal); err != nil {
		return err
	}
	decision := fleet.Decision{PlanHash: b.PlanHash, Notes: b.Notes, By: ask.By, ConfirmSerial: b.ConfirmSerial, CheckSerial: true, OverCap: b.OverCap}
	now, _ := s.previewInstaller(ctx, m, d) // if there is no plan, the rule says why
	if now.Plan != nil {                    // this route has no field for it, and its callers have always seen every disk
		decision.Disks = len(now.Plan.Disks())
	}
	var cmd fleet.Body
	switch {
	case d.waiting == nil:
		create := d.create
		create.ID, create.PhoneToken, create.Power, create.Approve = ask.ID, ask.Token, ask.Power, &decision
		cmd = create
	case d.waiting.ID == "":
		ask.Approve = &decision
		cmd = ask
	default:
		cmd = fleet.DecideTask{TaskID: d.waiting.ID, Approved: true, Restart: b.Restart, Power: ask.Power, PlanHash: b.PlanHash,
			Notes: b.Notes, By: ask.By, ConfirmSerial: b.ConfirmSerial, CheckSerial: true, Disks: decision.Disks, OverCap: b.OverCap}
	}
	_, err := s.cfg.Cluster.Propose(ctx, cmd)
	if fleet.ErrorCode(err) == fleet.Precondition {
		return s.stale(err, b.PlanHash, now.Plan)
	}
	return err
}

func (s *Server) cancelBoot(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(s.CheckUse(ctx, m.ID), fleet.CheckHolderCancel(m, actorOf(ctx))); err != nil {
		return nil, err
	}
	if s.cancelEmergencyRescue(ctx, in.ID) {
		return s.getMachine(ctx, in)
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.CancelBoot{MachineID: id, By: who(ctx)}
	})
}
