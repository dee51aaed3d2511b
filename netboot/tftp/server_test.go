package tftp

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// A forged request makes the node send little to whoever is named in it.
func TestReflection(t *testing.T) {
	t.Parallel()
	t.Run("nobody answers", func(t *testing.T) {
		for _, single := range []bool{false, true} {
			r := newRig(t, single)
			plain, window := r.client("127.0.0.8"), r.client("127.0.0.9")
			r.send(plain, rrq("snponly.efi", "octet"))
			r.send(window, rrq("snponly.efi", "octet", "windowsize", "64", "blksize", "1468", "timeout", "255"))
			r.until("the transfers are given up", func() bool { return r.Stats()["tftp.failed"] == 2 })
			for victim, want := range map[*net.UDPConn]string{plain: "\x00\x03\x00\x01uefi", window: "\x00\x06"} {
				packets := 0
				for got, _ := r.hear(victim, testkit.Patience); got != nil; got, _ = r.hear(victim, 50*time.Millisecond) {
					packets++
					if !strings.HasPrefix(string(got), want) {
						t.Errorf("somebody who never said a word was sent %.20q", got)
					}
				}
				if packets == 0 || packets > 3 {
					t.Errorf("%d packets were sent to somebody who never said a word, want 1 to 3", packets)
				}
			}
		}
	})
	t.Run("a flood", func(t *testing.T) {
		r := newRig(t, false)
		victim := r.client("127.0.0.8")
		looked := func() uint64 {
			st := r.Stats()
			return st["tftp.refused.no such file"] + st["tftp.refused.too often"]
		}
		answers := 0
		for i := range uint64(1000) {
			r.send(victim, rrq("nothing", "octet"))
			if i%50 == 49 {
				r.until("the request is looked at", func() bool { return looked() == i+1 })
			}
			for {
				got, _ := r.hear(victim, time.Microsecond)
				if got == nil {
					break
				}
				answers++
			}
		}
		if st := r.Stats(); answers > requestsEach || st["tftp.refused.too often"] != 1000-requestsEach {
			t.Errorf("1000 requests of one second were answered %d times: %v", answers, st)
		}
		other := r.client("127.0.0.9")
		r.send(other, rrq("nothing", "octet"))
		if got, _ := r.hear(other, testkit.Patience); got == nil {
			t.Error("another client has to wait for it")
		}
		for { // what was answered late
			if got, _ := r.hear(victim, time.Microsecond); got == nil {
				break
			}
		}
		r.pass(time.Second)
		r.send(victim, rrq("nothing", "octet"))
		if got, _ := r.hear(victim, testkit.Patience); got == nil {
			t.Error("a second later it is still not answered")
		}
	})
}

// Options are clamped, left out or refused; each transfer is one socket, and
// only its client can advance it.
func TestOptions(t *testing.T) {
	r := newRig(t, false)
	began, open := uint64(0), sockets(t)
	many := []string{"snponly.efi", "octet"}
	for i := range 300 {
		many = append(many, string(rune('a'+i%26)), "1")
	}
	for _, c := range []struct {
		name string
		send []byte
		want string // what the answer begins with; empty: none
	}{
		{"a long name and no value", rrq(strings.Repeat("n", 512), "octet", "blksize"), "\x00\x05\x00\x08"},
		{"no value", rrq("snponly.efi", "octet", "blksize"), "\x00\x05\x00\x08"},
		{"blocks of 0", rrq("snponly.efi", "octet", "blksize", "0"), "\x00\x03\x00\x01uefi"},
		{"blocks of 7", rrq("snponly.efi", "octet", "blksize", "7"), "\x00\x03\x00\x01uefi"},
		{"blocks of 8", rrq("snponly.efi", "octet", "blksize", "8"), "\x00\x06blksize\x008\x00"},
		{"blocks of 511", rrq("snponly.efi", "octet", "BlkSize", "511"), "\x00\x06blksize\x00511\x00"},
		{"blocks of 512", rrq("snponly.efi", "octet", "blksize", "512"), "\x00\x06blksize\x00512\x00"},
		{"blocks of 65464", rrq("snponly.efi", "octet", "blksize", "65464"), "\x00\x06blksize\x001468\x00"},
		{"blocks of 65465", rrq("snponly.efi", "octet", "blksize", "65465"), "\x00\x03\x00\x01uefi"},
		{"blocks of -1", rrq("snponly.efi", "octet", "blksize", "-1"), "\x00\x03\x00\x01uefi"},
		{"blocks of 500 digits", rrq("snponly.efi", "octet", "blksize", strings.Repeat("9", 500)), "\x00\x03\x00\x01uefi"},
		{"blocks of 480 noughts", rrq("ipxe.efi", "octet", "blksize", strings.Repeat("0", 480)+"512", "tsize", "0"), "\x00\x06blksize\x00512\x00tsize\x003\x00"},
		{"blocks twice", rrq("snponly.efi", "octet", "blksize", "1024", "BLKSIZE", "65464"), "\x00\x06blksize\x001024\x00"},
		{"a size of 500 digits", rrq("snponly.efi", "octet", "tsize", strings.Repeat("9", 500)), "\x00\x06tsize\x00200000\x00"},
		{"a window of 4", rrq("snponly.efi", "octet", "WindowSize", "4"), "\x00\x06windowsize\x004\x00"},
		{"a window of 65535", rrq("snponly.efi", "octet", "windowsize", "65535"), "\x00\x06windowsize\x0064\x00"},
		{"a window of 65536", rrq("snponly.efi", "octet", "windowsize", "65536"), "\x00\x03\x00\x01uefi"},
		{"a window of 0", rrq("snponly.efi", "octet", "windowsize", "0"), "\x00\x03\x00\x01uefi"},
		{"a window of -1", rrq("snponly.efi", "octet", "windowsize", "-1", "tsize", "0"), "\x00\x06tsize\x00200000\x00"},
		{"a timeout of 255", rrq("snponly.efi", "octet", "timeout", "255"), "\x00\x06timeout\x00255\x00"},
		{"a timeout of 256", rrq("snponly.efi", "octet", "timeout", "256"), "\x00\x03\x00\x01uefi"},
		{"a timeout of 0", rrq("snponly.efi", "octet", "timeout", "0"), "\x00\x03\x00\x01uefi"},
		{"everything", rrq("snponly.efi", "octet", "windowsize", "16", "timeout", "3", "multicast", "", "tsize", "0", "blksize", "9000"), "\x00\x06blksize\x001468\x00timeout\x003\x00tsize\x00200000\x00windowsize\x0016\x00"},
		{"300 options", rrq(many...), "\x00\x03\x00\x01uefi"},
		{"mail", rrq("snponly.efi", "mail"), "\x00\x05\x00\x04"},
		{"netascii", rrq("snponly.efi", "netascii"), "\x00\x05\x00\x04"},
		{"no mode", rrq("snponly.efi"), ""},
		{"no final NUL", []byte("\x00\x01snponly.efi\x00octet"), ""},
		{"no final NUL behind an option", []byte("\x00\x01snponly.efi\x00octet\x00blksize\x00512"), ""},
		{"noughts", make([]byte, 1500), ""},
		{"longer than a frame", append(rrq("snponly.efi", "octet"), make([]byte, 5000)...), ""},
		{"an error", []byte("\x00\x05\x00\x01no\x00"), ""},
		{"an acknowledgement", []byte("\x00\x04\x00\x01"), ""},
		{"data", []byte("\x00\x03\x00\x01x"), ""},
		{"an OACK", []byte("\x00\x06blksize\x00512\x00"), ""},
	} {
		r.pass(time.Second)
		conn := r.client("127.0.0.7")
		open++
		r.send(conn, c.send)
		if c.want == "" {
			r.send(conn, rrq("nothing", "octet")) // answered when the other has been looked at
			c.want = "\x00\x05\x00\x01file not found"
		}
		got, from := r.hear(conn, testkit.Patience)
		if !strings.HasPrefix(inOrder(got), c.want) {
			t.Errorf("%s: %.60q, want %q", c.name, got, c.want)
		}
		if op := binary.BigEndian.Uint16(append(got, 0, 0)); op == opData || op == opOACK {
			began++
			if _, err := conn.WriteToUDPAddrPort([]byte("\x00\x05\x00\x00enough\x00"), from); err != nil {
				t.Fatal(err)
			}
		}
	}
	ended := func() uint64 { st := r.Stats(); return st["tftp.probe"] + st["tftp.failed"] }
	r.until("every transfer has ended", func() bool { return ended() == began && sockets(t) == open })

	r.pass(time.Second)
	before := sockets(t)
	owner, thief := r.client("127.0.0.7"), r.client("127.0.0.7")
	owners := []*net.UDPConn{owner}
	for len(owners) < transfersEach {
		owners = append(owners, r.client("127.0.0.7"))
	}
	for _, c := range slices.Backward(owners) {
		r.send(c, rrq("undionly.kpxe", "octet"))
	}
	_, at := r.hear(owner, testkit.Patience)
	if n := sockets(t) - before; n != 2*transfersEach+1 {
		t.Errorf("%d transfers to as many clients and a thief took %d sockets", transfersEach, n)
	}
	more := r.client("127.0.0.7")
	r.send(more, rrq("undionly.kpxe", "octet"))
	if got, _ := r.hear(more, testkit.Patience); !bytes.HasPrefix(got, []byte{0, opError, 0, 0}) {
		t.Fatalf("one transfer too many was answered %.60q", got)
	}
	// Only the owner's acknowledgement advances the transfer.
	if _, err := thief.WriteToUDPAddrPort([]byte{0, opAck, 0, 1}, at); err != nil {
		t.Fatal(err)
	}
	if _, err := owner.WriteToUDPAddrPort([]byte{0, opAck, 0, 1}, at); err != nil {
		t.Fatal(err)
	}
	for {
		got, from := r.hear(owner, testkit.Patience)
		if got == nil {
			t.Fatal("the owner's acknowledgement was not taken")
		}
		if from == at && bytes.HasPrefix(got, []byte{0, opData, 0, 2}) {
			break
		}
	}
	if got, _ := r.hear(thief, time.Millisecond); got != nil {
		t.Errorf("a thief was sent %d bytes", len(got))
	}
	if st := r.Stats(); st["tftp.panic"] != 0 || st["tftp.sent"] != 0 {
		t.Errorf("stats: %v", st)
	}
}

// FuzzTFTPAnswer: whatever a client sends during a transfer, nothing but its own file's
// blocks are sent, an error ends it without an answer, and nothing panics.
func FuzzTFTPAnswer(f *testing.F) {
	f.Add([]byte("\x00\x04\x00\x00"), []byte("\x00\x04\x00\x02"))
	f.Add([]byte("\x00\x05\x00\x08User aborted\x00"), []byte("\x00\x05\x00\x00"))
	f.Add([]byte("\x00\x04\x00\x02"), []byte("\x00\x05"))
	f.Add(make([]byte, maxRequest), []byte("\x00\x06blksize\x008\x00"))
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		f.Fatal(err)
	}
	null := os.NewFile(uintptr(pair[0]), "unread") // once its queue is full, packets count as lost
	f.Cleanup(func() { _ = unix.Close(pair[1]) })
	f.Cleanup(func() { null.Close() })
	f.Fuzz(func(t *testing.T, a, b []byte) {
		file, req := fileOf(testFiles["snponly.efi"]), request{block: 1468, window: 16}
		s := &Server{Report: func(Report) {}, transfers: map[netip.Addr][]*transfer{}, narrow: map[netip.Addr]time.Time{}}
		x := &transfer{server: s, sender: newSender(file.Size(), 1468, 16, true, 0), req: req, file: file, oack: req.answer(file.Size()),
			block: 1468, batch: 16, socket: null, fd: pair[0], timer: time.NewTimer(0)}
		s.add(x)
		x.send(x.start(time.Now()))
		for _, came := range [][]byte{a, b, a, b} {
			x.sent = x.sent.Add(-time.Millisecond)
			before := *x.sender
			x.handle(came)
			ended := x.ended
			if hungUp := len(came) >= 4 && came[0] == 0 && came[1] == opError; ended != hungUp {
				t.Fatalf("after %q it is over: %v", came, ended)
			}
			if ended {
				if *x.sender != before {
					t.Fatalf("an error was answered: %+v", *x.sender)
				}
				return
			}
		}
		x.end(Stopped, nil)
	})
}

// Oversized, duplicate, late or meaningless packets harm no transfer.
func TestClientsThatSayTooMuch(t *testing.T) {
	t.Parallel()
	for _, single := range []bool{false, true} {
		clientsThatSayTooMuch(t, newRig(t, single))
	}
}

func clientsThatSayTooMuch(t *testing.T, r *rig) {
	long := append([]byte{0, opAck, 0, 9}, make([]byte, 1200)...)
	var wg sync.WaitGroup
	const clients, each = 8, 60
	for i := range clients {
		c := r.client(fmt.Sprintf("127.0.0.%d", 10+i))
		wg.Go(func() {
			for range each {
				r.pass(time.Second)
				r.send(c, rrq("ipxe.efi", "octet")) // one block
				var at netip.AddrPort
				for {
					got, from := r.hear(c, testkit.Patience)
					if got == nil {
						t.Error("no answer")
						return
					}
					if bytes.HasPrefix(got, []byte{0, opData, 0, 1}) {
						at = from
						break
					}
				}
				for _, b := range [][]byte{long, {0, opAck, 0, 7}, {0, opAck, 0, 1}, {0, opAck, 0, 1}, {0, opError, 0, 0, 0}, {0, opAck, 0, 1}} {
					if _, err := c.WriteToUDPAddrPort(b, at); err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
	wg.Wait()
	r.until("every transfer has ended", func() bool { return r.Stats()["tftp.sent"] == clients*each })
	if st := r.Stats(); st["tftp.panic"] != 0 || st["tftp.failed"] != 0 {
		t.Errorf("stats: %v", st)
	}
}

// An error is not answered (RFC 1350), and nothing is sent after a hang-up.
func TestHungUp(t *testing.T) {
	t.Parallel()
	r := newRig(t, false)
	c := r.client("127.0.0.7")
	r.send(c, rrq("snponly.efi", "octet", "tsize", "0"))
	got, at := r.hear(c, testkit.Patience)
	if inOrder(got) != "\x00\x06tsize\x00200000\x00" {
		t.Fatalf("%q", got)
	}
	if _, err := c.WriteToUDPAddrPort([]byte("\x00\x05\x00\x08User aborted the transfer\x00"), at); err != nil {
		t.Fatal(err)
	}
	r.until("the transfer has ended", func() bool { return r.Stats()["tftp.probe"] == 1 })
	if got, _ := r.hear(c, time.Millisecond); got != nil {
		t.Errorf("an error was answered %q", got)
	}
	if st := r.Stats(); st["tftp.failed"] != 0 || st["tftp.sent"] != 0 {
		t.Errorf("stats: %v", st)
	}
}

// Shutdown leaks nothing, with or without running transfers, and those get their grace period and no
// more.
func TestLeavesNothingBehind(t *testing.T) {
	before := sockets(t)
	for _, transfers := range []int{0, 1} {
		r := newRig(t, false)
		client := r.client("127.0.0.7")
		for range transfers {
			r.send(client, rrq("snponly.efi", "octet"))
			got, at := r.hear(client, testkit.Patience)
			if got == nil {
				t.Fatal("no answer")
			}
			// A client that has answered is waited for much longer than the server drains.
			if _, err := client.WriteToUDPAddrPort([]byte{0, opAck, 0, 1}, at); err != nil {
				t.Fatal(err)
			}
		}
		r.stop()
		ended := r.transfers()
		if len(ended) != transfers || transfers > 0 && ended[0].End != Stopped {
			t.Errorf("%d transfers were to be stopped, and ended as %+v", transfers, ended)
		}
		client.Close()
		if n := len(r.server.transfers); n != 0 {
			t.Errorf("%d addresses still have transfers", n)
		}
	}
	if after := sockets(t); after != before {
		t.Errorf("%d sockets before, %d after", before, after)
	}
	(&rig{t: t}).until("no goroutine is left", func() bool {
		var stacks strings.Builder
		err := pprof.Lookup("goroutine").WriteTo(&stacks, 2)
		return err == nil && !strings.Contains(stacks.String(), "(*Server)") && !strings.Contains(stacks.String(), "(*transfer)")
	})
}

func TestAnIdleServerStopsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		newRig(t, false).stop()
		took := time.Since(begin)
		if took != 0 {
			t.Errorf("it waited for %v", took)
		}
	})
}

// Forged requests neither deny a machine a slot nor take the one it has. The bubble's clock stands still while the
// server waits on real sockets, so no transfer times out, however slow the host is.
func TestForgedTFTPRequestsKeepNoMachineFromItsFile(t *testing.T) { synctest.Test(t, forgeRequests) }

func forgeRequests(t *testing.T) {
	r := newRig(t, false)
	defer func() { // the server would wait for them forever
		for _, x := range r.server.all() {
			x.do(func() { x.end(Stopped, errSilent) })
		}
	}()
	ask := func(addr string, request []byte, want uint16) (*net.UDPConn, netip.AddrPort) {
		t.Helper()
		c := r.client(addr)
		r.send(c, request)
		got, at := r.hear(c, testkit.Patience)
		if len(got) < 2 || binary.BigEndian.Uint16(got) != want {
			t.Fatalf("%s was answered %.60q, want opcode %d", addr, got, want)
		}
		return c, at
	}
	forge := func(n int) {
		t.Helper()
		n /= transfersEach
		ask(fmt.Sprintf("127.0.%d.%d", 1+n/250, 1+n%250), rrq("undionly.kpxe", "octet", "blksize", "1024"), opOACK)
	}
	machine := func(addr string) (c *net.UDPConn, at netip.AddrPort) {
		t.Helper()
		return ask(addr, rrq("undionly.kpxe", "octet"), opData)
	}
	next := func(c *net.UDPConn, at netip.AddrPort, block byte) {
		t.Helper()
		if _, err := c.WriteToUDPAddrPort([]byte{0, opAck, 0, block}, at); err != nil {
			t.Fatal(err)
		}
		for { // what was sent again before that may come first
			got, _ := r.hear(c, testkit.Patience)
			if len(got) < 4 || got[3] > block+1 || binary.BigEndian.Uint16(got) != opData {
				t.Fatalf("after block %d came %.60q", block, got)
			}
			if got[3] == block+1 {
				return
			}
		}
	}
	early, earlyAt := machine("127.0.0.7")
	next(early, earlyAt, 1)
	for n := range MaxTransfers - 1 {
		forge(n)
	}
	for _, x := range r.server.all() {
		x.do(func() { x.progress = x.progress.Add(-firstAnswerTime) })
	}
	late, lateAt := machine("127.0.0.8")
	forge(2 * MaxTransfers) // before the machine's first answer comes
	next(late, lateAt, 1)
	for n := range 100 {
		forge(MaxTransfers + n)
	}
	next(early, earlyAt, 2)
	next(late, lateAt, 2)
	st := r.Stats()
	if st["tftp.refused.too many"] != 0 {
		t.Errorf("stats: %v", st)
	}
	if st["tftp.made room"] != 102 {
		t.Errorf("%d transfers made room, want one for each of the last 102 requests", st["tftp.made room"])
	}
}

// Thousands of machines that begin at once do not end each other's transfers.
func TestATransferThatHasBegunIsNotEndedForAnother(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		answered bool
		since    time.Duration
		may      bool
	}{{false, firstAnswerTime - 1, false}, {false, firstAnswerTime, true}, {true, firstAnswerTime, false}, {true, idleTimeout, true}} {
		x := sender{answered: c.answered, progress: now.Add(-c.since)}
		if got := x.evictable(now); got != c.may {
			t.Errorf("answered %v, %s ago: may go is %v", c.answered, c.since, got)
		}
	}
}

func TestOneAddressMayNotTakeEveryTransfer(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	ask := func(addr string, want byte) *net.UDPConn {
		t.Helper()
		c := r.client(addr)
		r.send(c, rrq("ipxe.efi", "octet"))
		if got, _ := r.hear(c, testkit.Patience); !bytes.HasPrefix(got, []byte{0, want}) {
			t.Fatalf("%s was answered %q, want opcode %d", addr, got, want)
		}
		return c
	}
	first := ask("127.0.0.7", opData)
	for range transfersEach - 1 {
		ask("127.0.0.7", opData)
	}
	ask("127.0.0.7", opError)
	ask("127.0.0.8", opData)
	r.send(first, []byte{0, opAck, 0, 1})
	ask("127.0.0.7", opData)
}

// A transfer that is running when the server stops can still finish.
func TestATransferFinishesWhileTheServerStops(t *testing.T) {
	t.Parallel()
	for _, single := range []bool{false, true} {
		r := newRig(t, single)
		c := r.client("127.0.0.7")
		r.send(c, rrq("ipxe.efi", "octet"))
		r.hear(c, testkit.Patience)
		go r.stop()
		_, at := r.hear(c, testkit.Patience) // the retransmission
		if _, err := c.WriteToUDPAddrPort([]byte{0, opAck, 0, 1}, at); err != nil {
			t.Fatal(err)
		}
		if r.stop(); r.Stats()["tftp.sent"] != 1 {
			t.Errorf("single port %v: %v", single, r.Stats())
		}
	}
}

func TestAPanicEndsOnlyItsTransfer(t *testing.T) {
	t.Parallel()
	r := newRig(t, false, func(s *Server) {
		s.Open = func(string, netip.Addr) (*io.SectionReader, func(), error) {
			return io.NewSectionReader(nil, 0, 9), nil, nil
		}
	})
	for range 2 {
		r.send(r.client("127.0.0.7"), rrq("x", "octet"))
	}
	r.until("both have ended", func() bool { return r.Stats()["tftp.panic"] == 2 && len(r.transfers()) == 2 })
}
