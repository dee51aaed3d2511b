package api

import (
	"maps"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// NetBox exports a device's serial number and primary addresses in one list, and its MACs in another. These functions
// give the same machine whichever list is imported first.

// netBoxNames finds machines by hostlist's NetBoxName, during one import.
type netBoxNames struct {
	*Server
	unnamed func() map[string][]*fleet.Machine
}

func (s *Server) newNetBoxNames() netBoxNames {
	return netBoxNames{s, sync.OnceValue(func() map[string][]*fleet.Machine {
		unnamed := map[string][]*fleet.Machine{}
		s.cfg.Cluster.View(func(st *fleet.State) {
			for _, m := range st.Machines() {
				if name := (hostlist.Host{Labels: m.Labels}).NetBoxName(); name != "" {
					unnamed[name] = append(unnamed[name], m)
				}
			}
		})
		return unnamed
	})}
}

// machine returns the only machine with a name, or nil.
func (s netBoxNames) machine(name string) *fleet.Machine {
	var found []*fleet.Machine
	if strings.HasPrefix(name, "(") {
		found = s.unnamed()[name]
	} else {
		s.cfg.Cluster.View(func(st *fleet.State) { found = st.MachinesByName(name) })
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

func (s netBoxNames) host(name string) hostlist.Host {
	m := s.machine(name)
	if m == nil {
		return hostlist.Host{}
	}
	return hostlist.Host{Address: m.Address, MACs: []string{m.AddressCard()}, Address6: m.Address6, BMC: s.bmcHostOf(m)}
}

func (s *Server) bmcHostOf(m *fleet.Machine) string {
	if s.cfg.BMCs == nil || m.BMC == "" {
		return m.BMC
	}
	return s.cfg.BMCs.HostOf(m.BMC)
}

// completeRows adds to NetBox's rows what their machines have from an earlier import.
func (s netBoxNames) completeRows(rows []hostlist.Row) {
	namesakes := map[string]int{}
	for _, row := range rows {
		namesakes[strings.ToLower(row.NetBoxName())]++
	}
	for i, row := range rows {
		if row.IsFromNetBox() && row.Problem == "" {
			s.completeRow(&rows[i], namesakes[strings.ToLower(row.NetBoxName())] > 1)
		}
	}
}

func (s netBoxNames) completeRow(row *hostlist.Row, hasNamesake bool) {
	named := s.machine(row.NetBoxName())
	// In NetBox, a name is unique only within a site and tenant.
	isAmbiguous := hasNamesake || (named != nil && isOtherDevice(named, *row))
	if isAmbiguous && len(row.MACs) == 0 && (row.Serial == "" || quirks.Placeholder(row.Serial)) {
		row.Problem = "the name may belong to another device, at another site or with another asset tag; " +
			"give this device a serial number or MAC address in NetBox"
		return
	}
	m := s.targetOf(*row)
	if m == nil {
		m = named
		if m == nil || isAmbiguous || !isOtherHalf(m, *row) {
			return
		}
		if row.Serial == "" {
			row.Serial = m.IDs.Serial
		} else {
			row.MACs = cardFirst(m.IDs.MACs, m.AddressCard())
		}
	}
	if row.BMC != "" && row.BMC == s.bmcHostOf(m) {
		row.BMC = m.BMC // NetBox does not know its protocol or port
	}
	if row.ColumnOf("macs") == "" {
		moveToPrimaryNIC(row, m)
	}
}

// isOtherDevice reports whether the labels show that a row is not about a machine.
func isOtherDevice(m *fleet.Machine, row hostlist.Row) bool {
	differs := func(label string) bool {
		ours, theirs := m.Labels[label], row.Labels[label]
		return ours != "" && theirs != "" && !strings.EqualFold(ours, theirs)
	}
	return differs("site") || differs("asset-tag")
}

// isOtherHalf reports whether one of a machine and a row of the same name has only a serial, and the other only MACs.
func isOtherHalf(m *fleet.Machine, row hostlist.Row) bool {
	switch {
	case !m.Expected():
		return false
	case row.Serial == "":
		return len(m.IDs.MACs) == 0
	}
	return m.IDs.Serial == "" && len(row.MACs) == 0
}

// moveToPrimaryNIC handles a device whose primary address an earlier list of interfaces gave to an additional NIC.
func moveToPrimaryNIC(row *hostlist.Row, m *fleet.Machine) {
	others := map[string]string{}
	maps.Copy(others, m.WaitingAddresses)
	maps.Copy(others, m.OtherAddresses)
	for mac, ip := range others {
		if ip == row.IP() && m.Address != "" {
			row.MACs = cardFirst(m.IDs.MACs, mac)
			row.OtherAddresses = map[string]string{mac: "", m.AddressCard(): m.IP()}
		}
	}
}

// whyNotProtected says why an active device cannot be added now, or is empty.
func (s *Server) whyNotProtected() (problem string) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if err := st.CheckLevel(fleet.LevelEvidence, "add a device that is active in NetBox without --adopt"); err != nil {
			problem = err.Error()
		}
	})
	return problem
}
