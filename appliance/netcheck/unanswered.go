package netcheck

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/stall"
)

// A packet socket sees requests before the firewall does. Comparing them with what the DHCP server has handled finds
// a dead server whatever the cause.

const (
	// An alarm takes this many requests in a row on one path, and then this many rounds for a late answer.
	unansweredRequests = 3
	unansweredRounds   = 2
	// unansweredFor is how long the alarm lasts without a request. A quiet network does not show that it is fixed.
	unansweredFor = 24 * time.Hour
	maxPaths      = 1 << 16 // relay addresses can be forged
)

// requestFilter passes DHCP requests that were broadcast or sent to this host's MAC address.
var requestFilter = []bpf.Instruction{
	bpf.LoadExtension{Num: bpf.ExtType},
	bpf.JumpIf{Cond: bpf.JumpGreaterThan, Val: unix.PACKET_BROADCAST, SkipTrue: 8},
	bpf.LoadAbsolute{Off: 9, Size: 1}, // protocol
	bpf.JumpIf{Val: unix.IPPROTO_UDP, SkipFalse: 6},
	bpf.LoadAbsolute{Off: 6, Size: 2}, // any fragment
	bpf.JumpIf{Cond: bpf.JumpBitsSet, Val: 0x3fff, SkipTrue: 4},
	bpf.LoadMemShift{},
	bpf.LoadIndirect{Off: 2, Size: 2}, // destination port
	bpf.JumpIf{Val: dhcpv4.ServerPort, SkipFalse: 1},
	bpf.RetConstant{Val: 2048},
	bpf.RetConstant{},
}

type answerWatch struct {
	socket        packetSocket
	waiting       map[netboot.RequestPath]unanswered
	listening     map[int]bool                 // the interfaces that were open before the requests of this round arrived
	handledBefore map[netboot.RequestPath]bool // in the previous round, which may have ended before the request was read

	mu      sync.Mutex
	handled map[netboot.RequestPath]bool // in this round; nil before the first
}

type unanswered struct {
	requests, rounds int
	last             time.Time
	network          netip.Prefix
}

// Handled is for netboot.Config.OnHandled.
func (w *Watcher) Handled(path netboot.RequestPath) {
	a := &w.answers
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.handled != nil && len(a.handled) < maxPaths {
		a.handled[path] = true
		path.Renewal = true // a client whose renewals failed starts again without an address
		a.handled[path] = true
	}
}

func (w *answerWatch) takeHandled() map[netboot.RequestPath]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	handled := w.handled
	w.handled = map[netboot.RequestPath]bool{}
	return handled
}

// check returns one report for each served interface. Closed interfaces and unrouted networks have their own alarms.
func (w *answerWatch) check(h *host, listens func(int) bool, unrouted map[netip.Prefix]stall.HostFault, now time.Time) ([]service.Report, error) {
	if len(h.served) == 0 {
		w.socket.close()
		w.listening = nil
		return nil, nil
	}
	if w.waiting == nil {
		w.waiting = map[netboot.RequestPath]unanswered{}
		w.takeHandled()
	}
	if err := w.socket.listen(unix.ETH_P_IP, requestFilter); err != nil {
		return nil, err
	}
	w.socket.drain(func(packet []byte, from *unix.SockaddrLinklayer) {
		path, network, ok := h.pathOf(packet, from.Ifindex)
		if ok && len(w.waiting) < maxPaths {
			u := w.waiting[path]
			w.waiting[path] = unanswered{requests: u.requests + 1, rounds: u.rounds, last: now, network: network}
		}
	})
	handled := w.takeHandled()
	maps.DeleteFunc(w.waiting, func(path netboot.RequestPath, u unanswered) bool {
		_, isUnrouted := unrouted[u.network]
		isRemoved := u.network.IsValid() && !h.serves(path.Interface, u.network)
		quiet := now.Sub(u.last)
		isOld := quiet > unansweredFor || (u.rounds == 0 && quiet > remembered)
		return handled[path] || w.handledBefore[path] || isUnrouted || isRemoved || isOld || !w.listening[path.Interface]
	})
	w.handledBefore = handled
	w.listening = map[int]bool{}

	failing := map[int][]netip.Addr{}
	for path, u := range w.waiting {
		if u.requests >= unansweredRequests {
			u.rounds++
			w.waiting[path] = u
		}
		if u.rounds > unansweredRounds {
			failing[path.Interface] = append(failing[path.Interface], path.Relay)
		}
	}
	var reports []service.Report
	for _, in := range h.served {
		w.listening[in.Index] = listens(in.Index)
		reports = append(reports, answerReport(in.Name, failing[in.Index]))
	}
	return reports, nil
}

// pathOf reports whether the DHCP server should get a packet. The network is invalid unless the request is relayed.
func (h *host) pathOf(packet []byte, index int) (path netboot.RequestPath, relayed netip.Prefix, ok bool) {
	i := slices.IndexFunc(h.served, func(in servedInterface) bool { return in.Index == index })
	request, isRequest := parseRelayed(packet)
	isForUs := request.to == netip.AddrFrom4([4]byte{255, 255, 255, 255}) || slices.Contains(h.addresses[index], request.to)
	if i < 0 || !isRequest || !isForUs {
		return path, relayed, false
	}
	path = netboot.PathOf(index, udpPayload(packet))
	switch {
	case path.Renewal && h.served[i].isProxy: // it is for the DHCP server that may share the port
		return path, relayed, false
	case !path.Relay.IsUnspecified():
		n, _ := h.networkOf(request)
		return path, n.prefix, h.serves(index, n.prefix)
	}
	// The kernel rightly drops packets from the host's own addresses and, with rp_filter, from other networks.
	source := toAddr(packet[12:16])
	isLocal := slices.ContainsFunc(h.served[i].networks, func(n network) bool { return !n.relayed && n.prefix.Contains(source) })
	return path, relayed, source.IsUnspecified() || (isLocal && !h.isOwn(source))
}

func answerReport(name string, failingRelays []netip.Addr) service.Report {
	if len(failingRelays) == 0 {
		return service.Report{Service: service.DHCP, Subject: name, State: service.OK}
	}
	requests := "DHCP requests"
	if relay := slices.MinFunc(failingRelays, netip.Addr.Compare); !relay.IsUnspecified() {
		requests += " from relay " + relay.String()
	}
	return report(service.DHCP, name, service.Down, stall.HostFault{
		Problem: fmt.Sprintf("%s arrive on %s but are not answered; the usual cause is the host's firewall", requests, name),
		Fix: fmt.Sprintf("allow UDP port 67 in and out on %s (sudo lpmos doctor checks the incoming rules); "+
			"the next answered request clears this alarm", name),
	})
}
