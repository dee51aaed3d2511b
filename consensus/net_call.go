package consensus

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/peernet"
)

// Nodes call each other over HTTP inside the mutual TLS of the Network:
//
//	POST /propose   entries for the log, to the leader (propose_forward.go)
//	POST /verify    which index holds everything acknowledged so far, to the leader
//	POST /live      progress and contacts of machines, ahead of the log
//	POST /member    a change of the members, to the leader
//	GET  /status    the status of the node
//	GET  /pulse/…   the same in short, while little changes (member_pulse.go)
//	POST /split     whether a recovery has left two clusters (recover_split.go)
//	     /x/…       calls of other packages
//
// Peers are trusted, but the size of their requests is limited.

// maxCall is the largest body of a call, in bytes. An entry is bounded by
// maxEntry, and a live message by the machines there can be.
const maxCall = 16 << 20

// callIdle is how long a connection between nodes may be idle.
const callIdle = 2 * time.Minute

// newCaller makes the client for calls; hosts in its URLs are addresses of nodes.
func newCaller(network peernet.Network) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
			c, err := network.Dial(ctx, to, peernet.KindCall)
			if err != nil {
				return nil, dialError{err}
			}
			return c, nil
		},
		MaxIdleConnsPerHost: 48, // an image may be copied over 32
		IdleConnTimeout:     callIdle / 2, DisableCompression: true,
	}}
}

// Call gives a client and a base URL for HTTP to another member: paths below
// base + "/x/" are answered by its Config.Calls.
func (n *Node) Call(nodeID string) (*http.Client, string, error) {
	if n.caller == nil {
		return nil, "", errors.New("this node is not connected to other nodes")
	}
	if s, ok := n.server(nodeID); ok {
		return n.caller, "http://" + string(s.Address), nil
	}
	return nil, "", fmt.Errorf("%s is not a member of the cluster", nodeID)
}

// listener accepts one kind of connection from other nodes.
type listener struct {
	network peernet.Network
	kind    peernet.Kind
}

func (l listener) Accept() (net.Conn, error) {
	c, peer, err := l.network.Accept(l.kind)
	if err != nil {
		return nil, err
	}
	return &callConn{Conn: c, peer: peer}, nil
}
func (l listener) Close() error   { return nil } // the Network is closed by whoever opened it
func (l listener) Addr() net.Addr { return address(l.network.Address()) }

type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

type callConn struct {
	net.Conn
	peer string
}

type peerKey struct{}

// peerOf is the id of the node that made a call.
func peerOf(r *http.Request) string { return r.Context().Value(peerKey{}).(string) }

// serveCalls answers other nodes until the node closes.
func (n *Node) serveCalls() {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /propose", n.answerPropose)
	mux.HandleFunc("POST /verify", n.answerVerify)
	mux.HandleFunc("POST /live", n.answerLive)
	mux.HandleFunc("POST /member", n.answerMember)
	mux.HandleFunc("GET /status", n.answerStatus)
	mux.HandleFunc("GET /pulse/{hello}/{status}/{committed}/{last}", n.answerPulse)
	mux.HandleFunc("POST /split", n.answerSplit)
	if n.cfg.Calls != nil {
		mux.Handle("/x/", n.cfg.Calls)
	}
	n.callServer = http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !n.mayTalk(peerOf(r)) && r.URL.Path != "/member" && r.URL.Path != "/split" {
				status := http.StatusForbidden
				if r.URL.Path == "/status" && n.leader.lost().IsZero() && n.mayVote() {
					status = http.StatusGone // our list of members is current
				}
				http.Error(w, "this node is not a member of the cluster", status)
				return
			}
			r.Body = http.MaxBytesReader(w, r.Body, maxCall)
			mux.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: 10 * time.Second, IdleTimeout: callIdle, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, c.(*callConn).peer)
		},
	}
	n.wg.Go(func() { _ = n.callServer.Serve(listener{n.cfg.Network, peernet.KindCall}) }) // ends only when the network is closed
}

// ask makes one call with a JSON request and answer. Either may be nil.
func (n *Node) ask(ctx context.Context, method, to, path string, body, into any) error {
	var r io.Reader
	if raw, ok := body.([]byte); ok {
		r = bytes.NewReader(raw)
	} else if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return err
		}
		r = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+to+path, r)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", "") // leaves it out
	if req.ContentLength > writeStep {
		req.Body = n.transfers.watch(req.Body)
	}
	resp, err := n.caller.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxCall))
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return &callError{resp.StatusCode, strings.TrimSpace(string(b))}
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(b, into)
}

// callError is an error answer of another node.
type callError struct {
	status int
	text   string
}

func (e *callError) Error() string { return e.text }

// statusOf is the HTTP status of a callError, and 0 for any other error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*callError](err); ok {
		return e.status
	}
	return 0
}

// dialError means that a call has not reached the other node.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// decode reads the JSON body of a call, or answers that it is malformed.
func decode(w http.ResponseWriter, r *http.Request, into any) bool {
	raw, err := io.ReadAll(r.Body)
	if err = cmp.Or(err, json.Unmarshal(raw, into)); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
	return err == nil
}

func reply(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(v) //nolint:errcheck // the caller has gone
}
