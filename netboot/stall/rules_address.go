package stall

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

func (l evidence) noAddress() (event.Stall, bool) {
	s, ok := l.dhcp()
	if !ok || s.End != event.EndNoAddress || l.since(s) < stopTime { // another node may have one
		return event.Stall{}, false
	}
	return event.Stall{ID: "no-address", Since: s.At, Text: s.Text,
		Hint: "expand the DHCP range, or wait for leases to expire (10 minutes for firmware, lease_time for an OS)"}, true
}

func (l evidence) offerNotTaken() (event.Stall, bool) {
	var first event.Event
	n := 0
	for _, s := range l.seen {
		switch {
		case !l.recent(s):
		case s.Step == event.StepOffer && s.Stage != pxe.StageSystem:
			if n == 0 {
				first = s
			}
			n++
		default:
			n = 0
		}
	}
	if n < loopTimes || l.since(first) < offersFor {
		return event.Stall{}, false
	}
	return event.Stall{ID: "offer-not-taken", Since: first.At, Text: fmt.Sprintf("requested an address %d times but accepted no offer: DHCP offers are not reaching the machine", n),
		Hint: "check the switch for a VLAN tagged in one direction only, spanning tree blocking the port (use portfast), or DHCP snooping that does not trust this node"}, true
}

func (l evidence) elsewhere() (event.Stall, bool) {
	i := l.lastAt(event.StepElsewhere)
	if i < 0 || l.since(l.seen[i]) < stopTime {
		return event.Stall{}, false
	}
	for _, s := range l.seen[i+1:] {
		if s.Step != event.StepOffer && s.Step != event.StepElsewhere {
			return event.Stall{}, false // it came here after all
		}
	}
	s := l.seen[i]
	return event.Stall{ID: "other-server", Since: s.At, Text: s.Server.String() + " responded first: the machine got its address and boot file from that DHCP server",
		Hint: "stop the DHCP server at " + s.Server.String() + " on this network, or run LPMOS alongside it with mode: proxy"}, true
}

func (l evidence) proxyNotTaken() (event.Stall, bool) {
	i := l.lastAt(event.StepProxy)
	if i < 0 {
		return event.Stall{}, false
	}
	took := false // an address from the main DHCP server
	for _, s := range l.seen[i+1:] {
		if s.Step != event.StepBeside || !asksProxy(s) {
			return event.Stall{}, false
		}
		took = true
	}
	first, n := l.seen[i], 0
	for ; i >= 0 && (l.seen[i].Step == event.StepProxy || l.seen[i].Step == event.StepBeside); i-- {
		if l.seen[i].Step == event.StepProxy {
			first, n = l.seen[i], n+1
		}
	}
	if l.since(first) < proxyTime {
		return event.Stall{}, false
	}
	const other = "set options 66 and 67 on the other server to this node's address and the bootloader filename, or let LPMOS assign addresses with mode: dhcp"
	switch {
	case took:
		return event.Stall{ID: "proxy-not-taken", Since: first.At, Text: fmt.Sprintf("was offered a boot file %s and got an address from the other DHCP server, but never requested the file", counted(n)),
			Hint: "open UDP port 4011 in this node's firewall. If the firmware does not support proxyDHCP, " + other}, true
	case !l.others.Any:
		return event.Stall{ID: "proxy-alone", Since: first.At, Text: fmt.Sprintf("sent a boot request %s but has no IP address: no other DHCP server is responding, and proxy mode does not assign addresses", counted(n)),
			Hint: "start the network's DHCP server, or let LPMOS assign addresses with mode: dhcp"}, true
	}
	return event.Stall{ID: "proxy-not-taken", Since: first.At, Text: fmt.Sprintf("was offered a boot file %s but never downloaded it: the other DHCP server assigned no address, or the firmware does not support proxyDHCP", counted(n)),
		Hint: "check that the other server has free addresses. If it does, " + other}, true
}

// behindNAT finds a machine that has not been told what to boot since its requests came from another address.
func (l evidence) behindNAT() (event.Stall, bool) {
	var first, last event.Event
	for _, s := range l.seen {
		switch {
		case s.Step == event.StepScript, leavesToDisk(s):
			first = event.Event{}
		case s.Step == event.StepNAT && l.recent(s):
			if first.Step == "" {
				first = s
			}
			last = s
		}
	}
	if first.Step == "" || l.since(first) < againTime {
		return event.Stall{}, false
	}
	return event.Stall{ID: "behind-nat", Since: first.At, Text: last.Text,
		Hint: "a boot script is served only to the machine's own address: exempt traffic to this node from NAT, " +
			"connect the networks with a VPN, or run a node in the machine's network"}, true
}

// wrongInterface finds a machine whose relay sends its requests to an interface that does not serve its network.
func (l evidence) wrongInterface() (event.Stall, bool) {
	if len(l.seen) == 0 || l.seen[len(l.seen)-1].End != event.EndWrongInterface {
		return event.Stall{}, false
	}
	s := l.seen[len(l.seen)-1]
	served, ok := l.lastOf(func(e event.Event) bool { return e.End != event.EndWrongInterface })
	if ok && s.At.Sub(served.At) < missingTime { // another node has responded
		return event.Stall{}, false
	}
	return event.Stall{ID: "wrong-interface", Since: s.At, Text: s.Text, Hint: s.Hint}, true
}

// blameHost replaces a stall that guesses why packets are lost, if the node has found the cause on its own host.
func (l evidence) blameHost(s event.Stall) event.Stall {
	needsDHCPFault := s.ID == "offer-not-taken" || s.ID == "proxy-alone"
	switch s.ID {
	case "offer-not-taken", "proxy-alone", "proxy-not-taken", "tftp-unheard", "tftp-block":
	case "loader-not-asked":
		if told, _ := l.dhcp(); told.Stage == pxe.StageHTTP { // any NIC accepts HTTP
			return s
		}
	default:
		return s
	}
	// After the fix, the last attempt has still failed for that reason.
	for _, e := range slices.Backward(l.all) {
		if own(e) {
			break
		}
		if e.Step == event.StepStalled && e.Stall == "node-network" {
			return event.Stall{ID: e.Stall, Since: s.Since, Text: e.Text, Hint: e.Hint}
		}
	}
	if l.hostFault == nil {
		return s
	}
	addressed, _ := l.lastOf(func(e event.Event) bool { return e.Addr.IsValid() })
	fault, ok := l.hostFault(l.seen[0].MAC, addressed.Addr)
	if !ok || (needsDHCPFault && !fault.BreaksDHCP) {
		return s
	}
	return event.Stall{ID: "node-network", Since: s.Since, Text: "cannot boot because of the node's network settings: " + fault.Problem,
		Hint: "on the node, run: " + fault.Fix}
}

func (l evidence) twoMachines() (event.Stall, bool) {
	const hint = "compare the labels on both machines. The usual cause is a manually set MAC address (bonding, virtual machines, a replaced NIC). Nothing is overwritten until the conflict is resolved"
	if l.state.IDConflict != "" {
		at := l.now
		if len(l.all) > 0 {
			at = l.all[len(l.all)-1].At
		}
		return event.Stall{ID: "two-machines", Text: "possible identity conflict: " + l.state.IDConflict, Since: at,
			Hint: "check both machines, then resolve the ID conflict"}, true
	}
	uuid := map[pxe.Stage]event.Event{}
	for _, s := range l.all {
		if !own(s) || s.UUID == "" || s.Stage == "" || l.since(s) > togetherTime {
			continue
		}
		if other, ok := uuid[s.Stage]; ok && other.UUID != s.UUID {
			return event.Stall{ID: "two-machines", Since: other.At, Hint: hint,
				Text: fmt.Sprintf("two machines are using this MAC address, with UUIDs %s and %s", other.UUID, s.UUID)}, true
		}
		uuid[s.Stage] = s
	}
	return event.Stall{}, false
}

func counted(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}
