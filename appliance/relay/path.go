package relay

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
)

// NodeError says that a node could not be asked, so nothing is known about the device behind it.
type NodeError struct {
	Node    *Node
	Refusal string // in its own words, which hold no address
	NoLink  bool   // it has no carrier toward the device, and reports that itself
}

func (e *NodeError) Error() string {
	switch {
	case e.NoLink:
		return fmt.Sprintf("the network link of node %s is down", e.Node.Name)
	case e.Refusal != "":
		return fmt.Sprintf("node %s refused to relay the connection: %s", e.Node.Name, e.Refusal)
	}
	return fmt.Sprintf("node %s is not responding: its site (region %s) is disconnected, or the node is down", e.Node.Name, e.Node.Region)
}

// Hint says what to do, in whole sentences.
func (e *NodeError) Hint() string {
	switch {
	case e.NoLink, e.Refusal != "":
		return "Check that node with lpmos status, and try again."
	}
	return "Check the WAN link and the node, then try again. While a site is disconnected, you can use emergency access as root on its node."
}

// Path reaches a rack through the nodes of one step. It moves to the next node only while it opens a connection, so
// it never sends anything twice. It is safe for concurrent use.
type Path struct {
	router  *Router
	purpose Purpose
	nodes   []*Node

	mu      sync.Mutex
	current int
	failure *NodeError // of the last call
	failed  map[*Node]bool
}

// Path returns a path through the nodes, best first.
func (r *Router) Path(purpose Purpose, nodes ...*Node) *Path {
	return &Path{router: r, purpose: purpose, nodes: nodes, failed: map[*Node]bool{}}
}

// Node returns the node that was used last, or else will be used first.
func (p *Path) Node() *Node {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.nodes[p.current]
}

// IsLocal reports whether that node is this one.
func (p *Path) IsLocal() bool { return p.Node().ID == p.router.state.ID() }

// Failure returns nil unless the last call has found no node to ask.
func (p *Path) Failure() *NodeError {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failure
}

// HasUntried reports whether the last call has failed before it got to all nodes, as when its context ended.
func (p *Path) HasUntried() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failure != nil && len(p.failed) < len(p.nodes)
}

// each calls do for one node after the other, until it returns anything but a *NodeError.
func (p *Path) each(ctx context.Context, do func(n *Node, isSelf bool) error) error {
	p.mu.Lock()
	start := p.current
	p.mu.Unlock()
	var first *NodeError
	for step := range p.nodes {
		i := (start + step) % len(p.nodes)
		n := p.nodes[i]
		err := do(n, n.ID == p.router.state.ID())
		failure, _ := errors.AsType[*NodeError](err)
		if failure == nil {
			p.note(i, nil)
			return err
		}
		first = cmp.Or(first, failure)
		p.note(i, first)
		if ctx.Err() != nil {
			break
		}
	}
	return first
}

func (p *Path) note(i int, failure *NodeError) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = i
	p.failure = failure
	if failure != nil {
		p.failed[p.nodes[i]] = true
		p.current = (i + 1) % len(p.nodes)
	}
}

// Dial connects to an IP address and port over "tcp" or "udp".
func (p *Path) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	err = p.each(ctx, func(n *Node, isSelf bool) (err error) {
		switch {
		case !isSelf:
			conn, err = p.router.dialThrough(ctx, n, request{Purpose: p.purpose, Network: network, To: to})
		case p.router.cfg.LinkIsDown(to.Addr()):
			err = &NodeError{Node: n, NoLink: true}
		default:
			conn, err = p.router.cfg.Dial(ctx, network, address)
		}
		return err
	})
	return conn, err
}

// Lookup resolves the host name of a machine's BMC at another node.
func (p *Path) Lookup(ctx context.Context, machineID string) ([]netip.Addr, error) {
	answer, err := p.call(ctx, "lookup", request{MachineID: machineID})
	return answer.Addrs, err
}

// Greet sends a discovery's probe, and reports whether a BMC has answered.
func (p *Path) Greet(ctx context.Context, place bmc.Place) (greeting bmc.Greeting, found bool, err error) {
	network := "tcp"
	if place.Protocol == bmc.IPMI {
		network = "udp"
	}
	answer, err := p.call(ctx, "greet", request{Network: network, To: place.At})
	return bmc.Greeting{Says: answer.Says, Pin: answer.Pin, Claims: answer.Claims, LeasedTo: answer.LeasedTo}, answer.Found, err
}

// Leased lists the addresses in a BMC network that the node has leased. It returns none after an error.
func (p *Path) Leased(ctx context.Context, network netip.Prefix) []netip.Addr {
	answer, _ := p.call(ctx, "leases", request{Subnet: network})
	return answer.Addrs
}

// Reach reports whether the node has a route to an address, and returns the base URL of its boot port for that
// address, or "". The node has then applied all that this one has. Nothing is sent to the address.
func (p *Path) Reach(ctx context.Context, addr netip.Addr) (hasRoute bool, bootURL string, err error) {
	const discardPort = 9
	answer, err := p.call(ctx, "reach", request{To: netip.AddrPortFrom(addr, discardPort)})
	return answer.Found, answer.BootURL, err
}

func (p *Path) call(ctx context.Context, name string, req request) (answer reply, err error) {
	err = p.each(ctx, func(n *Node, isSelf bool) (err error) {
		if isSelf {
			answer, err = p.router.answer(ctx, name, req)
		} else {
			answer, err = p.router.callNode(ctx, n, name, req)
		}
		return err
	})
	return answer, err
}

func (r *Router) callNode(ctx context.Context, n *Node, name string, req request) (answer reply, err error) {
	limit := callTimeout
	if !n.Reachable {
		limit = answerTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	body, err := r.post(ctx, n, name, req)
	if err != nil {
		return reply{}, err
	}
	defer func() { _ = body.Close() }()
	if json.NewDecoder(io.LimitReader(body, maxReply)).Decode(&answer) != nil {
		return reply{}, &NodeError{Node: n}
	}
	return answer, nil
}

func (r *Router) dialThrough(ctx context.Context, n *Node, req request) (net.Conn, error) {
	untilAccepted, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	body, err := r.post(untilAccepted, n, "dial", req)
	if err != nil {
		return nil, err
	}
	stream, isUpgraded := body.(io.ReadWriteCloser)
	if !isUpgraded {
		_ = body.Close()
		return nil, &NodeError{Node: n, Refusal: "it did not switch protocols"}
	}

	untilConnected, cancel := context.WithTimeout(ctx, dialTimeout+answerTimeout)
	defer cancel()
	stop := context.AfterFunc(untilConnected, func() { _ = stream.Close() })
	outcome, err := readFrame(stream)
	switch {
	case !stop() && ctx.Err() != nil: // the node is still waiting for the device
		err = ctx.Err()
	case err != nil:
		err = &NodeError{Node: n}
	default:
		err = errorOf(string(outcome))
	}
	if err != nil {
		_ = stream.Close()
		return nil, err
	}
	if req.Network == "udp" {
		return newPacketConn(stream), nil
	}
	return newStreamConn(stream), nil
}

// post returns the body of a successful answer. Its error is a *NodeError.
func (r *Router) post(ctx context.Context, n *Node, name string, req request) (io.ReadCloser, error) {
	if r.isKnownDown(n) {
		return nil, &NodeError{Node: n}
	}
	resp, err := r.send(ctx, n, name, req)
	if err != nil {
		r.failedAt.Store(n.ID, time.Now())
		return nil, &NodeError{Node: n}
	}
	if resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusSwitchingProtocols {
		return resp.Body, nil
	}
	defer func() { _ = resp.Body.Close() }()
	words, _ := io.ReadAll(io.LimitReader(resp.Body, maxRequest)) // the status will do
	refusal := cmp.Or(plain.Cut(strings.TrimSpace(string(words))), resp.Status)
	return nil, &NodeError{Node: n, Refusal: refusal, NoLink: resp.StatusCode == http.StatusBadGateway}
}

func (r *Router) send(ctx context.Context, n *Node, name string, req request) (*http.Response, error) {
	client, base, err := r.cfg.Cluster.Call(n.ID)
	if err != nil {
		return nil, err
	}
	req.Index = r.index()
	body, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	call, err := http.NewRequestWithContext(ctx, http.MethodPost, base+Prefix+name, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	// No call changes anything, so net/http may repeat it when a kept connection turns out to be dead.
	call.Header["Idempotency-Key"] = nil
	if name == "dial" {
		call.Header.Set("Connection", "Upgrade")
		call.Header.Set("Upgrade", upgradeProtocol)
	}
	return client.Do(call)
}
