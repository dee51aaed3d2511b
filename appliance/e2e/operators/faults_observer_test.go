package operators

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/webhook"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// peerKind is what else the cluster has besides its leader.
type peerKind string

const (
	noPeer      peerKind = ""
	currentPeer peerKind = "a second node"
	oldPeer     peerKind = "a second node that knows no calls for probes and webhooks"
)

// observer is the leader's host and cables, and its peer, whose own cables always work.
type observer struct {
	peer         peerKind
	peerHandler  http.Handler
	uncleanStart time.Time
	// Each of these faults lasts until its time.
	noCarrier, noPathToServers, noPathToReceiver time.Time
}

var servedNetwork = netip.MustParsePrefix("10.9.0.0/16")

func servedNetworks() []presence.Network { return []presence.Network{{Prefix: servedNetwork}} }

func lasts(until time.Time) bool { return time.Now().Before(until) }

// blindUntil is the end of the last time in which no node could probe.
func (o *observer) blindUntil() time.Time {
	if o.peer == currentPeer {
		return time.Time{}
	}
	return o.noCarrier
}

func (m *monitoring) unplugNode(*host) {
	m.noCarrier = later(m.noCarrier, time.Now().Add(m.between(20*time.Second, 6*time.Minute)))
	m.say("the node's cable is out until %s", m.noCarrier.Format(clock))
	m.count(nodeUnplugged)
	for _, h := range m.hosts {
		h.truth.bmcTroubleAt = later(h.truth.bmcTroubleAt, m.noCarrier)
	}
}

// breakPath needs a peer, because one node cannot tell a broken path from dead servers.
func (m *monitoring) breakPath(*host) {
	if m.peer != currentPeer {
		return
	}
	until := time.Now().Add(m.between(2*time.Minute, 20*time.Minute))
	m.count(pathBroken)
	if m.chance(50) {
		m.say("the leader cannot reach the servers until %s", until.Format(clock))
		m.noPathToServers = until
	} else {
		m.say("the leader cannot reach the receiver until %s", until.Format(clock))
		m.noPathToReceiver = until
	}
}

func (m *monitoring) loseProbes(h *host) {
	m.say("single probes of %s get lost", h.name)
	h.truth.lossyUntil = time.Now().Add(m.between(2*time.Minute, 6*time.Minute))
}

// killNode is an unclean stop, after which the servers run on.
func (m *monitoring) killNode(*host) {
	m.restartDetectors(nil)
	m.wait(detectionTime)
}

// shutDownAfterRestart is a nightly shutdown on the day of an upgrade. The restart must not make it an outage.
func (m *monitoring) shutDownAfterRestart(h *host) {
	m.wait(noticeTime)
	m.killNode(h)
	m.shutDownOvernight(h)
}

func (m *monitoring) cutRackPower(*host) {
	if !m.Leads() {
		return
	}
	m.say("the rack loses its power, and the nodes with it")
	m.stopNode()
	for _, h := range m.hosts {
		t := h.truth
		isUndisturbed := h.stage == inSystem && !t.seenOff && later(t.touchedAt, t.switchedAt).Before(t.servingSince)
		if isUndisturbed && t.readAt.After(later(t.bmcTroubleAt, t.servingSince)) {
			t.rackCutAt = time.Now()
			m.count(rackLostPower)
		}
		h.stop()
	}
	m.wait(m.between(10*time.Second, 5*time.Minute))
	m.say("the power returns")
	m.startNode()
	for _, h := range m.hosts {
		if h.stage == off && m.chance(30) {
			h.start()
		}
	}
}

// relayHost is the leader of one term, as its relay sees it.
type relayHost struct {
	*node
	m *monitoring
}

func (n relayHost) Status() roster.Status { return n.m.Status() }

func (n relayHost) Call(id string) (*http.Client, string, error) { return n.m.Call(id) }

func (m *monitoring) relayOf(n *node) *relay.Router {
	linkIsDown := func(netip.Addr) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return lasts(m.noCarrier)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return nil, nil } // the BMCs are in memory
	return relay.New(relay.Config{Cluster: relayHost{n, m}, LinkIsDown: linkIsDown, Dial: dial}).Local()
}

func (m *monitoring) Status() roster.Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := roster.Member{ID: m.leader().id, Reachable: true, Described: roster.Described{UncleanStart: m.uncleanStart}}
	return roster.Status{Node: self.ID, Members: []roster.Member{self, {ID: "peer", Reachable: m.peer != noPeer}}}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func (m *monitoring) Call(string) (*http.Client, string, error) {
	return &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		response := httptest.NewRecorder()
		m.peerHandler.ServeHTTP(response, r)
		return response.Result(), nil
	})}, "http://peer", nil
}

func (m *monitoring) addPeer(kind peerKind) {
	calls := http.NewServeMux()
	m.peer, m.peerHandler = kind, calls
	if kind != noPeer {
		m.say("the cluster has %s", kind)
	}
	if kind == currentPeer {
		calls.Handle(presence.WitnessPath, m.witnessOn("peer"))
		calls.Handle(webhook.Path, m.senderOn("peer"))
	}
}

func (m *monitoring) witnessOn(self string) *presence.Witness {
	topology := func() *relay.Topology {
		served := []netip.Prefix{servedNetwork}
		return &relay.Topology{Self: self, Leader: "leader", Nodes: []*relay.Node{
			{ID: "leader", Served: served, Reachable: true}, {ID: "peer", Served: served, Reachable: m.peer != noPeer}}}
	}
	reach := func(ctx context.Context, addr netip.Addr, macs []string) (asked, answered bool) {
		counts := func(mac string) bool { return len(macs) == 0 || slices.Contains(macs, mac) }
		for {
			repliers, sent := m.probeFrom(self, addr)
			answered := slices.ContainsFunc(repliers, counts)
			if !sent || answered || plain.Sleep(ctx, 500*time.Millisecond) != nil {
				return sent, answered
			}
		}
	}
	return &presence.Witness{Cluster: m, Topology: topology, Networks: servedNetworks, Reach: reach}
}

// probeFrom is answered by whatever runs on a server, which includes the PXE client of its firmware.
func (m *monitoring) probeFrom(node string, addr netip.Addr) (repliers []string, sent bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.hosts[slices.IndexFunc(m.hosts, func(h *host) bool { return h.truth.address == addr })]
	t := h.truth
	switch {
	case node == "leader" && lasts(m.noCarrier):
		return nil, false
	case node == "leader" && lasts(m.noPathToServers):
		return nil, true
	case node == "leader" && lasts(t.lossyUntil) && time.Since(t.probeLostAt) > 20*time.Second:
		t.probeLostAt = time.Now()
		m.count(probeLost)
		return nil, true
	}
	inPXE := h.stage == inFirmware && time.Since(h.firmwareAsked) < 10*time.Second
	if t.serves(h.stage) || h.stage == inAgent || h.stage == writing || inPXE {
		repliers = append(repliers, h.mac)
	}
	if t.addressReused {
		repliers = append(repliers, strangerMAC)
	}
	return repliers, true
}

// senderOn sends to a receiver that keeps each change once.
func (m *monitoring) senderOn(node string) *webhook.Sender {
	receive := func(r *http.Request) (*http.Response, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if node == "leader" && lasts(m.noPathToReceiver) {
			return nil, errors.New("no route to host")
		}
		var seq uint64
		if _, err := fmt.Sscanf(r.Header.Get("Webhook-Id"), "chg_%d_", &seq); err != nil {
			return nil, err
		}
		if seq > m.lastEvent {
			m.lastEvent = seq
			m.View(func(s *fleet.State) { m.received = append(m.received, s.ChangesAfter(seq - 1)[0]) })
		}
		return httptest.NewRecorder().Result(), nil
	}
	return &webhook.Sender{Cluster: m, Secret: m.secret, Transport: roundTripper(receive), Log: slog.New(slog.DiscardHandler)}
}
