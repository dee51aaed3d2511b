package api

import (
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// actionCreateAccount is the action of POST /machines/actions that approves an account on each machine's BMC.
const actionCreateAccount = "create_bmc_account"

// accountStep approves an account on the BMC at the address that the admin was shown.
func (s *Server) accountStep(a types.MachinesAction, m *fleet.Machine) step {
	if m.BMCWorks() {
		return step{warning: "the BMC already has working credentials; to replace them, first run lpmos machine bmc " + m.Name + " --delete"}
	}
	shown := a.BMCs[m.ID]
	if err := s.checkClaimedBMC(m, shown); err != nil {
		return step{refusal: err}
	}
	if p := s.Presenter(); m.RunsAgent() && p.Now.Sub(p.LastHeard(m)) > view.Silence {
		return step{refusal: types.NewProblem(http.StatusConflict, "the agent on machine "+m.Name+" is not responding; boot the machine from the network and try again")}
	}
	var err error
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckBMCAccount(m, shown) })
	if err != nil {
		return step{refusal: err}
	}
	user, password := s.cfg.BMCs.NewAccount(m)
	return step{command: fleet.AskBMCAccount{MachineID: m.ID, ID: s.cfg.NewID(), Address: shown, User: user, Password: password, EnableIPMI: a.EnableIPMI}}
}
