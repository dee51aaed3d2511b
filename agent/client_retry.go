package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/transport"
)

// query is a request that any of the nodes may answer.
type query struct {
	method, path string
	body, into   any
	limit        time.Duration // for one node to answer in
	rounds       int           // how often all nodes are asked before giving up; 0: forever
}

// refusal is an error reply that retrying will not fix.
type refusal struct {
	status int
	detail string
}

func (r *refusal) Error() string { return said(r.status, r.detail) }

// unavailable is the reply of a node that is up but cut off, starting or busy.
type unavailable struct {
	status int
	detail string
}

func (u *unavailable) Error() string { return said(u.status, u.detail) }

func said(status int, detail string) string {
	if detail != "" {
		return detail
	}
	return fmt.Sprintf("the node returned HTTP %d", status)
}

// errSession means that the node does not know the session, or refuses to start one.
var errSession = errors.New("session not found on the node")

// sessionError is errSession with the node's own message.
type sessionError struct{ detail string }

func (s *sessionError) Error() string { return cmp.Or(s.detail, errSession.Error()) }

func (s *sessionError) Is(target error) bool { return target == errSession }

// isUntrusted reports whether a peer answered but failed verification.
func isUntrusted(err error) bool {
	var handshake *transport.HandshakeError
	if !errors.As(err, &handshake) {
		return false
	}
	// A broken connection says nothing about the peer; a TLS alert or a non-TLS reply does.
	var broken *net.OpError
	return errors.Is(err, pin.ErrUntrusted) || errors.As(err, new(tls.RecordHeaderError)) ||
		errors.As(err, &broken) && (broken.Op == "remote error" || broken.Op == "local error")
}

// withSession is retry for requests that need a session. A single node may lag behind, so only
// when no node knows the session is the report repeated, with the same boot id.
func (c *client) withSession(ctx context.Context, q query) error {
	for asked := 1; ; asked++ {
		c.mu.Lock()
		reported := c.reported
		c.mu.Unlock()
		node := c.base()
		err := c.retry(ctx, q)
		if !errors.Is(err, errSession) {
			return err
		}
		if asked < c.nodes.count() {
			c.nodes.turn(node)
			if err := c.cfg.Sleep(ctx, firstPause); err != nil {
				return err
			}
			continue
		}
		if err := c.renewSession(ctx, reported); err != nil {
			return err
		}
		asked = 0
	}
}

// renewSession reports again, unless another goroutine just has.
func (c *client) renewSession(ctx context.Context, before int) error {
	c.renew.Lock()
	defer c.renew.Unlock()
	c.mu.Lock()
	fresh := c.reported != before
	c.mu.Unlock()
	if fresh {
		return nil
	}
	// Do not spin on a node that keeps forgetting the session.
	if err := c.cfg.Sleep(ctx, firstPause); err != nil {
		return err
	}
	_, err := c.report(ctx)
	if errors.Is(err, errSession) {
		return &refusal{status: 401, detail: "the node rejected this machine's report: " + err.Error()}
	}
	return err
}

func isRefusal(err error) bool { return errors.As(err, new(*refusal)) }

// isTransient reports whether a retry may help: no node has given a final answer.
func isTransient(err error) bool {
	var refused *refusal
	return err != nil && !errors.Is(err, errSession) && !errors.As(err, &refused)
}

// record updates the state of a node with the result of a request to it.
func (c *client) record(ctx context.Context, node string, err error) {
	var cannot *unavailable
	switch {
	case node == "" || ctx.Err() != nil: // nobody's fault
	case !isTransient(err):
		c.nodes.heard(node)
		c.mu.Lock()
		delete(c.warned, node)
		c.mu.Unlock()
	case errors.As(err, &cannot):
		c.nodes.heard(node)
		c.nodes.turn(node)
	default:
		c.nodes.silent(node)
	}
}

// retry repeats a request across all nodes, with exponential backoff, until one answers or
// refuses.
func (c *client) retry(ctx context.Context, q query) error {
	pause, doubts, warnings := firstPause, 0, -1
	for try := 1; ; try++ {
		node := c.base()
		err := c.once(ctx, node, q)
		c.record(ctx, node, err)
		if !isTransient(err) {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		all := c.nodes.count()
		if doubts++; !isUntrusted(err) || c.hasTrusted() {
			doubts = 0
		} else if doubts >= all {
			// No node has ever passed verification: the pin is wrong, or there is a man in the middle.
			return &Untrusted{node, err}
		}
		if q.rounds > 0 && try >= q.rounds*all {
			return err
		}
		if try == 1 || try%10 == 0 {
			warnings = c.warn(node, err, warnings)
		}
		// Machines that lost the same node must not come back all at once.
		spread := time.Duration(float64(pause) * (0.75 + 0.5*c.cfg.Rand()))
		if err := c.cfg.Sleep(ctx, spread); err != nil {
			return err
		}
		if try%all == 0 {
			pause = min(2*pause, longestPause)
		}
	}
}

// warn says that a node fails, once for all concurrent requests. seen is what it last returned to this
// request, or -1: a request repeats the warning only if no other has since then.
func (c *client) warn(node string, err error, seen int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.warned[node] || seen == c.warnings {
		c.warned[node] = true
		c.warnings++
		c.cfg.Console.Printf("the node at %s %v; retrying", node, trouble{err})
	}
	return c.warnings
}

// trouble explains on the console why a request to a node failed.
type trouble struct{ err error }

// String continues a sentence that begins with the node.
func (t trouble) String() string {
	var cannot *unavailable
	if errors.As(t.err, &cannot) {
		return "is unavailable (" + t.err.Error() + ")"
	}
	return "is not responding (" + t.err.Error() + ")"
}

// once makes one request to one node. The error is a *refusal for a 4xx other than 401, 408 and
// 429, errSession for 401, *unavailable for a temporary failure, and anything else for an
// unreachable node.
func (c *client) once(ctx context.Context, node string, q query) error {
	ctx, cancel := context.WithTimeout(ctx, q.limit)
	defer cancel()
	var body []byte
	if q.body != nil {
		var err error
		if body, err = json.Marshal(q.body); err != nil {
			return &refusal{detail: "cannot encode the request: " + err.Error()}
		}
	}
	resp, err := c.http.Do(ctx, c.cfg.Key, q.method, node+q.path, body)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	c.markTrusted()
	if resp.StatusCode/100 != 2 {
		return failure(resp)
	}
	if c.cfg.Heard != nil {
		c.cfg.Heard()
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxReply))
	if err != nil {
		return fmt.Errorf("read the response: %w", err)
	}
	if q.into == nil {
		return nil
	}
	if raw, isRaw := q.into.(*[]byte); isRaw {
		*raw = data
		return nil
	}
	if err := json.Unmarshal(data, q.into); err != nil {
		return fmt.Errorf("invalid response: %w", err)
	}
	return nil
}

// failure reads an error reply, normally a problem document (RFC 9457).
func failure(resp *http.Response) error {
	var problem struct {
		Title  string `json:"title"`
		Detail string `json:"detail"`
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxProblem))
	if err == nil {
		_ = json.Unmarshal(data, &problem) // other bodies carry no message
	}
	detail := cmp.Or(problem.Detail, problem.Title)
	switch {
	case resp.StatusCode == 401:
		return &sessionError{detail}
	case resp.StatusCode/100 == 3: // the target would not be trusted
		return &unavailable{status: resp.StatusCode, detail: fmt.Sprintf("the node returned HTTP %d, but the agent does not follow redirects", resp.StatusCode)}
	case resp.StatusCode/100 == 4 && resp.StatusCode != 408 && resp.StatusCode != 425 && resp.StatusCode != 429:
		return &refusal{status: resp.StatusCode, detail: detail}
	}
	return &unavailable{status: resp.StatusCode, detail: detail}
}

// Untrusted stops an agent that can verify none of its nodes.
type Untrusted struct {
	Node string
	Err  error
}

func (u *Untrusted) Error() string {
	return "the node at " + u.Node + " is not trusted: " + u.Err.Error()
}

func (u *Untrusted) Unwrap() error { return u.Err }

// markTrusted records that a node has passed verification.
func (c *client) markTrusted() {
	c.mu.Lock()
	first := !c.trusted
	c.trusted = true
	c.mu.Unlock()
	if first && c.cfg.Trusted != nil {
		c.cfg.Trusted()
	}
}

func (c *client) hasTrusted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.trusted
}
