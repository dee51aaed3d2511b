package installcmd

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

const (
	// sshdPause follows every connection that an sshd has answered. Since OpenSSH 9.8, each connection without a login
	// costs its source a penalty of one second, and penalties that add up lock the user out.
	sshdPause = 2 * time.Second
	// probeTime bounds one attempt, with its handshake.
	probeTime = 20 * time.Second
	// maxUnanswered limits the open connections of a probe, well below the MaxStartups of an sshd that is only slow.
	maxUnanswered = 3
)

// pace says how soon the next attempt follows one that was refused, and one that has had no answer yet.
type pace struct{ refused, silent time.Duration }

// pace returns the retry intervals. They are short if an attempt costs only one packet, and grow with the time waited.
func (p sshPath) pace(waited time.Duration) pace {
	quick := min(max(waited/600, 200*time.Millisecond), 2*time.Second)
	switch {
	case p.isDirect():
		return pace{refused: quick, silent: quick}
	case p.jump.isShared():
		// A jump host keeps trying for two minutes, and all those connections may arrive at the new sshd.
		return pace{refused: quick, silent: min(max(waited/15, 3*time.Second), 5*time.Second)}
	}
	return pace{refused: 3 * time.Second, silent: probeTime} // each may be a login somewhere
}

// probe connects until something sends a byte, and returns the result of the handshake with it. Attempts overlap,
// because a host that boots drops packets and TCP retries only after seconds. Only the first that gets a byte may
// read it, so at most one handshake succeeds. If ctx ends first, the error is a *silenceError.
func probe[T any](ctx context.Context, p sshPath, handshake func(net.Conn) (T, error)) (value T, err error) {
	type result struct {
		value    T
		err      error
		answered bool
		timedOut bool
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	connected := make(chan struct{})
	var winner atomic.Pointer[racingConn]
	var open atomic.Int32
	attempt := func() (r result) {
		limited, cancel := context.WithTimeout(ctx, probeTime)
		defer cancel()
		conn, err := p.dial(limited)
		if err != nil {
			return result{err: err, timedOut: os.IsTimeout(err)}
		}
		open.Add(1)
		defer open.Add(-1)
		if p.isDirect() {
			select {
			case connected <- struct{}{}:
			case <-ctx.Done():
			}
		}
		defer context.AfterFunc(limited, func() { _ = conn.Close() })()
		racing := &racingConn{Conn: conn, winner: &winner}
		r.value, r.err = handshake(racing)
		r.answered = winner.Load() == racing
		r.timedOut = limited.Err() != nil
		if r.err != nil {
			_ = conn.Close()
		}
		return r
	}

	began := time.Now()
	due := began
	var lastErr error
	for least := sshdPause; ; { // the first attempt runs alone for a while, in case that a slow sshd is there
		select {
		case <-ctx.Done():
			if won := winner.Load(); won != nil {
				_ = won.Close()
			}
			return value, &silenceError{lastErr}
		case <-connected:
			due = time.Now().Add(sshdPause)
		case r := <-results:
			if r.answered {
				return r.value, r.err
			}
			lastErr = r.err
			soon := time.Now().Add(p.pace(time.Since(began)).refused)
			if soon.Before(due) && !r.timedOut {
				due = soon
			}
		case <-time.After(time.Until(due)):
			loginErr := p.jump.logIn(ctx)
			lastErr = cmp.Or(loginErr, lastErr)
			due = time.Now().Add(max(least, p.pace(time.Since(began)).silent))
			if loginErr != nil || winner.Load() != nil || open.Load() >= maxUnanswered {
				continue
			}
			least = 0
			go func() {
				select {
				case results <- attempt():
				case <-ctx.Done():
				}
			}()
		}
	}
}

// silenceError means that nothing has answered. It has the error of the last attempt, if one has ended.
type silenceError struct{ last error }

func (e *silenceError) Error() string {
	if e.last == nil {
		return "no response"
	}
	return "no response: " + e.last.Error()
}

// racingConn can be read only if it is the first of a probe to receive something.
type racingConn struct {
	net.Conn
	winner *atomic.Pointer[racingConn]
}

func (c *racingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.winner.CompareAndSwap(nil, c) && c.winner.Load() != c {
		return 0, net.ErrClosed
	}
	return n, err
}

// hostKey makes a single connection, to an sshd that is known to be running.
func (p sshPath) hostKey(ctx context.Context) (ssh.PublicKey, error) {
	conn, err := p.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	return readHostKey(conn)
}

// readHostKey runs the key exchange, in which the server proves that it has the key, and closes the connection.
func readHostKey(conn net.Conn) (ssh.PublicKey, error) {
	keys := make(chan ssh.PublicKey, 1)
	config := &ssh.ClientConfig{
		// In OpenSSH's order, so that this is the key that ssh will show.
		HostKeyAlgorithms: []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
			ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA},
		HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
			keys <- key
			return errors.New("host key received; skipping login")
		},
	}
	_, _, _, err := ssh.NewClientConn(conn, "", config)
	select {
	case key := <-keys:
		return key, nil
	default:
		return nil, err
	}
}

// pause returns early, with an error, if ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return context.Cause(ctx)
}
