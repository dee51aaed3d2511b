package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
)

const (
	// clockLimit is how far a node's clock may be off. Certificates, approvals and tokens expire by it.
	clockLimit = time.Minute
	// joinsAtOnce bounds what unknown clients can have this node do.
	joinsAtOnce = 4
	// bodyTime is how long a request may take to arrive.
	bodyTime = 5 * time.Second
	// reachTime is how long a node may take to answer at the address it gives.
	reachTime = 3 * time.Second
)

// membership is what the join server needs of the consensus node.
type membership interface {
	ID() string
	View(func(*fleet.State))
	Verify(context.Context) error
	Propose(context.Context, fleet.Body) (any, error)
	Admit(ctx context.Context, id, address string) error
	JoinWarning(id, name, region string) string
}

// joinServer admits nodes that present a token.
type joinServer struct {
	cluster membership
	id      *trust.Identity
	address net.Addr     // where this node listens for peers
	port    net.Listener // at that address; may be nil
	now     func() time.Time
	log     *slog.Logger
	busy    chan struct{} // a place for each request under way
	names   nameGiver
}

func newJoinServer(c membership, id *trust.Identity, address net.Addr, log *slog.Logger) *joinServer {
	return &joinServer{cluster: c, id: id, address: address, now: time.Now, log: log, busy: make(chan struct{}, joinsAtOnce)}
}

// refusal is an error to send to the joining node.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return r.text }

func refuse(status int, format string, args ...any) error {
	return &refusal{status, fmt.Sprintf(format, args...)}
}

// ServeHTTP answers POST /join.
func (d *joinServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// An unknown client gets one request per connection, with a short deadline.
	w.Header().Set("Connection", "close")
	answer, err := joinAnswer{}, http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTime))
	if err == nil {
		answer, err = d.answer(r)
	}
	status, body := http.StatusOK, any(answer)
	if err != nil {
		said := d.explain(err)
		status, body = said.status, joinRefusal{said.text}
		d.log.Warn("join request rejected", "from", r.RemoteAddr, "err", err)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		d.log.Debug("joining node disconnected before the response was sent", "from", r.RemoteAddr, "err", err)
	}
}

func (d *joinServer) answer(r *http.Request) (joinAnswer, error) {
	if r.URL.Path != joinPath || r.Method != http.MethodPost {
		return joinAnswer{}, refuse(http.StatusNotFound, "only POST %s is supported", joinPath)
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxJoinBody))
	if err != nil {
		return joinAnswer{}, refuse(http.StatusBadRequest, "cannot read the request: %v", err)
	}
	n, err := parseJoin(body)
	if err != nil {
		return joinAnswer{}, refuse(http.StatusBadRequest, "%v", err)
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return joinAnswer{}, fmt.Errorf("invalid address for the joining node: %w", err)
	}
	select {
	case d.busy <- struct{}{}:
		defer func() { <-d.busy }()
	default:
		return joinAnswer{}, refuse(http.StatusServiceUnavailable, "%d other nodes are joining right now; try again", joinsAtOnce)
	}
	return d.admit(r.Context(), n, from.Addr().Unmap())
}

// admit checks the request, redeems the token and issues the certificate. A client without a token
// learns nothing and causes no log entry.
func (d *joinServer) admit(ctx context.Context, n joiningNode, from netip.Addr) (joinAnswer, error) {
	if err := d.checkClock(n.Time); err != nil {
		return joinAnswer{}, err
	}
	token, err := d.token(ctx, n)
	if err != nil {
		return joinAnswer{}, err
	}
	redeem := fleet.RedeemToken{ID: n.Token, SecretHash: trust.HashSecret(n.Secret), NodeID: n.request.Node}
	if token.Open(d.now()) || token.UsedBy == n.request.Node {
		// Check first, so that a misconfigured node does not use up its token.
		if err := d.checkNode(ctx, n, from); err != nil {
			return joinAnswer{}, err
		}
	}
	if _, err := d.cluster.Propose(ctx, redeem); err != nil {
		return joinAnswer{}, err
	}
	var record fleet.Cluster
	answer := joinAnswer{CA: d.id.CA.Raw, Secret: d.id.Secret.Text(), Name: n.Name}
	d.cluster.View(func(s *fleet.State) {
		if n.AnyName {
			answer.Name = d.names.free(n.Name, n.request.Node, s.Nodes())
		}
		record = *s.Cluster()
		for _, m := range s.Nodes() {
			if m.ClusterAddress != "" {
				answer.Nodes = append(answer.Nodes, m.ClusterAddress)
			}
		}
	})
	ca, err := trust.OpenCA(record.ID, record.CACert, record.Sealed, d.id.Secret)
	if err != nil {
		return joinAnswer{}, err
	}
	if answer.Certificate, err = ca.Certify(n.request, d.now()); err != nil {
		return joinAnswer{}, err
	}
	if err := d.cluster.Admit(ctx, n.request.Node, n.Address); err != nil {
		return joinAnswer{}, err
	}
	d.log.Info("a node joined the cluster", "node", n.request.Node, "name", answer.Name, "region", n.Region, "address", n.Address, "token", n.Token)
	answer.Warning = d.cluster.JoinWarning(n.request.Node, answer.Name, n.Region)
	return answer, nil
}

func (d *joinServer) checkClock(theirs time.Time) error {
	off := theirs.Sub(d.now())
	if off.Abs() <= clockLimit {
		return nil
	}
	way := "ahead of"
	if off < 0 {
		way = "behind"
	}
	return refuse(http.StatusBadRequest, "the new node's clock is %s %s the clock on node %s; synchronize the clocks (timedatectl set-ntp true, or chronyc makestep) and join again with the same token",
		off.Abs().Round(time.Second), way, d.cluster.ID())
}

// token looks up the token and checks its secret. After a miss it catches up with the leader and looks
// again.
func (d *joinServer) token(ctx context.Context, n joiningNode) (*fleet.Token, error) {
	known := func() (t *fleet.Token) {
		d.cluster.View(func(s *fleet.State) {
			if found := s.Token(n.Token); found != nil && found.SecretHash == trust.HashSecret(n.Secret) && s.Cluster() != nil {
				t = found
			}
		})
		return t
	}
	if t := known(); t != nil {
		return t, nil
	}
	if err := d.cluster.Verify(ctx); err != nil {
		return nil, err
	}
	if t := known(); t != nil {
		return t, nil
	}
	return nil, refuse(http.StatusForbidden, "unknown join token; create a new one with lpmos node token (a join token is revoked with the user or API token that created it)")
}

// checkNode rejects a node that would make a bad member. It has a valid token.
func (d *joinServer) checkNode(ctx context.Context, n joiningNode, from netip.Addr) error {
	var level int
	d.cluster.View(func(s *fleet.State) { level = s.Level() })
	if n.Level < level {
		return refuse(http.StatusConflict, "version %s is too old for this cluster; upgrade the new node and join again with the same token", n.Version)
	}
	var clash error
	d.cluster.View(func(s *fleet.State) {
		for _, m := range s.Nodes() {
			switch {
			case m.ID == n.request.Node:
			case m.Name == n.Name && !n.AnyName:
				clash = refuse(http.StatusConflict, "a node named %s already exists; choose another name (--name), or remove the existing node first if it is permanently offline (lpmos node remove %s)", n.Name, m.Name)
			case m.ClusterAddress == n.Address:
				clash = refuse(http.StatusConflict, "node %s already uses the address %s; choose another address (--cluster-listen), or remove the existing node first if it is permanently offline (lpmos node remove %s)", m.Name, n.Address, m.Name)
			}
		}
	})
	if clash != nil {
		return clash
	}
	at, err := resolve(ctx, n.Address)
	switch {
	case err != nil:
		return refuse(http.StatusBadRequest, "cannot use the new node's cluster address: %v", err)
	case isOwn(at, d.address):
		return refuse(http.StatusConflict, "the new node advertises %s, which is the address of the node it is joining; set cluster_listen to the new node's own address", n.Address)
	case isLoopback(at) && !from.IsLoopback():
		return refuse(http.StatusBadRequest, "the new node advertises %s, which other hosts cannot reach; set cluster_listen to a non-loopback address (--cluster-listen %s)", n.Address, net.JoinHostPort(from.String(), "4747"))
	}
	conn, err := peernet.DialFrom(ctx, d.port, &net.Dialer{Timeout: reachTime}, n.Address)
	if err != nil {
		return refuse(http.StatusBadRequest, "the new node advertises %s, but node %s cannot connect to it (%v); open that port, or set cluster_address to a reachable address", n.Address, d.cluster.ID(), err)
	}
	conn.Close()
	return nil
}

// explain is what the new node is told.
func (d *joinServer) explain(err error) *refusal {
	var said *refusal
	if errors.As(err, &said) {
		return said
	}
	switch code := fleet.ErrorCode(err); {
	case code == fleet.Precondition:
		return &refusal{http.StatusForbidden, err.Error()}
	case code != "":
		return &refusal{http.StatusConflict, err.Error()}
	case errors.Is(err, consensus.ErrNotReady), errors.Is(err, consensus.ErrUncertain), errors.Is(err, consensus.ErrNoSpace):
		return &refusal{http.StatusServiceUnavailable, "the cluster cannot accept new nodes right now: " + err.Error()}
	}
	return &refusal{http.StatusInternalServerError, fmt.Sprintf("internal error on node %s; check its log", d.cluster.ID())}
}
