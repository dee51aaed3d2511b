// Package webhook sends the fleet's changes to URLs, in order and at least once. Requests follow
// Standard Webhooks 1.0.0, so receivers can verify them with its libraries.
package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

const (
	pollEvery  = 250 * time.Millisecond
	maxBackoff = 5 * time.Minute
	timeout    = 15 * time.Second
	perEntry   = 100 // changes sent before the log is told, and so the most that a new leader repeats
	keyBytes   = 32
	purpose    = "webhook"

	secretPrefix = "whsec_"
)

// Cluster is what a Sender needs of the consensus node.
type Cluster interface {
	Leads() bool
	View(func(*fleet.State))
	Propose(context.Context, fleet.Body) (any, error)
	Status() roster.Status
	Call(nodeID string) (*http.Client, string, error)
}

// Sender delivers changes while its node leads.
type Sender struct {
	Cluster   Cluster
	Secret    trust.Secret
	Transport http.RoundTripper // decides which addresses may be dialled
	// Guard tells beforehand what Transport would refuse.
	Guard func(context.Context, *url.URL) error
	Log   *slog.Logger

	lastPeer sync.Map // sealed URL → ID of the other node that last reached it
}

// Refuses says why nothing would be sent to a URL.
func (s *Sender) Refuses(ctx context.Context, u *url.URL) error { return s.Guard(ctx, u) }

// Test sends a request that is no change, once, from this node. It returns the status of the answer, or 0.
func (s *Sender) Test(ctx context.Context, w *fleet.Webhook, by string) (int, error) {
	test := &fleet.Change{Type: "webhook.test", At: time.Now().UTC(), By: by, Name: w.Name, Text: by + " tested webhook " + w.Name}
	return s.post(ctx, w.Sealed, "test_"+rand.Text(), test)
}

// Drain asks once whether a machine of a roll may be shut down, and returns nil if so. Repeats have the same id.
func (s *Sender) Drain(ctx context.Context, w *fleet.Webhook, question *fleet.Change) error {
	status, err := s.deliver(ctx, w.Sealed, "drain_"+question.TaskID, question)
	if status == http.StatusAccepted {
		return errors.New("the receiver is still processing the request")
	}
	return err
}

// Seal makes a signing key for a URL. It returns both encrypted for the log, and the key for the receiver.
func (s *Sender) Seal(url string) (sealed []byte, secret string) {
	key := make([]byte, keyBytes)
	rand.Read(key)
	return s.Secret.Seal(purpose, append(key, url...)), secretPrefix + base64.StdEncoding.EncodeToString(key)
}

// SealWith is Seal for a key that the receiver has already.
func (s *Sender) SealWith(url, secret string) ([]byte, error) {
	encoded, hasPrefix := strings.CutPrefix(secret, secretPrefix)
	key, err := base64.StdEncoding.Strict().DecodeString(encoded)
	if !hasPrefix || err != nil || len(key) != keyBytes {
		return nil, errors.New("the webhook secret must be whsec_ followed by 32 bytes in base64; generate one with: echo whsec_$(openssl rand -base64 32)")
	}
	return s.Secret.Seal(purpose, append(key, url...)), nil
}

// Open returns what Seal was given and has made, or empty texts if the cluster's secret is another.
func (s *Sender) Open(sealed []byte) (url, secret string) {
	plain, err := s.Secret.Open(purpose, sealed)
	if err != nil || len(plain) < keyBytes {
		return "", ""
	}
	return string(plain[keyBytes:]), secretPrefix + base64.StdEncoding.EncodeToString(plain[:keyBytes])
}

// Run gives each webhook a goroutine, so that a slow one holds up no other, until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	var running sync.Map // by Sealed: a corrected URL does not wait for the old one's backoff
	for plain.Sleep(ctx, pollEvery) == nil {
		var hooks []*fleet.Webhook
		if s.Cluster.Leads() {
			s.Cluster.View(func(st *fleet.State) { hooks = st.Webhooks() })
		}
		for _, w := range hooks {
			if _, busy := running.LoadOrStore(string(w.Sealed), nil); !busy {
				workers.Go(func() {
					defer running.Delete(string(w.Sealed))
					s.drain(ctx, w.Name, w.Sealed)
				})
			}
		}
	}
	return nil
}

// drain returns when nothing is waiting, the webhook has changed, or another node leads.
func (s *Sender) drain(ctx context.Context, name string, sealed []byte) {
	rejects := &rejections{counts: map[uint64]int{}}
	for backoff := time.Duration(0); plain.Sleep(ctx, backoff) == nil && s.Cluster.Leads(); {
		var w *fleet.Webhook
		var changes []*fleet.Change
		s.Cluster.View(func(st *fleet.State) {
			if w = st.Webhook(name); w != nil && bytes.Equal(w.Sealed, sealed) {
				changes = st.ChangesAfter(w.Delivered)
			}
		})
		if len(changes) == 0 {
			return
		}
		rejects.forgetUpTo(w.Delivered)
		note := fleet.NoteDelivery{Name: name, Delivered: w.Delivered}
		var err error
		var retryAfter time.Duration
		sent, choice := 0, w.Choice()
		for i, c := range changes {
			if !choice.Wants(c) || c.Seq == rejects.accepted {
				note.Delivered = c.Seq
				continue
			}
			if sent == perEntry || !s.stillWanted(w) {
				break
			}
			sent++
			err = s.send(ctx, sealed, c)
			if rejects.note(c, err) {
				if rejects.accepted > c.Seq {
					s.Log.Warn("skipped an event that a webhook keeps rejecting", "webhook", name, "seq", c.Seq, "type", c.Type, "err", err)
					note.Skipped++
					err = nil
				} else if s.tryLater(ctx, w, changes[i+1:], rejects) {
					backoff = 0
				}
			}
			if err != nil {
				limit, isLimited := errors.AsType[rateLimited](err)
				retryAfter = limit.retryAfter
				if !isLimited || backoff >= maxRateLimit {
					note.Problem = err.Error()
				} else if sent == 1 {
					note.Problem = w.Problem // nothing has shown that it is over
				}
				break
			}
			note.Delivered, backoff = c.Seq, 0
		}
		if !s.stillWanted(w) {
			return // what the old URL did says nothing about a new one
		}
		if note.Delivered != w.Delivered || note.Problem != w.Problem {
			_, unrecorded := s.Cluster.Propose(ctx, note)
			err = errors.Join(err, unrecorded)
		}
		if err != nil && ctx.Err() == nil {
			backoff = min(max(2*backoff, time.Second, retryAfter), maxBackoff)
			s.Log.Warn("webhook delivery failed", "webhook", name, "retry_in", backoff, "err", err)
		}
	}
}

// stillWanted reports whether the webhook still exists with this URL, key and choice.
func (s *Sender) stillWanted(was *fleet.Webhook) bool {
	var w *fleet.Webhook
	s.Cluster.View(func(st *fleet.State) { w = st.Webhook(was.Name) })
	return w != nil && bytes.Equal(w.Sealed, was.Sealed) && slices.Equal(w.Events, was.Events)
}

func (s *Sender) send(ctx context.Context, sealed []byte, c *fleet.Change) error {
	// After a restore, numbers are used again; with the time, ids are not.
	status, err := s.deliver(ctx, sealed, fmt.Sprintf("chg_%d_%d", c.Seq, c.At.UnixMilli()), c)
	if isRejection(status) {
		return rejected{err}
	}
	return err
}

// post returns the status of the answer, or 0. Its error holds nothing else of the answer.
func (s *Sender) post(ctx context.Context, sealed []byte, id string, c *fleet.Change) (int, error) {
	plain, err := s.Secret.Open(purpose, sealed)
	if err != nil || len(plain) < keyBytes {
		return 0, errors.New("the webhook URL was encrypted with a cluster secret that is no longer available; add the webhook again")
	}
	body, err := bodyOf(string(plain[keyBytes:]), id, c)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var written, answered atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { written.Store(true) },
		GotFirstResponseByte: func() { answered.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, string(plain[keyBytes:]), bytes.NewReader(body))
	if err != nil {
		return 0, withoutURL(err)
	}
	now := strconv.FormatInt(time.Now().Unix(), 10)
	signature := hmac.New(sha256.New, plain[:keyBytes])
	fmt.Fprintf(signature, "%s.%s.%s", id, now, body)
	req.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"lpmos"}, "Webhook-Id": {id},
		"Webhook-Timestamp": {now}, "Webhook-Signature": {"v1," + base64.StdEncoding.EncodeToString(signature.Sum(nil))}}
	client := http.Client{Transport: s.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil && answered.Load() && ctx.Err() == nil {
		return 0, errors.New("the receiver returned an invalid HTTP response") // the error quotes the answer
	}
	if err != nil && !written.Load() {
		return 0, notConnected{withoutURL(err)}
	}
	if err != nil {
		return 0, withoutURL(err)
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 64<<10) // only the status counts
	if resp.StatusCode == http.StatusTooManyRequests {
		wait, _ := time.ParseDuration(resp.Header.Get("Retry-After") + "s") // without it, the usual backoff applies
		return resp.StatusCode, rateLimited{wait}
	}
	if resp.StatusCode/100 != 2 {
		return resp.StatusCode, fmt.Errorf("the receiver returned %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return resp.StatusCode, nil
}

// maxRateLimit is the backoff at which a rate limit counts as a failure. Chat services slow down every burst.
const maxRateLimit = 30 * time.Second

type rateLimited struct{ retryAfter time.Duration }

func (rateLimited) Error() string { return "the receiver returned 429 Too Many Requests" }

// withoutURL keeps the URL, which may hold a token, out of an error.
func withoutURL(err error) error {
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return fmt.Errorf("the receiver did not respond within %s", timeout)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
