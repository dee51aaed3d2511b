package bmc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"
)

func TestTheConsoleCarriesEveryByteOnce(t *testing.T) {
	t.Parallel()
	var text strings.Builder // enough for the sequence numbers to wrap
	for i := range 600 {
		fmt.Fprintf(&text, "\x1b[A%d\x00\xff\r\n", i)
	}
	for _, faults := range []string{"", "operator", "needs-admin", "doubles-packets", "damaged-packets"} {
		t.Run(faults, func(t *testing.T) {
			t.Parallel()
			eachProtocol(t, faults, func(t *testing.T, r *rig) {
				console, err := OpenConsole(t.Context(), r.target, anyMachine)
				must(t, err)
				expectEcho(t, console, text.String())
				must(t, console.Close())
				if rest, err := io.ReadAll(console); len(rest) > 0 || !errors.Is(err, net.ErrClosed) {
					t.Errorf("after Close: %q, %v", rest, err)
				}
				if n := r.State().Sessions; n != 0 {
					t.Errorf("%d sessions are left", n)
				}
			})
		})
	}
}

// agingConn can let the time pass until its write deadline, if it has one.
type agingConn struct {
	net.Conn
	hasWriteDeadline atomic.Bool
}

func (c *agingConn) SetDeadline(at time.Time) error {
	return errors.Join(c.SetReadDeadline(at), c.SetWriteDeadline(at))
}

func (c *agingConn) SetWriteDeadline(at time.Time) error {
	c.hasWriteDeadline.Store(!at.IsZero())
	return c.Conn.SetWriteDeadline(at)
}

func (c *agingConn) age() error {
	if !c.hasWriteDeadline.Load() {
		return nil
	}
	return c.SetWriteDeadline(time.Now())
}

func TestTheConsoleOutlastsTheTimeoutsOfItsLogin(t *testing.T) {
	t.Parallel()
	r := newRig(t, IPMI, "")
	var socket *agingConn
	r.target.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		socket = &agingConn{Conn: conn}
		return socket, err
	}
	console, err := OpenConsole(t.Context(), r.target, anyMachine)
	must(t, err)
	must(t, socket.age())
	expectEcho(t, console, "still there")
	must(t, console.Close())
}

func TestABMCHasOneConsole(t *testing.T) {
	t.Parallel()
	r := newRig(t, IPMI, "")
	first, err := OpenConsole(t.Context(), r.target, anyMachine)
	must(t, err)
	_, err = OpenConsole(t.Context(), r.target, anyMachine)
	_ = expectError(t, err, KindBusy, "in use")
	must(t, r.netboot(t))
	expectEcho(t, first, "still mine")

	_, err = r.open(t).(*ipmiDriver).raw(t.Context(), types.CommandDeactivatePayload, byte(types.PayloadTypeSOL), 1, 0, 0, 0, 0)
	must(t, err)
	_, err = io.ReadAll(first)
	_ = expectError(t, err, KindBusy, "closed the console")

	second, err := OpenConsole(t.Context(), r.target, anyMachine)
	must(t, err)
	defer func() { _ = second.Close() }()
	must(t, first.Close())
	expectEcho(t, second, "mine now")
}

func TestRepeatedOutputIsDropped(t *testing.T) {
	t.Parallel()
	var r solReceiver
	for i, p := range []struct {
		seq        uint8
		data, want string
	}{{15, "ab", "ab"}, {15, "ab", ""}, {15, "abc", "c"}, {15, "a", ""}, {1, "d", "d"}, {15, "abc", ""}, {4, "after a gap", "after a gap"}} {
		if got := string(r.fresh(p.seq, []byte(p.data))); got != p.want {
			t.Errorf("packet %d gave %q, want %q", i, got, p.want)
		}
	}
}

// sessionSpy notes the session of the packets that are sent, as a relaying node does.
type sessionSpy struct {
	net.Conn
	id *atomic.Uint32
}

func (s sessionSpy) Write(packet []byte) (int, error) {
	s.id.CompareAndSwap(0, SessionOf(packet))
	return s.Conn.Write(packet)
}

func TestOnlyAStaleSessionLosesTheConsole(t *testing.T) {
	t.Parallel()
	checkStaleConsole(t, newRig(t, IPMI, "").target)
}

func checkStaleConsole(t *testing.T, target Target) {
	var held atomic.Uint32
	spied := target
	spied.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := target.Dial.dial(ctx, network, netip.MustParseAddrPort(address))
		return sessionSpy{conn, &held}, err
	}
	first, err := OpenConsole(t.Context(), spied, anyMachine)
	must(t, err)
	defer func() { _ = first.Close() }()

	// With the second echo, the last sequence number is not 1. ipmi_sim would take the next session's for a repeat.
	expectEcho(t, first, "mine")

	stale, emergency := held.Load()+1, target
	emergency.IsStale = func(_ netip.AddrPort, session uint32) bool { return session == stale }
	_, err = OpenConsole(t.Context(), emergency, anyMachine)
	_ = expectError(t, err, KindBusy, "in use")
	expectEcho(t, first, "still mine")

	stale = held.Load()
	second, err := OpenConsole(t.Context(), emergency, anyMachine)
	must(t, err)
	expectEcho(t, second, "mine now")
	must(t, second.Close())
}
