package appliance

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/netboot"
)

const (
	// The host is polled, which unlike netlink events cannot overflow, and which also retries what has failed.
	checkHostEvery = time.Second
	saveAgainAfter = time.Minute // if the file of used interfaces could not be written
)

// hostWatch is what a node knows about its host's network. Once the node serves, only followHost changes it.
type hostWatch struct {
	used       hostnet.Used
	saveFailed time.Time
	interfaces []*watchedInterface // all that are not off
	listeners  []watchedListener
	reports    atomic.Pointer[[]service.Report]
}

type watchedInterface struct {
	settings netboot.Interface // from the file
	seen     netboot.NIC
	status   hostnet.Status
	status6  hostnet.Status
}

type watchedListener struct {
	key  string
	addr netip.Addr // invalid for an inherited socket, which may belong to another network namespace
}

// health returns the last reports about the interfaces and the listen addresses.
func (w *hostWatch) health() []service.Report {
	if reports := w.reports.Load(); reports != nil {
		return *reports
	}
	return nil
}

// nics returns what is to be served, by name.
func (w *hostWatch) nics() map[string]netboot.NIC {
	nics := map[string]netboot.NIC{}
	for _, in := range w.interfaces {
		nics[in.settings.Name] = in.status.NIC
	}
	return nics
}

// listenOwn opens the address of a configuration key. The host need not have it, if the node has used it before.
func (n *node) listenOwn(key, address string, open func(address string) (net.Listener, error)) (net.Listener, error) {
	l, err := open(address)
	if absent, ok := n.watch.used.AbsentListener(address, err); ok {
		l, err = hostnet.ListenAbsent(absent)
		if err != nil {
			return nil, portError(key, absent, err)
		}
	}
	if err != nil {
		return nil, err
	}
	watched := watchedListener{key: key}
	if tcp, ok := l.Addr().(*net.TCPAddr); ok && !strings.HasPrefix(address, "fd:") {
		watched.addr = tcp.AddrPort().Addr().Unmap()
		host, _, _ := net.SplitHostPort(address) // listening has checked it
		n.watch.used.SetListener(host, watched.addr)
	}
	n.watch.listeners = append(n.watch.listeners, watched)
	return l, nil
}

// findInterfaces reads the configured interfaces at startup. It fails for what may be a typo.
func (n *node) findInterfaces() error {
	for _, c := range n.cfg.Interfaces {
		in, err := c.Netboot()
		if err != nil {
			return err
		}
		if c.Mode == string(netboot.ModeOff) || c.Mode == "" {
			continue
		}
		nic, err := n.host().nic(in.Name)
		if err != nil {
			return err
		}
		status := n.watch.used.Inspect(in, nic)
		if status.MayBeTypo {
			return status.Err
		}
		status6 := n.watch.used.InspectIPv6(in, nic)
		if status6.MayBeTypo {
			return status6.Err
		}
		n.watch.interfaces = append(n.watch.interfaces, &watchedInterface{settings: in, seen: nic, status: status, status6: status6})
	}
	return nil
}

// followHost keeps the node's sockets, addresses and health in line with the host's network, until ctx ends.
func (n *node) followHost(ctx context.Context) {
	defer n.bootPorts.serving.Wait()
	tick := time.NewTicker(checkHostEvery)
	defer tick.Stop()
	starting := n.boot.Ready() // nil once netboot has opened its sockets
	for {
		n.checkHost(ctx, starting != nil)
		select {
		case <-ctx.Done():
			return
		case <-starting:
			starting = nil
		case <-tick.C:
		}
	}
}

func (n *node) checkHost(ctx context.Context, starting bool) {
	if n.readInterfaces() {
		n.setNICs(n.watch.nics())
		url := dashboardURL(n.dashboardPort.Addr(), n.cfg)
		n.dashboard.Store(&url)
		n.agents.SetDashboard(url)
		n.networks.announce()
	}
	// HTTP comes first, so that DHCP never names a port that is not open yet.
	httpFaults := n.openBootPorts()
	n.serveBootPorts(ctx)
	netbootFaults := n.boot.Reopen()

	var reports []service.Report
	for _, in := range n.watch.interfaces {
		name := in.settings.Name
		report := n.reportInterface(in, cmp.Or(netbootFaults[name], httpFaults[name]))
		if !starting || report.State != service.OK { // it is not OK before its sockets are open
			reports = append(reports, report)
		}
	}
	for _, l := range n.watch.listeners {
		report := service.Report{Service: service.Listener, Subject: l.key, State: service.OK}
		if l.addr.IsValid() && !n.host().hasAddress(l.addr) {
			report = hostnet.ListenerDown(l.key, l.addr)
		}
		reports = append(reports, report)
	}
	n.logChanges(n.watch.health(), reports)
	n.watch.reports.Store(&reports)
	n.saveUsed()
}

// readInterfaces asks the kernel about each interface, and reports whether any has to be served differently.
func (n *node) readInterfaces() (changed bool) {
	isEqual := func(a, b netboot.NIC) bool { return a.SameAs(b) && a.Up == b.Up && a.Carrier == b.Carrier }
	for _, in := range n.watch.interfaces {
		nic, err := n.host().nic(in.settings.Name)
		if err != nil {
			continue // an error, such as too many open files, says nothing about the interface
		}
		last6 := n.watch.used.IPv6[in.settings.Name]
		status6 := n.watch.used.InspectIPv6(in.settings, nic)
		changed = changed || status6.Report != in.status6.Report || n.watch.used.IPv6[in.settings.Name] != last6
		in.status6 = status6
		if isEqual(nic, in.seen) {
			continue
		}
		// The kernel's list can skip an entry while other interfaces come and go.
		again, err := n.host().nic(in.settings.Name)
		if err != nil || !isEqual(nic, again) {
			continue
		}
		status := n.watch.used.Inspect(in.settings, nic)
		changed = changed || !status.NIC.SameAs(in.status.NIC)
		in.seen = nic
		in.status = status
	}
	return changed
}

// reportInterface adds the state of the node's own sockets to what the host shows.
func (n *node) reportInterface(in *watchedInterface, socketErr error) service.Report {
	name := in.settings.Name
	table := n.networks.current.Load()
	switch {
	case in.status.Report.State == service.Down:
	case !table.nics[name].SameAs(in.status.NIC):
		return hostnet.InterfaceDown(name, fmt.Sprintf("it has changed, and the network settings no longer fit: %v", table.problems),
			"correct the settings with lpmos network set, reset or remove")
	case in.status6.Report.State != service.OK:
		return in.status6.Report
	case socketErr != nil:
		return hostnet.InterfaceDown(name, socketErr.Error(),
			"if a port is in use, find the process with sudo ss -lnptu and stop it; otherwise, restart the node")
	}
	return in.status.Report
}

func (n *node) logChanges(old, reports []service.Report) {
	for _, report := range reports {
		wasFaulty := slices.ContainsFunc(old, func(o service.Report) bool {
			return o.Service == report.Service && o.Subject == report.Subject && o.State != service.OK
		})
		switch {
		case slices.Contains(old, report):
		case report.State != service.OK:
			n.log.Warn("a network needs attention", "problem", report.Problem, "fix", report.Fix)
		case wasFaulty:
			n.log.Info("a network works again", report.Service, report.Subject)
		}
	}
}

// saveUsed stores the interfaces and addresses in use. A node runs without that file, so a failure is only logged.
func (n *node) saveUsed() {
	failedBefore := !n.watch.saveFailed.IsZero()
	if failedBefore && time.Since(n.watch.saveFailed) < saveAgainAfter {
		return
	}
	err := n.watch.used.Save(n.cfg.DataDir)
	if err == nil {
		n.watch.saveFailed = time.Time{}
		return
	}
	if !failedBefore {
		n.log.Warn("cannot save which interfaces this node uses; will retry", "err", err)
	}
	n.watch.saveFailed = time.Now()
}
