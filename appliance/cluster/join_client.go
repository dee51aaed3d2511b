package cluster

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
)

// joinTime is how long the cluster may take to let a node in: it may have to
// elect a leader first.
const joinTime = time.Minute

// A TLS handshake has stalled if it breaks off after handshakeStall, or is unfinished after handshakeTime. The other
// node gives up between the two, but its FIN may be stuck behind the packets that are being lost.
const (
	handshakeStall = 3 * time.Second
	handshakeTime  = 15 * time.Second
)

// join is a node that asks to be let in.
type join struct {
	cfg      config.Config
	token    trust.Token
	to       string // address of a node of the cluster
	version  string
	listener net.Listener
	now      func() time.Time
	log      *slog.Logger

	anyName, anyAddress bool // see Invitation
	notes               io.Writer
}

// run joins and saves the answer on disk. If interrupted, it can be repeated with the same token,
// because the node saves its key, and so its id, first.
func (j join) run(ctx context.Context) (id *trust.Identity, name string, err error) {
	address := cmp.Or(j.cfg.ClusterAddress, j.listener.Addr().String())
	if err := j.checkAddresses(ctx, address); err != nil {
		return nil, "", err
	}
	node, err := trust.BeginJoin(j.cfg.DataDir)
	if err != nil {
		return nil, "", err
	}
	request, err := node.Request()
	if err != nil {
		return nil, "", err
	}
	answer, err := j.ask(ctx, joinRequest{Level: fleet.Level, Token: j.token.ID, Secret: j.token.Secret(), Name: j.cfg.Name, Region: j.cfg.Region,
		Version: j.version, Address: address, Request: request, Time: j.now(), AnyName: j.anyName})
	if err != nil {
		return nil, "", err
	}
	secret, err := trust.ParseSecret(answer.Secret)
	if err != nil {
		return nil, "", fmt.Errorf("invalid response from the node at %s: %w", j.to, err)
	}
	name = answer.Name
	if err := j.keepChoices(name); err != nil {
		return nil, "", err
	}
	id, err = node.Finish(answer.CA, answer.Certificate, secret)
	if err != nil {
		return nil, "", err
	}
	j.log.Info("joined a cluster", "cluster", id.Cluster, "node", id.Node, "name", name, "address", address, "nodes", answer.Nodes)
	if answer.Warning != "" {
		j.log.Warn(answer.Warning)
		_, _ = fmt.Fprintln(cmp.Or(j.notes, io.Discard), "warning:", answer.Warning)
	}
	return id, name, nil
}

// keepChoices saves what differs from the defaults, so that a plain lpmos up starts the same node again.
func (j join) keepChoices(name string) error {
	var chosen config.Joined
	if name != j.cfg.Name {
		chosen.Name = name
	}
	if own, ok := j.listener.Addr().(*net.TCPAddr); ok && j.anyAddress && !own.IP.IsLoopback() {
		chosen.ClusterListen = j.cfg.ClusterListen
	}
	if chosen == (config.Joined{}) {
		return nil
	}
	return chosen.Save(j.cfg.DataDir)
}

// checkAddresses rejects addresses that cannot work, before a token is spent.
func (j join) checkAddresses(ctx context.Context, address string) error {
	to, err := resolve(ctx, j.to)
	if err != nil {
		return fmt.Errorf("cannot use the join address: %w", err)
	}
	own, err := resolve(ctx, address)
	if err != nil {
		return fmt.Errorf("cannot use this node's cluster address: %w", err)
	}
	switch {
	case isOwn(to, j.listener.Addr()):
		return fmt.Errorf("%s is this node's own cluster address; specify the address of an existing member. If both nodes run on this host, change this node's port with --cluster-listen", j.to)
	case isLoopback(own) && !isLoopback(to):
		return fmt.Errorf("this node's cluster address %s is not reachable from other hosts; set cluster_listen to an address on the same network as %s (--cluster-listen IP:4747)", address, j.to)
	}
	return nil
}

// ask sends the request, which contains the secret, only to a node that proves to be in the token's
// cluster.
func (j join) ask(ctx context.Context, r joinRequest) (answer joinAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	body, err := json.Marshal(r)
	if err != nil {
		return answer, fmt.Errorf("cannot create the join request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+j.to+joinPath, bytes.NewReader(body))
	if err != nil {
		return answer, fmt.Errorf("cannot create the join request: %w", err)
	}
	transport := &http.Transport{DialTLSContext: j.dial}
	defer transport.CloseIdleConnections()
	res, err := transport.RoundTrip(req)
	if err != nil {
		return answer, fmt.Errorf("cannot join the node at %s: %w", j.to, err)
	}
	defer res.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(res.Body, maxJoinBody))
	if err != nil {
		return answer, fmt.Errorf("cannot join the node at %s: %w", j.to, err)
	}
	if res.StatusCode != http.StatusOK {
		var refusal joinRefusal
		if err := json.Unmarshal(raw, &refusal); err != nil || refusal.Error == "" {
			return answer, fmt.Errorf("cannot join: the node at %s returned %s", j.to, res.Status)
		}
		return answer, fmt.Errorf("the node at %s rejected the join request: %s", j.to, refusal.Error)
	}
	if err := json.Unmarshal(raw, &answer); err != nil {
		return answer, fmt.Errorf("invalid response from the node at %s: %w", j.to, err)
	}
	return answer, nil
}

func (j join) dial(ctx context.Context, _, address string) (net.Conn, error) {
	raw, err := peernet.DialFrom(ctx, j.listener, new(net.Dialer), address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{string(peernet.KindJoin)},
		// The token identifies the CA, so VerifyConnection does the check.
		InsecureSkipVerify: true,
		VerifyConnection: func(cs tls.ConnectionState) error {
			_, err := j.token.Prove(cs.PeerCertificates, j.now())
			return err
		}})
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	began := time.Now()
	err = conn.HandshakeContext(ctx)
	if err == nil {
		return conn, nil
	}
	_ = raw.Close()
	var noTLS tls.RecordHeaderError
	if errors.As(err, &noTLS) {
		return nil, errors.New("the server does not use TLS; check that this is a node's cluster address (see lpmos node list)")
	}
	if time.Since(began) >= handshakeStall {
		return nil, fmt.Errorf("TCP connected, but the TLS handshake stalled (%w). Large packets may be getting lost, so check "+
			"the MTU of the VPN or tunnel: allow ICMP \"fragmentation needed\", clamp the TCP MSS, or lower the MTU on both nodes", err)
	}
	return nil, err
}
