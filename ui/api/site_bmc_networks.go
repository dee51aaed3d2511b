package api

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/site"
)

func siteBMCNetwork(n *fleet.BMCNetwork) *site.BMCNetwork {
	if n == nil {
		return nil
	}
	name := n.Network.String()
	return &site.BMCNetwork{Network: name, User: n.User, Password: secretFile(bmcNetworkKind, name, string(n.Password))}
}

func storedBMCNetwork(st *fleet.State, network netip.Prefix) *fleet.BMCNetwork {
	for _, n := range st.BMCNetworks() {
		if n.Network == network {
			return n
		}
	}
	return nil
}

func (p *sitePlan) putBMCNetworks() {
	var listed []netip.Prefix
	for i, want := range p.want.BMCNetworks {
		path := site.Item(bmcNetworkKind.key, i)
		network, err := parseBMCNetwork(want.Network)
		if p.failed(path, err) {
			continue
		}
		if slices.Contains(listed, network) {
			p.refuse(path+".network", "BMC network %s is declared twice", network)
		}
		listed = append(listed, network)
		want.User = strings.TrimSpace(want.User)
		old := storedBMCNetwork(p.before, network)
		password := p.password(path+".password", want.Password, cmp.Or(old, &fleet.BMCNetwork{}).Password)
		if old != nil && old.User == want.User && old.Password == password {
			continue
		}
		if !p.failed(path, p.propose(fleet.PutBMCNetwork{Network: network, User: &want.User, Password: &password})) {
			noteChange(p, bmcNetworkKind, path, network.String(), siteBMCNetwork(old), siteBMCNetwork(storedBMCNetwork(p.trial.state, network)))
		}
	}
}

func (p *sitePlan) pruneBMCNetworks() {
	listedName := func(n site.BMCNetwork) string {
		network, _ := parseBMCNetwork(n.Network) // a wrong one has been noted
		return network.String()
	}
	others := unlisted(p.before.BMCNetworks(), func(n *fleet.BMCNetwork) string { return n.Network.String() }, p.want.BMCNetworks, listedName)
	staying := slices.DeleteFunc(p.trial.state.BMCNetworks(), func(n *fleet.BMCNetwork) bool { return slices.Contains(others, n.Network.String()) })
	p.pruneKind(bmcNetworkKind, p.want.BMCNetworks != nil, others, func(i int) removal {
		network := storedBMCNetwork(p.before, netip.MustParsePrefix(others[i]))
		return removal{inUse: p.useOfBMCNetwork(network, staying), remove: p.proposing(fleet.DeleteBMCNetwork{Network: network.Network})}
	})
}
