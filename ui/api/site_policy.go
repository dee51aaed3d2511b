package api

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// sitePolicy has every value, defaults too.
func sitePolicy(st *fleet.State) *site.Policy {
	p, power := st.Policy(), st.PowerPolicy()
	return &site.Policy{SecondApprover: p.SecondApprover, ApprovalCap: new(p.ApprovalCap), ConfirmShutdowns: confirmShutdownsOf(p), Concerns: concernsOf(p),
		ApprovalWindowMinutes: new(int(p.ApprovalWindow / time.Minute)), ApprovalLifeMinutes: new(int(p.ApprovalLife / time.Minute)),
		PowerGapSeconds: new(int(power.Gap / time.Second)), SoftOffSeconds: new(int(power.SoftOff / time.Second)), KeepTasks: new(p.KeepTasks)}
}

func policyNumbers(p *site.Policy) []**int {
	return []**int{&p.ApprovalCap, &p.ApprovalWindowMinutes, &p.ApprovalLifeMinutes, &p.PowerGapSeconds, &p.SoftOffSeconds, &p.KeepTasks}
}

func withoutDefaults(p *site.Policy) *site.Policy {
	defaults := sitePolicy(fleet.NewState())
	for i, number := range policyNumbers(p) {
		if **number == **policyNumbers(defaults)[i] {
			*number = nil
		}
	}
	if p.SecondApprover == defaults.SecondApprover {
		p.SecondApprover = ""
	}
	if p.Concerns == defaults.Concerns {
		p.Concerns = ""
	}
	if p.ConfirmShutdowns == defaults.ConfirmShutdowns {
		p.ConfirmShutdowns = ""
	}
	return p
}

func withDefaults(p site.Policy) *site.Policy {
	defaults := sitePolicy(fleet.NewState())
	for i, number := range policyNumbers(&p) {
		*number = cmp.Or(*number, *policyNumbers(defaults)[i])
	}
	p.SecondApprover = cmp.Or(p.SecondApprover, defaults.SecondApprover)
	p.ConfirmShutdowns = cmp.Or(p.ConfirmShutdowns, defaults.ConfirmShutdowns)
	p.Concerns = cmp.Or(p.Concerns, defaults.Concerns)
	return &p
}

func (p *sitePlan) putPolicy() {
	was := sitePolicy(p.before)
	if p.want.Policy == nil {
		return
	}
	want := withDefaults(*p.want.Policy)
	if len(site.Compare(was, want)) == 0 {
		return
	}
	// To the handler, 0 means that the value stays.
	life := cmp.Or(*want.ApprovalLifeMinutes, -1)
	_, err := p.server.putPolicy(p.ctx, &policyIn{IfChangedAt: p.before.Policy().ChangedAt.Format(time.RFC3339Nano), Body: types.PolicyRequest{
		ApprovalCap: *want.ApprovalCap, ApprovalWindowMinutes: *want.ApprovalWindowMinutes, SecondApprover: want.SecondApprover, KeepTasks: want.KeepTasks,
		ApprovalLifeMinutes: life, PowerGapSeconds: want.PowerGapSeconds, SoftOffSeconds: want.SoftOffSeconds, ConfirmShutdowns: want.ConfirmShutdowns, Concerns: want.Concerns}})
	if refusal, is := err.(*fleet.Error); is && (refusal.Field == "approval_window" || refusal.Field == "approval_life") {
		refusal.Field += "_minutes"
	}
	if !p.failed(policyKind.key, err) {
		is := sitePolicy(p.trial.state)
		noteChange(p, policyKind, policyKind.key, "", was, is)
	}
}
