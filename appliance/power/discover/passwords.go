package discover

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// entry is a row of a delivery list, with its MACs in the usual notation.
type entry struct {
	types.BMCPassword
	addr  netip.Addr
	port  int
	hosts int // that claim it
}

// MatchPasswords assigns the rows of a delivery list to the scanned hosts. It contacts none of them.
func (s *Service) MatchPasswords(id string, list []types.BMCPassword) (types.BMCDiscovery, error) {
	entries, err := entriesOf(list)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.take(id, shared.DiscoveryScanned)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	if d.hasList {
		return types.BMCDiscovery{}, invalid("passwords", "this discovery already has a delivery list; start a new discovery")
	}
	d.hasList = true
	d.UnmatchedLines = matchHosts(d.hosts, entries)
	s.Power.Cluster.View(func(st *fleet.State) {
		for i := range d.hosts {
			d.hosts[i].HasListedPassword = s.hasListedPassword(st, &d.hosts[i], entries)
		}
	})
	return d.view(), nil
}

// hasListedPassword recognizes a BMC that is already in use with its factory password, as after an import.
func (s *Service) hasListedPassword(st *fleet.State, h *host, entries []*entry) bool {
	if h.Machine == "" {
		return false
	}
	return slices.ContainsFunc(st.MachinesByName(h.Machine), func(m *fleet.Machine) bool {
		stored := s.unseal(m.Power.Password)
		return slices.ContainsFunc(entries, func(e *entry) bool { return e.Password == stored && e.matchOf(h) != "" })
	})
}

// entriesOf quotes no value in its errors, because a password may be in the wrong column.
func entriesOf(list []types.BMCPassword) (entries []*entry, err error) {
	for i, row := range list {
		e := &entry{BMCPassword: row}
		e.Line = cmp.Or(row.Line, i+1)
		e.User = strings.TrimSpace(row.User)
		if e.User == "" || e.Password == "" {
			return nil, invalid("passwords", "line %d needs both a username and a password", e.Line)
		}
		macs := append([]string{row.BMCMAC}, row.OtherMACs...)
		for i, text := range macs {
			macs[i], err = wire.ParseMAC(text)
			if err != nil && text != "" {
				return nil, invalid("passwords", "line %d has an invalid MAC address; use the format 52:54:00:12:34:56", e.Line)
			}
		}
		e.BMCMAC, e.OtherMACs = macs[0], macs[1:]
		address, _ := bmc.ParseAddress(row.Address) // only an IP address can match a host
		e.addr, _ = netip.ParseAddr(address.Host)
		e.port = address.Port
		entries = append(entries, e)
	}
	return entries, nil
}

// matchHosts gives each host its credentials or a problem, and returns the lines that no host claims.
func matchHosts(hosts []host, entries []*entry) (unmatched []int) {
	claimed := make([][]*entry, len(hosts))
	for i := range hosts {
		for _, e := range entries {
			if e.matchOf(&hosts[i]) != "" {
				claimed[i] = append(claimed[i], e)
				e.hosts++
			}
		}
	}
	for i := range hosts {
		h := &hosts[i]
		if h.Problem != "" || h.Machine != "" {
			continue
		}
		h.Problem = whyNoPassword(claimed[i])
		h.Ambiguous = h.Problem != "" && len(claimed[i]) > 0
		if h.Problem == "" {
			h.listed = claimed[i][0]
			h.Line = h.listed.Line
			h.MatchedBy = h.listed.matchOf(h)
		}
	}
	for _, e := range entries {
		if e.hosts == 0 {
			unmatched = append(unmatched, e.Line)
		}
	}
	return unmatched
}

func whyNoPassword(claimed []*entry) string {
	if len(claimed) == 0 {
		return "no matching row in the delivery list"
	}
	first := claimed[0]
	for _, e := range claimed {
		if e.hosts > 1 {
			return fmt.Sprintf("%d hosts match line %d of the delivery list", e.hosts, e.Line)
		}
		if e.User != first.User || e.Password != first.Password {
			return fmt.Sprintf("matches lines %d and %d of the delivery list, which have different credentials", first.Line, e.Line)
		}
	}
	return ""
}

// matchOf says what connects a host with the row, or returns "".
func (e *entry) matchOf(h *host) string {
	c := h.claims
	other := slices.IndexFunc(e.OtherMACs, h.claimsMAC)
	switch {
	case differ(c.Serial, e.Serial):
		return "" // the row is about another server, whatever else agrees
	case c.Serial != "" && strings.EqualFold(c.Serial, e.Serial):
		return "serial " + c.Serial
	case h.claimsMAC(e.BMCMAC):
		return "MAC " + e.BMCMAC
	case other >= 0:
		return "MAC " + e.OtherMACs[other]
	case e.UUID != "" && c.UUID != "" && fleet.SameUUID(c.UUID, e.UUID):
		return "UUID " + c.UUID
	case e.BMCMAC != "" && e.BMCMAC == h.leasedTo:
		return "DHCP lease of " + e.BMCMAC
	case differ(cmp.Or(c.MAC, h.leasedTo), e.BMCMAC):
		return "" // another BMC has the listed address now
	case e.addr == h.place.At.Addr() && (e.port == 0 || e.port == int(h.place.At.Port())):
		return "IP address"
	}
	return ""
}

func (h *host) claimsMAC(mac string) bool {
	return mac != "" && (mac == h.claims.MAC || mac == h.macInUUID)
}

func differ(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

// macInUUID reads the last group of a UUID as a MAC, or returns "".
func macInUUID(uuid string) string {
	mac, _ := wire.ParseMAC(uuid[strings.LastIndex(uuid, "-")+1:])
	return mac
}
