package api

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// BMCs is what the API needs from the node to store a BMC's settings.
type BMCs interface {
	// Seal encrypts a password for the log.
	Seal(password string) people.Secret
	// Unseal fails if the password was sealed with another cluster secret.
	Unseal(stored people.Secret) (string, error)
	// Matches reports whether stored is what Seal has made of this password.
	Matches(stored people.Secret, password string) bool
	// CheckAddress says why text is not a BMC's address.
	CheckAddress(text string) error
	// HostOf returns the name or IP address that is dialled for an address, or "".
	HostOf(address string) string
	// DriverOf describes the driver that an address chooses.
	DriverOf(address string) types.PowerDriver
	// NewAccount returns the user and the sealed password of the account that a machine's agent is to create.
	NewAccount(m *fleet.Machine) (user string, password people.Secret)
	// EnableIPMI enables IPMI over LAN on a machine's BMC, and reports whether anything had to change.
	EnableIPMI(ctx context.Context, machineID string) (changed bool, err error)
}

type powerIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.PowerRequest
}

type putBMCIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.BMCChange
}

type bmcNetworkIn struct {
	Network string `query:"network" maxLength:"64" required:"true"`
}

func (s *Server) powerRoutes() {
	route(s, http.MethodPost, "/machines/{id}/power", 200, auth.Holder, "Change or check a machine's power state; the result appears later in its power field", s.askPower)
	route(s, http.MethodPost, "/machines/{id}/dismiss-power-failure", 200, auth.Holder, "Dismiss a failed power action that is no longer wanted", s.dismissPowerFailure)
	route(s, http.MethodGet, "/machines/{id}/bmc", 200, auth.Admin, "Get a machine's BMC settings", s.getBMC)
	route(s, http.MethodPut, "/machines/{id}/bmc", 200, auth.Admin, "Update and test a machine's BMC settings", s.putBMC)
	route(s, http.MethodDelete, "/machines/{id}/bmc", 204, auth.Admin, "Delete a machine's BMC settings", s.deleteBMC)
	route(s, http.MethodPost, "/machines/{id}/bmc/enable-ipmi", 200, auth.Admin, "Enable IPMI over LAN through Redfish, which exposes BMC passwords to offline cracking", s.enableIPMI)
	route(s, http.MethodGet, "/bmc-networks", 200, auth.Admin, "List the allowed BMC networks", s.listBMCNetworks)
	route(s, http.MethodPut, "/bmc-networks", 200, auth.Admin, "Add or change a BMC network", s.putBMCNetwork)
	route(s, http.MethodDelete, "/bmc-networks", 204, auth.Admin, "Delete a BMC network", s.deleteBMCNetwork)
}

func (s *Server) askPower(ctx context.Context, in *powerIn) (*struct{ Body types.Machine }, error) {
	id, err := s.idOf(in.ID)
	if err != nil {
		return nil, err
	}
	r := in.Body
	ask := fleet.AskPower{MachineID: id, Action: r.Action, Hard: r.Hard, Netboot: r.Netboot, Erases: r.Erases, CancelInstall: r.CancelInstall}
	var shutdowns shutdownCount
	if r.Action == fleet.PowerOff || r.Action == fleet.PowerCycle {
		// The last reading may be minutes old. Whoever switches off one machine by name has counted it,
		// even if its BMC is not verified.
		shutdowns.machines = 1
	}
	if s.inEmergency(ctx) {
		if err := s.checkShutdowns(shutdowns, r.Shutdowns); err != nil {
			return nil, err
		}
		return s.emergencyPower(ctx, ask)
	}
	if err := cmp.Or(s.checkPower(ctx, ask), s.checkShutdowns(shutdowns, r.Shutdowns)); err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, id, func(string) fleet.Body { return ask })
}

// checkPower says why a request would be refused.
func (s *Server) checkPower(ctx context.Context, ask fleet.AskPower) (err error) {
	asked := fleet.Command{At: s.cfg.Now()}.AskedBy(fleet.OriginOf(ctx))
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckPower(ask, asked) })
	return err
}

func (s *Server) getBMC(_ context.Context, in *machineID) (*struct{ Body types.MachineBMC }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	v := types.MachineBMC{Address: m.BMC, User: m.BMCUser, HasPassword: m.Power.Password != "", Pin: m.Power.Pin, Claimed: m.ClaimedBMC()}
	v.Says = m.Power.Identity
	for _, k := range m.KeptBMCs {
		v.Kept = cmp.Or(v.Kept, &types.KeptBMCSettings{})
		v.Kept.Addresses = append(v.Kept.Addresses, k.Address)
	}
	if problem := m.Power.Problem; problem != nil {
		v.SeenPin, v.Says = problem.Seen, cmp.Or(problem.Identity, v.Says)
	} else if m.BMCUnverified() {
		v.Vouch = v.Says.Key()
	}
	return &struct{ Body types.MachineBMC }{v}, nil
}

func (s *Server) putBMC(ctx context.Context, in *putBMCIn) (_ *struct{ Body types.MachineBMC }, err error) {
	put := fleet.PutBMC{Address: in.Body.Address, User: in.Body.User, Pin: in.Body.Pin}
	if err := s.checkBMCAddress("address", put.Address); err != nil {
		return nil, err
	}
	if put.MachineID, err = s.idOf(in.ID); err != nil {
		return nil, err
	}
	if put.Password, err = s.seal(in.Body.Password); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, put); err != nil {
		return nil, err
	}
	return s.getBMC(ctx, &machineID{ID: put.MachineID})
}

func (s *Server) deleteBMC(ctx context.Context, in *machineID) (*nothing, error) {
	_, err := s.putBMC(ctx, &putBMCIn{ID: in.ID, Body: types.BMCChange{Address: new(""), User: new("")}})
	return nil, err
}

func (s *Server) enableIPMI(ctx context.Context, in *machineID) (*struct{ Body types.IPMIResult }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if s.cfg.BMCs == nil {
		return nil, types.NewProblem(http.StatusNotFound, "BMC control is not available on this node")
	}
	changed, err := s.cfg.BMCs.EnableIPMI(ctx, m.ID)
	return &struct{ Body types.IPMIResult }{types.IPMIResult{Changed: changed}}, err
}

// checkBMCAddress comes before the command, since a refused one is logged too, and a URL may hold a password.
func (s *Server) checkBMCAddress(field string, address *string) error {
	if address == nil || *address == "" || s.cfg.BMCs == nil {
		return nil
	}
	if err := s.cfg.BMCs.CheckAddress(*address); err != nil {
		return fieldProblem(field, err.Error())
	}
	return nil
}

// seal leaves an absent password absent, and an empty one empty.
func (s *Server) seal(password *string) (*people.Secret, error) {
	switch {
	case password == nil || *password == "":
		return (*people.Secret)(password), nil
	case s.cfg.BMCs == nil:
		return nil, types.NewProblem(http.StatusNotFound, "BMC control is not available on this node")
	}
	return new(s.cfg.BMCs.Seal(*password)), nil
}

// checkClaimedBMC refuses any address but the one that the admin was shown, and mistakes that a long list hides.
func (s *Server) checkClaimedBMC(m *fleet.Machine, shown string) (err error) {
	addr, err := netip.ParseAddr(m.ClaimedBMC())
	if err != nil {
		return types.NewProblem(http.StatusConflict, "machine "+m.Name+" did not report a BMC address; set it with lpmos machine bmc "+m.Name+" ADDRESS")
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		switch {
		case addr.String() != shown:
			err = types.NewProblem(http.StatusConflict, "machine "+m.Name+" reports BMC address "+addr.String()+", which is not the address you confirmed; check the address and confirm again")
		case addr.String() == m.AgentIP || st.MachineByAddress(addr.String()) != nil:
			err = types.NewProblem(http.StatusConflict, "machine "+m.Name+" reports BMC address "+addr.String()+", but that address belongs to a machine, not a BMC; do not confirm it")
		case st.BMCNetworkOf(addr) == nil:
			err = types.NewProblem(http.StatusConflict, "machine "+m.Name+" reports BMC address "+addr.String()+", which is not in any BMC network; add the network first with lpmos bmc-network add")
		}
	})
	return err
}

func bmcNetworkView(n *fleet.BMCNetwork) types.BMCNetwork {
	return types.BMCNetwork{Network: n.Network.String(), User: n.User, HasPassword: n.Password != "", Version: fleet.VersionOf(n)}
}

func (s *Server) listBMCNetworks(context.Context, *nothing) (*struct{ Body types.BMCNetworkList }, error) {
	list := types.BMCNetworkList{Networks: []types.BMCNetwork{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, n := range st.BMCNetworks() {
			list.Networks = append(list.Networks, bmcNetworkView(n))
		}
	})
	return &struct{ Body types.BMCNetworkList }{list}, nil
}

func (s *Server) putBMCNetwork(ctx context.Context, in *struct{ Body types.BMCNetworkChange }) (_ *struct{ Body types.BMCNetwork }, err error) {
	put := fleet.PutBMCNetwork{User: in.Body.User}
	if put.Network, err = parseBMCNetwork(in.Body.Network); err != nil {
		return nil, err
	}
	if put.Password, err = s.seal(in.Body.Password); err != nil {
		return nil, err
	}
	_, err = s.proposeChecked(ctx, put, func() (fleet.Body, error) {
		if !in.Body.Replace && !hasPrecondition(ctx) && s.replacesBMCLogin(put.Network, in.Body) {
			return nil, types.NewProblem(http.StatusConflict, "BMC network "+put.Network.String()+
				" already exists with different credentials; use --replace to overwrite them")
		}
		return put, nil
	})
	if err != nil {
		return nil, err
	}
	var out struct{ Body types.BMCNetwork }
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, n := range st.BMCNetworks() {
			if n.Network == put.Network {
				out.Body = bmcNetworkView(n)
			}
		}
	})
	return &out, nil
}

// replacesBMCLogin reports whether a change discards the username or password that a network has.
func (s *Server) replacesBMCLogin(network netip.Prefix, change types.BMCNetworkChange) bool {
	var old *fleet.BMCNetwork
	s.cfg.Cluster.View(func(st *fleet.State) { old = storedBMCNetwork(st, network) })
	switch {
	case old == nil:
		return false
	case change.User != nil && old.User != "" && old.User != strings.TrimSpace(*change.User):
		return true
	case change.Password == nil || old.Password == "":
		return false
	}
	return *change.Password == "" || !s.cfg.BMCs.Matches(old.Password, *change.Password)
}

func (s *Server) deleteBMCNetwork(ctx context.Context, in *bmcNetworkIn) (*nothing, error) {
	network, err := parseBMCNetwork(in.Network)
	if err == nil {
		_, err = s.proposeIf(ctx, fleet.DeleteBMCNetwork{Network: network})
	}
	return nil, err
}

// parseBMCNetwork also takes a single address.
func parseBMCNetwork(text string) (netip.Prefix, error) {
	text = strings.TrimSpace(text)
	if addr, err := netip.ParseAddr(text); err == nil {
		return addr.Prefix(addr.BitLen())
	}
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return network, fieldProblem("network", "invalid network; use CIDR notation, such as 10.0.9.0/24")
	}
	return network.Masked(), nil
}

func (s *Server) dismissPowerFailure(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.DismissPowerFailure{MachineID: id} })
}
