package api

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A file says nothing about what it omits. NetBox's API has all of a device, so a value that is gone there goes here too.

// followNetBoxLabels removes the labels that an earlier import set, and notes those that this one sets. A label that
// somebody has added or changed since is theirs.
func followNetBoxLabels(r *types.MachineRecord, m *fleet.Machine) {
	listed := r.Labels
	r.Labels = map[string]string{}
	maps.Copy(r.Labels, listed)
	wasImported := map[string]bool{}
	for _, label := range m.NetBoxLabels {
		key, value, _ := strings.Cut(label, "=")
		wasImported[key] = true
		if listed[key] == "" && m.Labels[key] == value {
			r.Labels[key] = ""
		}
	}
	// An export or an earlier release has imported it, and neither notes its labels.
	isUntracked := m.NetBoxLabels == nil && m.Labels["status"] != ""
	for _, key := range slices.Sorted(maps.Keys(listed)) {
		if wasImported[key] || isUntracked || m.Labels[key] != listed[key] {
			r.NetBoxLabels = append(r.NetBoxLabels, key+"="+listed[key])
		}
	}
}

// followNetBoxAddresses takes from each machine the addresses that NetBox now has elsewhere, or has marked as not the
// machine's own. An address that NetBox merely lacks stays, because somebody may have set it here.
func (s *Server) followNetBoxAddresses(hosts []*listedHost) {
	heirs := map[netip.Addr]*listedHost{}
	bmcHeirs := map[string]*listedHost{}
	for _, h := range hosts {
		if !h.row.IsFromNetBoxAPI() {
			return
		}
		for _, ip := range h.listedIPs() {
			heirs[ip] = h
		}
		if h.record.BMC != nil {
			bmcHeirs[*h.record.BMC] = h
		}
	}
	delete(heirs, netip.Addr{})
	for _, h := range hosts {
		if h.target == nil {
			continue
		}
		h.giveUpAddresses(heirs)
		host := s.bmcHostOf(h.target)
		if heir := bmcHeirs[host]; heir != nil && h.record.BMC == nil {
			h.record.BMC = new("")
			heir.takes = append(heir.takes, "takes the BMC address "+host+" from machine "+h.target.Name)
		}
	}
}

func (h *listedHost) giveUpAddresses(heirs map[netip.Addr]*listedHost) {
	m, r := h.target, &h.record
	givesUp := func(address string) bool {
		ip := hostIP(address)
		heir := heirs[ip]
		if heir != nil && !slices.Contains(h.listedIPs(), ip) {
			heir.takes = append(heir.takes, "takes the IP address "+ip.String()+" from machine "+m.Name)
		}
		return heir != nil || slices.Contains(h.row.Unusable, ip.String())
	}
	if givesUp(m.Address) && r.Address == nil {
		r.Address = new("")
	}
	if givesUp(m.Address6) && r.Address6 == nil {
		r.Address6 = new("")
	}
	removed := map[string]string{}
	further := m.FurtherAddresses()
	for _, mac := range slices.Sorted(maps.Keys(further)) {
		if givesUp(further[mac]) {
			removed[mac] = ""
		}
	}
	maps.Copy(removed, r.OtherAddresses)
	r.OtherAddresses = removed
}

func (h *listedHost) listedIPs() []netip.Addr {
	ips := []netip.Addr{hostIP(h.row.Address), hostIP(h.row.Address6)}
	for _, address := range h.row.OtherAddresses {
		ips = append(ips, hostIP(address))
	}
	return ips
}

// hostIP is invalid for an empty or invalid address.
func hostIP(address string) netip.Addr {
	ip, _ := netip.ParseAddr(fleet.Record{Address: address}.IP())
	return ip
}
