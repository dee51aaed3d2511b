// Package netcheck finds faults in the host's own network that keep machines from booting although every port is
// open: a second NIC that answers ARP for a boot address, a relayed network without a route, a relay that sends
// to an interface that does not serve it, and DHCP requests that go unanswered.
// It needs CAP_NET_RAW only, and changes no setting of the host.
package netcheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/stall"
)

const (
	roundEvery = 3 * time.Second
	// remembered is how long a fault is reported if only a machine's next request can show that it is fixed.
	remembered = 10 * time.Minute
	// maxRelayReports bounds the output, because one missing route can affect thousands of networks.
	maxRelayReports = 10
)

// Watcher checks the host every few seconds. The zero value is ready, and reports nothing until Run is called.
type Watcher struct {
	// Listens, if set, reports whether a DHCP server that calls Handled has opened an interface.
	Listens func(index int) bool

	latest  atomic.Pointer[findings]
	answers answerWatch

	// Only the goroutine that runs the rounds uses these.
	arp    arpWatch
	relays relayWatch
	routes routeWatch
}

// findings is the result of one round. It is immutable.
type findings struct {
	reports  []service.Report
	served   []servedInterface
	arp      map[string]stall.HostFault       // by interface
	unrouted map[netip.Prefix]stall.HostFault // by network
	clients  map[string]netip.Prefix          // see relayWatch
}

// Run checks the current interfaces until ctx ends. It adds an event for each machine whose requests arrive on the
// wrong interface, because the DHCP server never sees those.
func (w *Watcher) Run(ctx context.Context, interfaces func() []netboot.Interface, add func(event.Event), log *slog.Logger) {
	defer w.close()
	tick := time.NewTicker(roundEvery)
	defer tick.Stop()
	failing := false
	for {
		err := w.round(interfaces(), time.Now(), add)
		if err != nil && !failing {
			log.Warn("cannot check this host's ARP responses and routes", "err", err)
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Check runs the checks once, for a host without a running node. It also returns the reports that it has on error.
func Check(interfaces []netboot.Interface) ([]service.Report, error) {
	var w Watcher
	defer w.close()
	err := w.round(interfaces, time.Now(), func(event.Event) {})
	return w.Reports(), err
}

// Reports returns the result of the last round. Relayed networks are listed only if they have a problem.
func (w *Watcher) Reports() []service.Report {
	if found := w.latest.Load(); found != nil {
		return found.reports
	}
	return nil
}

// FaultFor returns the fault that affects a machine, if any. addr is invalid if the machine's address is unknown.
func (w *Watcher) FaultFor(mac string, addr netip.Addr) (stall.HostFault, bool) {
	found := w.latest.Load()
	if found == nil {
		return stall.HostFault{}, false
	}
	if !addr.IsValid() {
		addr = found.clients[mac].Addr()
	}
	for _, in := range found.served {
		i := slices.IndexFunc(in.networks, func(n network) bool { return n.prefix.Contains(addr) })
		switch {
		case i >= 0:
			if fault, ok := found.unrouted[in.networks[i].prefix]; ok {
				return fault, true
			}
			fault, ok := found.arp[in.Name]
			fault.BreaksDHCP = in.networks[i].relayed // a relay sends unicasts
			return fault, ok
		case !addr.IsValid() && len(found.served) == 1:
			fault, ok := found.arp[in.Name]
			return fault, ok
		}
	}
	return stall.HostFault{}, false
}

func (w *Watcher) round(interfaces []netboot.Interface, now time.Time, add func(event.Event)) error {
	h, err := readHost(interfaces)
	if err != nil {
		return err
	}
	defer h.close()
	found := &findings{served: h.served}
	var arpErr error
	found.arp, arpErr = w.arp.check(h, now)
	relayErr := w.relays.listen(h, now)
	found.clients = w.relays.clients
	found.unrouted = w.routes.check(h, w.relays.lastHops)
	for _, in := range h.served {
		if fault, ok := found.arp[in.Name]; ok {
			found.reports = append(found.reports, report(service.ARP, in.Name, service.Warning, fault))
		} else if arpErr == nil {
			found.reports = append(found.reports, service.Report{Service: service.ARP, Subject: in.Name, State: service.OK})
		}
	}
	found.reports = append(found.reports, relayReports(h, found.unrouted, w.relays.faults(h, now, add))...)
	var answers []service.Report
	if w.Listens != nil {
		answers, err = w.answers.check(h, w.Listens, found.unrouted, now)
	}
	found.reports = append(found.reports, answers...)
	w.latest.Store(found)
	return errors.Join(arpErr, relayErr, err)
}

// relayReports has one report for each faulty network, up to the limit.
func relayReports(h *host, unrouted, misdirected map[netip.Prefix]stall.HostFault) []service.Report {
	var down, warnings []service.Report
	listed := map[netip.Prefix]bool{}
	for _, n := range h.relayed {
		route, isUnrouted := unrouted[n.prefix]
		relay, isMisdirected := misdirected[n.prefix]
		switch {
		case listed[n.prefix]: // several interfaces serve it
		case isMisdirected:
			if isUnrouted {
				relay.Problem += "; " + route.Problem
				relay.Fix = route.Fix + "; " + relay.Fix
			}
			down = append(down, report(service.Relay, n.prefix.String(), service.Down, relay))
		case isUnrouted: // only a warning, because a router with proxy ARP hides the missing route
			warnings = append(warnings, report(service.Relay, n.prefix.String(), service.Warning, route))
		}
		listed[n.prefix] = true
	}
	reports := append(down, warnings...)
	if more := len(reports) - maxRelayReports; more > 0 {
		reports = reports[:maxRelayReports]
		reports[maxRelayReports-1].Problem += fmt.Sprintf(
			" (relayed networks with problems that are not listed: %d; one route to a larger prefix can cover many)", more)
	}
	return reports
}

func report(name, subject, state string, fault stall.HostFault) service.Report {
	return service.Report{Service: name, Subject: subject, State: state, Problem: fault.Problem, Fix: fault.Fix}
}

func (w *Watcher) close() {
	w.arp.socket.close()
	w.relays.socket.close()
	w.answers.socket.close()
}
