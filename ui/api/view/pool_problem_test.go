package view

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAMemberSaysWhyItIsNotFree(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*fleet.Machine){
		"cannot power on: wrong password": func(m *fleet.Machine) {
			m.Power.State = fleet.PowerOff
			m.Power.Problem = &fleet.PowerProblem{Kind: fleet.ProblemPassword, Text: "wrong password"}
		},
		"disk LOST went missing": func(m *fleet.Machine) {
			m.Membership.State = fleet.PoolReturning
			m.MissingDisks = []wire.DiskID{{Serial: "LOST"}}
		},
	} {
		m := &fleet.Machine{Name: "web-1", Inventory: &wire.Inventory{},
			Membership: &fleet.Membership{Pool: "lab", State: fleet.PoolFree, Approval: &fleet.Approval{}}}
		change(m)
		got := Presenter{}.Member(m, nil, types.InstallVerdict{})
		if got.State == types.MemberFree || !strings.Contains(got.Problem, want) {
			t.Errorf("got %s with problem %q, want the problem %q", got.State, got.Problem, want)
		}
	}
}
