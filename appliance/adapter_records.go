package appliance

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

// record returns what netboot needs of a machine's record.
func (f fleetAdapter) record(mac string) netboot.Record {
	var m *fleet.Machine
	leasedToAnother := false
	var own netip.Addr
	f.cluster.View(func(s *fleet.State) {
		m = s.MachineByMAC(mac)
		for _, l := range s.LongLeasesOf(mac) {
			if m == nil && s.MachineByAddress(l.Address) == nil {
				own, _ = netip.ParseAddr(l.Address) // the rules have checked it
			}
		}
		leasedToAnother = m != nil && s.LeaseOfAnother(reservedFor(m, mac).Address, m, f.now()) != nil
	})
	if m == nil { // a forgotten machine's own lease is no reason to keep its reservation from it
		return netboot.Record{Shared: netboot.Reservation{Addr: own}}
	}
	reserved := reservedFor(m, mac)
	shared := netboot.Reservation{Machine: mac, Options: machineOptions(reserved.DHCP)}
	if reserved.Address != "" && !leasedToAnother {
		shared.Addr, _ = netip.ParseAddr(reserved.Address) // the rules have checked it
	}
	otherPorts := slices.DeleteFunc(m.BondOf(mac), func(port string) bool { return port == mac })
	record := netboot.Record{Options: machineOptions(m.DHCPFor(mac)), Shared: shared, Bond: otherPorts}
	if m.Replaced != nil && m.Replaced.Address == m.AddressOf(mac) {
		record.Replaced = m.Replaced.MACs
	}
	return record
}

// reservedFor returns what a node's configuration reserves for a NIC, or else for another port of its bond.
func reservedFor(m *fleet.Machine, mac string) fleet.Reserved {
	if own, found := m.Reserved[mac]; found || m.BondMACs == "" {
		return own
	}
	for _, port := range m.BondOf(mac) {
		if reserved, found := m.Reserved[port]; found {
			return reserved
		}
	}
	return fleet.Reserved{}
}

// machineOptions reads options that were checked when they were set. If two edits have crossed and left
// some that do not fit together, the network's options apply.
func machineOptions(values map[string]string) netboot.Options {
	if len(values) == 0 {
		return netboot.Options{}
	}
	options, err := config.ParseMachineOptions(values)
	if err != nil {
		return netboot.Options{}
	}
	return options
}

// checkMachineOptions says what is wrong with the DHCP options of a record.
func checkMachineOptions(values map[string]string) error {
	_, err := config.ParseMachineOptions(values)
	return err
}

// reservationsByMAC returns the current reservations that specify a MAC. If a MAC has several reservations, the last one
// wins, as in package netboot.
func (n *node) reservationsByMAC() map[string]fleet.Reservation {
	byMAC := map[string]fleet.Reservation{}
	for _, r := range n.live.Load().cfg.Reservations {
		mac, isMAC := netboot.ParseMAC(r.Machine)
		parsed, err := r.Netboot()
		if isMAC && err == nil {
			byMAC[mac] = fleet.Reservation{Address: parsed.Addr.String(), DHCP: r.MachineOptions()}
		}
	}
	return byMAC
}
