package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type policyOut struct{ Body types.ErasePolicy }

type policyIn struct {
	IfChangedAt string `query:"if_changed_at" maxLength:"64" doc:"The policy's changed_at value when you read it, or never if it had none. Returns 412 if the policy changed since then"`
	Body        types.PolicyRequest
}

// seen returns IfChangedAt as a time, or nil if it was not given.
func (in *policyIn) seen() (*time.Time, error) {
	switch in.IfChangedAt {
	case "":
		return nil, nil
	case "never":
		return &time.Time{}, nil
	}
	at, err := time.Parse(time.RFC3339, in.IfChangedAt)
	if err != nil {
		return nil, types.NewProblem(http.StatusBadRequest, "if_changed_at must be the policy's changed_at value or \"never\"")
	}
	return &at, nil
}

func (s *Server) policyRoutes() {
	route(s, http.MethodPost, "/machines/{id}/protect", 200, auth.Operator, "Protect a machine from installs and removal", s.protect(true))
	route(s, http.MethodPost, "/machines/{id}/unprotect", 200, auth.Admin, "Unprotect a machine", s.protect(false))
	route(s, http.MethodPost, "/machines/{id}/release", 200, auth.Operator, "Allow a machine that is blocked from network booting to boot the agent again", s.releaseMachine)
	route(s, http.MethodPost, "/tasks/{id}/release", 200, auth.Operator, "Allow a task's machine that is blocked from network booting to boot the agent again", s.releaseTask)
	route(s, http.MethodGet, "/policy", 200, auth.Viewer, "Get the approval policy", s.getPolicy)
	route(s, http.MethodPut, "/policy", 200, auth.Admin, "Change the approval policy", s.putPolicy)
}

func (s *Server) protect(protected bool) func(context.Context, *machineID) (*struct{ Body types.Machine }, error) {
	return func(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
		return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
			return fleet.ProtectMachine{MachineID: id, Protected: protected, By: who(ctx)}
		})
	}
}

func (s *Server) releaseMachine(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	m, _ := s.machine(in.ID) // changeMachine reports an unknown machine
	if err := checkRelease(m); err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.ReleaseHold{MachineID: id, By: who(ctx)}
	})
}

func (s *Server) releaseTask(ctx context.Context, in *taskID) (*taskOut, error) {
	_, err := s.cfg.Cluster.Propose(ctx, fleet.ReleaseHold{TaskID: in.ID, By: who(ctx)})
	return s.result(ctx, in.ID, err)
}

func (s *Server) getPolicy(context.Context, *nothing) (*policyOut, error) {
	var p fleet.Policy
	var power fleet.PowerPolicy
	s.cfg.Cluster.View(func(st *fleet.State) { p, power = st.Policy(), st.PowerPolicy() })
	return &policyOut{types.ErasePolicy{PolicyRequest: types.PolicyRequest{ApprovalCap: p.ApprovalCap, ApprovalWindowMinutes: int(p.ApprovalWindow.Minutes()), SecondApprover: p.SecondApprover,
		PowerGapSeconds: new(int(power.Gap.Seconds())), SoftOffSeconds: new(int(power.SoftOff.Seconds())),
		ConfirmShutdowns:    confirmShutdownsOf(p),
		Concerns:            concernsOf(p),
		KeepTasks:           &p.KeepTasks,
		ApprovalLifeMinutes: int(p.ApprovalLife.Minutes())}, By: p.By, ChangedAt: p.ChangedAt, Version: fleet.VersionOf(&p)}}, nil
}

func (s *Server) putPolicy(ctx context.Context, in *policyIn) (*policyOut, error) {
	life := time.Duration(in.Body.ApprovalLifeMinutes) * time.Minute
	seen, err := in.seen()
	if err != nil {
		return nil, err
	}
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckApprovalLife(life) })
	if err != nil {
		return nil, err
	}
	_, err = s.proposeChecked(ctx, fleet.PutPolicy{}, func() (_ fleet.Body, stale error) {
		// The command leaves out the values that this node already has. If the caller read a newer policy on another
		// node, that would drop a change back to the older value.
		s.cfg.Cluster.View(func(st *fleet.State) { stale = st.CheckVersion(fleet.PutPolicy{}, fleet.OriginOf(ctx).IfVersion) })
		return fleet.PutPolicy{
			IfChangedAt: seen, By: who(ctx), ApprovalLife: life, ApprovalCap: in.Body.ApprovalCap,
			ApprovalWindow:   time.Duration(in.Body.ApprovalWindowMinutes) * time.Minute,
			SecondApprover:   in.Body.SecondApprover,
			ConfirmShutdowns: s.changedConfirmShutdowns(in.Body.ConfirmShutdowns),
			RefuseConcerns:   s.changedConcerns(in.Body.Concerns),
			KeepTasks:        s.changedKeepTasks(in.Body.KeepTasks),
			Power:            s.changedPower(in.Body),
		}, stale
	})
	if err != nil {
		return nil, err
	}
	return s.getPolicy(ctx, nil)
}

// confirmShutdownsOf applies the default, always, until a policy is saved. A saved policy keeps its value, because the
// stored flag does not tell whether somebody chose interactive.
func confirmShutdownsOf(p fleet.Policy) string {
	if p.ConfirmShutdowns || p.ChangedAt.IsZero() {
		return shared.ConfirmAlways
	}
	return shared.ConfirmInteractive
}

// changedConfirmShutdowns returns nil if the stored flag stays. The first save has to store the default.
func (s *Server) changedConfirmShutdowns(asked string) *bool {
	p := s.currentPolicy()
	always := cmp.Or(asked, confirmShutdownsOf(p)) == shared.ConfirmAlways
	if always == p.ConfirmShutdowns && !p.ChangedAt.IsZero() {
		return nil
	}
	return &always
}

// The values of Concerns.
const (
	ConcernsWarn   = "warn"
	ConcernsRefuse = "refuse"
)

func concernsOf(p fleet.Policy) string {
	if p.RefuseConcerns {
		return ConcernsRefuse
	}
	return ConcernsWarn
}

// changedConcerns returns nil unless the value changes, as changedPower does.
func (s *Server) changedConcerns(asked string) *bool {
	if asked == "" || asked == concernsOf(s.currentPolicy()) {
		return nil
	}
	return new(asked == ConcernsRefuse)
}

// changedKeepTasks returns nil unless the value changes, as changedPower does.
func (s *Server) changedKeepTasks(asked *int) *int {
	if asked == nil || *asked == s.currentPolicy().KeepTasks {
		return nil
	}
	return asked
}

// changedPower returns nil unless a value changes: clients send back what they have read.
func (s *Server) changedPower(wish types.PolicyRequest) *fleet.PowerPolicy {
	var old fleet.PowerPolicy
	s.cfg.Cluster.View(func(st *fleet.State) { old = st.PowerPolicy() })
	p := old
	if wish.PowerGapSeconds != nil {
		p.Gap = time.Duration(*wish.PowerGapSeconds) * time.Second
	}
	if wish.SoftOffSeconds != nil {
		p.SoftOff = time.Duration(*wish.SoftOffSeconds) * time.Second
	}
	if p == old {
		return nil
	}
	return &p
}

// requirePlanHash refuses an approval that names no plan. The rule compares the hash, because this
// node's state may be out of date.
func requirePlanHash(planHash string) error {
	if planHash == "" {
		return types.NewProblem(http.StatusPreconditionRequired, "nothing was approved: set plan_hash to the hash of the plan you reviewed")
	}
	return nil
}
