package hostnet

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
)

// Status says whether the host lets a node serve an interface.
type Status struct {
	// NIC is what to serve. If Err is set, it has index 0 and the addresses that were last served, if any.
	NIC netboot.NIC
	// Err is why the interface cannot be opened. A link that is down can be.
	Err error
	// MayBeTypo means that nothing shows the host to be at fault for Err, so a node must not start.
	MayBeTypo bool
	Report    service.Report
}

// Inspect compares an interface's settings with its NIC. It remembers an interface that can be served.
func (u *Used) Inspect(in netboot.Interface, nic netboot.NIC) Status {
	if in.Mode == netboot.ModeOff { // in ipv6 mode, the NIC's IPv4 addresses are not served
		nic.Addresses = nil
		return Status{NIC: nic, Report: service.Report{Service: service.Network, Subject: in.Name, State: service.OK}}
	}
	last, wasUsed := u.Interfaces[in.Name]
	last, _ = netboot.PrimaryFirst(in, last) // none if the settings have changed and no longer fit them

	own, err := netboot.PrimaryFirst(in, nic.Addresses)
	switch {
	case nic.Index == 0:
		err = netboot.MissingInterface(in.Name)
	case in.Mode == netboot.ModeObserve && len(nic.Addresses) == 0:
		err = nil // observing needs no address
	}
	if err != nil {
		// If neither the current nor the last addresses fit the settings, it is the settings that have changed.
		badSettings := (len(nic.Addresses) > 0 && last == nil) || netboot.CheckNetworks(in, netip.Prefix{}) != nil
		return Status{
			NIC: netboot.NIC{Addresses: last}, Err: err, MayBeTypo: !wasUsed || badSettings,
			Report: reportUnusable(in, nic, last),
		}
	}

	nic.Addresses = own
	served, lost := servedAddresses(in, own, last)
	u.setInterface(in.Name, slices.Concat(served, lost))
	return Status{NIC: nic, Report: reportUsable(in, nic, lost)}
}

// servedAddresses returns the addresses of own at which machines are served. lost has the last addresses in
// additional networks that are no longer attached, which would otherwise pass for relayed networks.
func servedAddresses(in netboot.Interface, own, last []netip.Prefix) (served, lost []netip.Prefix) {
	if len(own) == 0 {
		return nil, nil
	}
	served = append(served, own[0])
	for _, network := range in.Networks {
		if len(network.Relays) > 0 {
			continue
		}
		isInside := func(p netip.Prefix) bool { return network.Prefix.Contains(p.Addr()) }
		if i := slices.IndexFunc(own, isInside); i >= 0 {
			served = append(served, own[i])
		} else if i := slices.IndexFunc(last, isInside); i >= 0 {
			lost = append(lost, last[i])
		}
	}
	return served, lost
}

// InterfaceDown reports an interface that is not served.
func InterfaceDown(name, cause, fix string) service.Report {
	return service.Report{Service: service.Network, Subject: name, State: service.Down,
		Problem: fmt.Sprintf("interface %s is not served: %s", name, cause), Fix: fix}
}

func reportUnusable(in netboot.Interface, nic netboot.NIC, last []netip.Prefix) service.Report {
	if nic.Index == 0 {
		fix := "reconnect " + in.Name + " or create it again"
		if len(last) > 0 {
			fix += " with the address " + last[0].String()
		}
		return InterfaceDown(in.Name, "it does not exist",
			fix+"; if it was renamed or is no longer needed, edit interfaces in the configuration file and restart the node")
	}
	restore := "sudo ip address add ADDRESS/PREFIX dev " + service.ShellWord(in.Name)
	if missing := without(last, nic.Addresses); len(missing) > 0 {
		restore = addCommands(in.Name, missing)
	}
	if !nic.Up {
		restore += " && " + upCommand(in.Name)
	}
	if len(nic.Addresses) == 0 {
		return InterfaceDown(in.Name, "it has no IPv4 address", restore)
	}
	now := nic.Addresses[0]
	return InterfaceDown(in.Name,
		fmt.Sprintf("its address is now %s, and %v", now, netboot.CheckNetworks(in, now.Masked())),
		fmt.Sprintf("%s (or, to keep %s, change the interface's range, router and networks in the configuration file "+
			"to fit %s and restart the node)", restore, now.Addr(), now.Masked()))
}

func reportUsable(in netboot.Interface, nic netboot.NIC, lost []netip.Prefix) service.Report {
	report := service.Report{Service: service.Network, Subject: in.Name, State: service.OK}
	switch {
	case !nic.Up:
		return InterfaceDown(in.Name, "it is down", upCommand(in.Name))
	case !nic.Carrier:
		return InterfaceDown(in.Name, "it has no carrier",
			"check the cable and the switch port; ip link show "+service.ShellWord(in.Name)+" should report LOWER_UP")
	case len(lost) > 0:
		report.State = service.Warning
		report.Problem = fmt.Sprintf("interface %s has lost its address %s, so %s is served only through DHCP relays",
			in.Name, lost[0], lost[0].Masked())
		report.Fix = addCommands(in.Name, lost) +
			" (or, if that is intended, set relays for the network in the configuration file and restart the node)"
	}
	return report
}

func without(all, present []netip.Prefix) []netip.Prefix {
	return slices.DeleteFunc(slices.Clone(all), func(p netip.Prefix) bool { return slices.Contains(present, p) })
}

func upCommand(name string) string { return "sudo ip link set " + service.ShellWord(name) + " up" }

func addCommands(name string, addresses []netip.Prefix) string {
	var commands []string
	for _, address := range addresses {
		commands = append(commands, fmt.Sprintf("sudo ip address add %s dev %s", address, service.ShellWord(name)))
	}
	return strings.Join(commands, " && ")
}
