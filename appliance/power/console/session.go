package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/ui/api/shared"
)

const (
	maxSessions  = 320
	maxUnwatched = 256 // with more sessions than this, boots are not recorded; the rest is kept for people
	maxTyped     = 256 // messages that wait for a BMC
	longestPause = 30 * time.Second

	// A boot that nobody watches gets few tries, since each may be a login. They span the time for
	// which a shared network port is down after a power-on.
	unwatchedTries = 3
	unwatchedPause = 15 * time.Second
)

const tryingAgain = " Retrying."

var (
	errNoLeader = errors.New("the cluster has no leader at the moment")
	errYielded  = errors.New("the BMC reached its session limit, and a power request takes priority over the console")
)

// session keeps a machine's serial console connected. Hub.mu guards its fields.
type session struct {
	machine     string
	retry       chan struct{}
	until       time.Time
	watched     time.Time // when a viewer last asked for it
	state, text string
	failure     string                  // why it is not connected; it outlasts the session
	keys        chan []byte             // of the current connection
	hangUp      context.CancelCauseFunc // likewise
}

// retryNow ends the pause after a failure, if there is one.
func (s *session) retryNow() {
	select {
	case s.retry <- struct{}{}:
	default:
	}
}

// RecordBoot records the console of a machine that is about to be switched on. It does not block.
func (h *Hub) RecordBoot(machineID string) {
	if s, err := h.keepOpen(machineID, bootTime, maxUnwatched); err == nil {
		s.retryNow()
	}
}

// Yield disconnects for a while from a BMC that has run out of sessions.
func (h *Hub) Yield(machineID string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.sessions[machineID]; s != nil && s.hangUp != nil {
		s.hangUp(errYielded)
	}
}

// keepOpen makes a machine's session last for at least d, and starts it if there are fewer than limit.
func (h *Hub) keepOpen(machineID string, d time.Duration, limit int) (*session, error) {
	leads, settings := h.cluster.Leads(), h.bmcs.Settings(machineID)
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.sessions[machineID]
	switch {
	case !leads || h.ctx.Err() != nil:
		return nil, errNoLeader
	case settings == "":
		return nil, errors.New("the machine has no BMC")
	case s == nil && len(h.sessions) >= limit:
		return nil, fmt.Errorf("the cluster reached its limit of %d open consoles; close another console first", limit)
	case s == nil:
		s = &session{machine: machineID, retry: make(chan struct{}), state: shared.ConsoleWaiting, text: "Connecting to the BMC."}
		h.sessions[machineID] = s
		h.running.Go(func() { h.supervise(s, settings) })
	}
	if until := time.Now().Add(d); until.After(s.until) {
		s.until = until
	}
	return s, nil
}

// supervise runs a session for as long as it is wanted, this node leads and the BMC is the same.
func (h *Hub) supervise(s *session, settings string) {
	wanted := func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return time.Now().Before(s.until)
	}
	for h.ctx.Err() == nil && h.cluster.Leads() && settings != "" && wanted() {
		ctx, cancel := context.WithCancel(h.ctx)
		var connection sync.WaitGroup
		connection.Go(func() { h.stayConnected(ctx, s) })
		for ctx.Err() == nil && h.cluster.Leads() && h.bmcs.Settings(s.machine) == settings && wanted() {
			_ = plain.Sleep(ctx, pauseTime)
		}
		cancel()
		connection.Wait()
		settings = h.bmcs.Settings(s.machine)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.sessions, s.machine)
	delete(h.failures, s.machine)
	if s.failure != "" {
		h.failures[s.machine] = s.failure
	}
	h.announce(key{s.machine, shared.ConsoleSerial})
}

func (h *Hub) stayConnected(ctx context.Context, s *session) {
	works, misses := false, 0
	for pause := pauseTime; ctx.Err() == nil; pause = min(2*pause, longestPause) {
		began := time.Now()
		opened, err := h.connect(ctx, s)
		works = works || opened
		if time.Since(began) > longestPause {
			pause = pauseTime
		}
		switch kind := bmc.KindOf(err); {
		case ctx.Err() != nil:
			h.setState(s, shared.ConsoleWaiting, "Connecting to the BMC.")
		case errors.Is(err, errYielded):
			h.setState(s, shared.ConsoleWaiting, sentence(err))
			_ = plain.SleepUntilWoken(ctx, yieldTime, s.retry)
		case kind == bmc.KindPassword || kind == bmc.KindCertificate: // BMCs lock accounts
			h.setState(s, shared.ConsoleFailed, sentence(err))
			_ = plain.SleepUntilWoken(ctx, math.MaxInt64, s.retry)
		case isLasting(err):
			h.setState(s, shared.ConsoleFailed, sentence(err)+" Then open the console again.")
			_ = plain.SleepUntilWoken(ctx, math.MaxInt64, s.retry)
		case !works && !h.isWatched(s):
			h.setState(s, shared.ConsoleFailed, sentence(err))
			misses++
			if misses%unwatchedTries == 0 {
				_ = plain.SleepUntilWoken(ctx, math.MaxInt64, s.retry)
			} else {
				_ = plain.SleepUntilWoken(ctx, unwatchedPause, s.retry)
			}
		default:
			h.setState(s, shared.ConsoleFailed, sentence(err)+tryingAgain)
			_ = plain.SleepUntilWoken(ctx, pause, s.retry)
		}
	}
}

// isLasting reports whether another try is useless before somebody changes a setting.
func isLasting(err error) bool {
	e, ok := errors.AsType[*bmc.Error](err)
	return ok && e.Lasting
}

func (h *Hub) isWatched(s *session) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(s.watched) < lingerTime
}

// connect records one connection until it ends, and returns why.
func (h *Hub) connect(ctx context.Context, s *session) (opened bool, _ error) {
	ctx, hangUp := context.WithCancelCause(ctx)
	defer hangUp(nil)
	conn, err := h.bmcs.Console(ctx, s.machine)
	if err != nil {
		return false, err
	}
	keys := make(chan []byte, maxTyped) // a new one, so that old keys never reach another screen
	h.mu.Lock()
	s.keys, s.hangUp = keys, hangUp
	h.mu.Unlock()
	h.setState(s, shared.ConsoleLive, "Connected to the serial console.")

	var both sync.WaitGroup
	both.Go(func() { hangUp(lost(h.copyOutput(s.machine, conn))) })
	both.Go(func() { hangUp(lost(copyKeys(ctx, conn, keys))) })
	<-ctx.Done()
	conn.Close()
	both.Wait()
	return true, context.Cause(ctx)
}

func (h *Hub) copyOutput(machineID string, from io.Reader) error {
	var f filter
	buffer := make([]byte, 4096)
	for {
		n, err := from.Read(buffer)
		h.record(key{machineID, shared.ConsoleSerial}, f.clean(buffer[:n]))
		if err != nil {
			return err
		}
	}
}

func copyKeys(ctx context.Context, to io.Writer, keys <-chan []byte) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case typed := <-keys:
			if _, err := to.Write(typed); err != nil {
				return err
			}
		}
	}
}

// lost keeps only a driver's own words. Other errors may hold the BMC's address, which is for admins.
func lost(err error) error {
	if bmc.KindOf(err) != "" {
		return err
	}
	return errors.New("the BMC closed the console")
}

func (h *Hub) setState(s *session, state, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s.state, s.text = state, text
	switch state {
	case shared.ConsoleFailed:
		s.failure = strings.TrimSuffix(text, tryingAgain)
	case shared.ConsoleLive:
		s.failure = ""
	}
	h.announce(key{s.machine, shared.ConsoleSerial})
}

func (h *Hub) queueKeys(machineID string, keys []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.sessions[machineID]
	if s == nil || s.state != shared.ConsoleLive {
		return errors.New("the serial console is not connected")
	}
	select {
	case s.keys <- keys:
		return nil
	default:
		return errors.New("input is arriving faster than the BMC can accept it")
	}
}

// sentence says what happened and, if a driver knows, what to do.
func sentence(err error) string {
	first, size := utf8.DecodeRuneInString(err.Error())
	text := string(unicode.ToUpper(first)) + err.Error()[size:] + "."
	if e, ok := errors.AsType[*bmc.Error](err); ok {
		text += " " + e.Hint
	}
	return strings.TrimSpace(text)
}
