package discover

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxLogins is how many hosts are visited at once. A password change mostly waits.
const maxLogins = 48

// visit is one login, and what came of it.
type visit struct {
	host
	user, password string
	ownAccount     bool // it is not that of the host's BMC network

	survey bmc.Survey
	err    error

	dial            bmc.Dialer
	sealed          people.Secret // the password, if it is stored for this BMC alone
	oldPassword     string        // set once the new password has been tried
	passwordChanged bool
	inUse           bool // by a machine that has another address for it
	ipmiEnabled     bool
	ipmiErr         error
}

// LogIn begins the logins. The agreement is in the audit before the first of them.
func (s *Service) LogIn(ctx context.Context, id string, login types.BMCLogin) (types.BMCDiscovery, error) {
	if err := fleet.CheckLabels(login.Labels); err != nil {
		return types.BMCDiscovery{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.takeForLogin(id)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	visits, err := d.agreedHosts(login.Hosts)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	if err := s.checkChanges(login, visits); err != nil {
		return types.BMCDiscovery{}, err
	}
	adopt := fleet.AdoptBMCs{RegionID: cmp.Or(d.Region, s.Region), Labels: login.Labels}
	s.Power.Cluster.View(func(st *fleet.State) { err = s.chooseAccounts(st, d, login, visits, &adopt) })
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	if err := s.propose(ctx, d, fleet.AllowBMCLogins{Hosts: len(visits)}); err != nil {
		return types.BMCDiscovery{}, err
	}
	if _, err := s.find(id); err != nil { // it was ended meanwhile
		return types.BMCDiscovery{}, err
	}
	d.State, d.Done, d.Total, d.Labels = shared.DiscoveryReading, 0, len(visits), login.Labels
	d.BMCs, d.hasChangedBMCs = nil, changesBMCs(login)
	origin := fleet.OriginOf(ctx) // changes to BMCs are audited in the admin's name
	s.working.Go(func() { s.read(fleet.WithOrigin(d.ctx, origin), d, login, visits, adopt) })
	return d.view(), nil
}

// takeForLogin also allows another login if the last one has achieved nothing, as with a mistyped password. If that one
// may have changed BMCs, its table is the only record of their new passwords, and has to stay.
func (s *Service) takeForLogin(id string) (*discovery, error) {
	d := s.open[id]
	if d != nil && d.State == shared.DiscoveryRead && d.Changes == 0 && !d.hasChangedBMCs {
		return s.take(id, shared.DiscoveryRead)
	}
	return s.take(id, shared.DiscoveryScanned)
}

func (d *discovery) agreedHosts(addresses []string) (visits []*visit, err error) {
	for _, address := range slices.Compact(slices.Sorted(slices.Values(addresses))) {
		i := slices.IndexFunc(d.hosts, func(h host) bool { return h.Address == address })
		if i < 0 {
			return nil, invalid("hosts", "%.80q did not respond to the scan; no password was sent", address)
		}
		if problem := d.hosts[i].Problem; problem != "" {
			return nil, invalid("hosts", "%s must be excluded: %s", address, problem)
		}
		visits = append(visits, &visit{host: d.hosts[i]})
	}
	slices.SortFunc(visits, func(a, b *visit) int { return byAddress(a.host, b.host) })
	return visits, nil
}

// chooseAccounts gives each visit its user and password, and decides where they will be stored. The account
// of a BMC network is never replaced, because other BMCs depend on it.
func (s *Service) chooseAccounts(st *fleet.State, d *discovery, login types.BMCLogin, visits []*visit, adopt *fleet.AdoptBMCs) error {
	user := strings.TrimSpace(login.User)
	around := networkAround(st, d.network)
	if d.storesEachPassword(login) && around == nil {
		adopt.Network = d.network // without credentials
	}
	if d.hasList {
		return useListedAccounts(login, visits)
	}
	if login.Password == "" {
		return s.useStoredAccounts(st, user, visits)
	}
	if around != nil {
		user = cmp.Or(user, around.User)
	}
	if user == "" {
		return invalid("user", "a username is required with the password")
	}
	for _, v := range visits {
		v.user, v.password = user, login.Password
	}
	if d.storesEachPassword(login) {
		return nil
	}
	adopt.User, adopt.Password = user, s.Power.Seal(login.Password)
	if around == nil || awaitsAccount(around, d.network, user) {
		adopt.Network = d.network
	}
	for _, v := range visits {
		n := st.BMCNetworkOf(v.place.At.Addr())
		inNewNetwork := adopt.Network.IsValid() && n == around
		v.ownAccount = !inNewNetwork && (n.User != user || s.unseal(n.Password) != login.Password)
	}
	return nil
}

// storesEachPassword reports whether the logins use factory passwords, which must not become a network's default.
func (d *discovery) storesEachPassword(login types.BMCLogin) bool {
	return d.hasList || login.NewPassword != ""
}

func useListedAccounts(login types.BMCLogin, visits []*visit) error {
	if login.Password != "" {
		return invalid("password", "a password cannot be combined with a delivery list")
	}
	for _, v := range visits {
		if v.listed == nil {
			return invalid("hosts", "%s must be excluded: it is already assigned to machine %s", v.Address, v.Machine)
		}
		v.user, v.password = v.listed.User, v.listed.Password
	}
	return nil
}

// awaitsAccount reports whether n is this very network, and has nothing that the account would replace.
func awaitsAccount(n *fleet.BMCNetwork, network netip.Prefix, user string) bool {
	return n.Network == network && n.Password == "" && cmp.Or(n.User, user) == user
}

func (s *Service) useStoredAccounts(st *fleet.State, user string, visits []*visit) error {
	for _, v := range visits {
		if n := st.BMCNetworkOf(v.place.At.Addr()); n != nil {
			v.user, v.password = n.User, s.unseal(n.Password)
		}
		if v.user == "" || v.password == "" {
			return invalid("password", "no credentials are stored for the BMC network containing %s; specify a username and password", v.Address)
		}
		if user != "" && user != v.user {
			return invalid("password", "the stored password belongs to another user; specify the password for %.60q", user)
		}
	}
	return nil
}

// unseal returns "" for a password that is not set, or whose cluster secret is gone.
func (s *Service) unseal(stored people.Secret) string {
	password, _ := s.Power.Unseal(stored)
	return password
}

func (s *Service) read(ctx context.Context, d *discovery, login types.BMCLogin, visits []*visit, adopt fleet.AdoptBMCs) {
	work := setup{Service: s, login: login, at: site{s.Power.Relay.Topology(), d.from, d.chosen}}
	s.Power.Cluster.View(func(st *fleet.State) { work.begun = begunChanges(st) })
	var logins errgroup.Group
	logins.SetLimit(maxLogins)
	for _, v := range visits {
		logins.Go(func() error {
			if d.ctx.Err() != nil {
				return nil
			}
			v.err = s.Power.Visit(ctx, d.from, v.place, func(dial bmc.Dialer) error { return work.visit(ctx, v, dial) })
			if d.storesEachPassword(login) {
				v.sealed = s.Power.Seal(v.password)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			d.Done++
			return nil
		})
	}
	_ = logins.Wait() // each visit keeps its own error
	if d.ctx.Err() != nil {
		return
	}

	var state *fleet.State
	s.Power.Cluster.View(func(st *fleet.State) { state = st.Clone() })
	rows := makeTable(state, visits, &adopt, s.NewID, site{s.Power.Relay.Topology(), d.from, d.chosen})
	s.mu.Lock()
	defer s.mu.Unlock()
	d.State, d.BMCs, d.adopt = shared.DiscoveryRead, rows, adopt
	d.Changes = len(adopt.BMCs)
	d.AddsNetwork = d.Changes > 0 && adopt.Network.IsValid()
}
