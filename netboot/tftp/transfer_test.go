package tftp

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	pintftp "github.com/pin/tftp/v3"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// tftpRelay sits between clients and the server and drops, duplicates and delays packets.
type tftpRelay struct {
	t     *testing.T
	front *net.UDPConn // to which clients send their requests
	to    netip.AddrPort

	mu   sync.Mutex
	rng  *rand.Rand
	ill  float64 // fraction of packets hit by each fault
	seen int     // packets
	wg   sync.WaitGroup
}

func newTFTPRelay(r *rig, ill float64) *tftpRelay {
	p := &tftpRelay{t: r.t, front: r.client("127.0.0.1"), to: r.port, rng: rand.New(rand.NewPCG(1, 2)), ill: ill}
	p.wg.Go(func() {
		buf := make([]byte, 2048)
		for {
			n, client, err := p.front.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			p.carry(r, client, bytes.Clone(buf[:n]))
		}
	})
	r.t.Cleanup(func() { p.front.Close(); p.wg.Wait() })
	return p
}

// carry relays one transfer, from its request on.
func (p *tftpRelay) carry(r *rig, client netip.AddrPort, request []byte) {
	near, far := r.client("127.0.0.1"), r.client("127.0.0.7") // to the client, to the server
	var mu sync.Mutex
	server := p.to
	pass := func(from, to *net.UDPConn, where func(netip.AddrPort) netip.AddrPort) {
		buf := make([]byte, 2048)
		for {
			n, sender, err := from.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			p.travel(bytes.Clone(buf[:n]), to, where(sender))
		}
	}
	p.wg.Go(func() {
		pass(near, far, func(netip.AddrPort) netip.AddrPort { mu.Lock(); defer mu.Unlock(); return server })
	})
	p.wg.Go(func() {
		pass(far, near, func(sender netip.AddrPort) netip.AddrPort {
			mu.Lock()
			defer mu.Unlock()
			server = sender
			return client
		})
	})
	if _, err := far.WriteToUDPAddrPort(request, p.to); err != nil {
		p.t.Error(err)
	}
}

// travel is what happens to a packet on its way.
func (p *tftpRelay) travel(b []byte, from *net.UDPConn, to netip.AddrPort) {
	p.mu.Lock()
	lost, twice, late := p.rng.Float64() < p.ill, p.rng.Float64() < p.ill, p.rng.Float64() < p.ill
	p.seen++
	p.mu.Unlock()
	send := func() { _, _ = from.WriteToUDPAddrPort(b, to) } // the client may be gone
	switch {
	case lost:
		return
	case twice:
		send()
	case late:
		time.AfterFunc(3*time.Millisecond, send)
		return
	}
	send()
}

// tftpClients are common clients, as commands with HOST, PORT, FILE and OUT.
var tftpClients = map[string][]string{
	"atftp with a window":  {"atftp", "--option", "blksize 1468", "--option", "windowsize 16", "-g", "-r", "FILE", "-l", "OUT", "HOST", "PORT"},
	"atftp":                {"atftp", "-g", "-r", "FILE", "-l", "OUT", "HOST", "PORT"},
	"curl without options": {"curl", "-s", "--tftp-no-options", "-o", "OUT", "tftp://HOST:PORT/FILE"},
	"curl":                 {"curl", "-s", "--tftp-blksize", "1468", "-o", "OUT", "tftp://HOST:PORT/FILE"},
	"tftp-hpa":             {"tftp", "-m", "binary", "HOST", "PORT", "-c", "get", "FILE", "OUT"},
	"busybox":              {"busybox", "tftp", "-g", "-b", "1468", "-r", "FILE", "-l", "OUT", "HOST", "PORT"},
}

// fetch has a client fetch a file.
func fetch(t *testing.T, command []string, from netip.AddrPort, file string) ([]byte, error) {
	t.Helper()
	out := filepath.Join(t.TempDir(), "out")
	fill := strings.NewReplacer("HOST", from.Addr().String(), "PORT", strconv.Itoa(int(from.Port())), "FILE", file, "OUT", out)
	var args []string
	for _, word := range command {
		args = append(args, fill.Replace(word))
	}
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	if said, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%v: %w: %s", args, err, said)
	}
	return os.ReadFile(out)
}

// Clients of RFC 7440, and those that take a block at a time, get the file over a path
// that drops, duplicates and reorders.
func TestOverABadPath(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"atftp with a window", "curl without options"} { // with them curl asks for a timeout of 6 s, and gets it
		t.Run(name, func(t *testing.T) {
			testkit.Need(t, tftpClients[name][0])
			r := newRig(t, false)
			p := newTFTPRelay(r, 0.02)
			got, err := fetch(t, tftpClients[name], p.front.LocalAddr().(*net.UDPAddr).AddrPort(), "snponly.efi")
			if err != nil || !bytes.Equal(got, testFiles["snponly.efi"]) {
				t.Errorf("%d bytes: %v", len(got), err)
			}
			// The last acknowledgement may be lost as well, and its sender is gone.
			r.until("the server has an end", func() bool { st := r.Stats(); return st["tftp.sent"]+st["tftp.failed"] == 1 })
			p.mu.Lock()
			defer p.mu.Unlock()
			if least := len(testFiles["snponly.efi"]) / 1468; p.seen < least || p.seen > 10*least {
				t.Errorf("the file took %d packets", p.seen)
			}
		})
	}
}

// In firewall mode everything leaves from the port that was asked, and every
// client gets its own file anyway, several at once.
func TestFromASinglePort(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	for name, command := range tftpClients {
		testkit.Need(t, command[0])
		got, err := fetch(t, command, r.port, "snponly.efi")
		if err != nil || !bytes.Equal(got, testFiles["snponly.efi"]) {
			t.Errorf("%s: %d bytes: %v", name, len(got), err)
		}
	}
	var wg sync.WaitGroup
	for i := range transfersEach {
		wg.Go(func() {
			file := []string{"snponly.efi", "undionly.kpxe", "ipxe.efi"}[i%3]
			c, err := pintftp.NewClient(r.port.String())
			if err != nil {
				t.Error(err)
				return
			}
			c.SetBlockSize(1468)
			var b bytes.Buffer
			from, err := c.Receive(file, "octet")
			if err == nil {
				_, err = from.WriteTo(&b)
			}
			if err != nil || !bytes.Equal(b.Bytes(), testFiles[file]) {
				t.Errorf("%s: %d bytes: %v", file, b.Len(), err)
			}
		})
	}
	wg.Wait()

	c, unknown := r.client("127.0.0.7"), r.client("127.0.0.7")
	r.send(c, rrq("snponly.efi", "octet", "windowsize", "2"))
	if got, from := r.hear(c, testkit.Patience); from != r.port || string(got) != "\x00\x06windowsize\x002\x00" {
		t.Errorf("%q from %v", got, from)
	}
	// Nobody else can advance it, and an unknown client's packet is not a request.
	for _, b := range [][]byte{{0, opAck, 0, 0}, {0, opError, 0, 0, 0}, append([]byte{0, opAck, 0, 0}, make([]byte, 1400)...)} {
		r.send(unknown, b)
	}
	r.send(c, []byte{0, opAck, 0, 0})
	for block := range 2 {
		if got, from := r.hear(c, testkit.Patience); from != r.port || !bytes.HasPrefix(got, []byte{0, opData, 0, byte(block + 1)}) {
			t.Errorf("%.20q from %v", got, from)
		}
	}
	if got, _ := r.hear(unknown, time.Millisecond); got != nil {
		t.Errorf("a stranger was told %q", got)
	}
	if st := r.Stats(); st["tftp.panic"] != 0 || st["tftp.refused.malformed"] != 3 {
		t.Errorf("stats: %v", st)
	}
}

// A request that comes twice is one transfer; one for something else from the same port
// ends what was under way, and so does the same after the client has fallen silent.
func TestRequestTwice(t *testing.T) {
	t.Parallel()
	for _, single := range []bool{false, true} {
		r := newRig(t, single)
		c := r.client("127.0.0.7")
		ask := rrq("snponly.efi", "octet", "blksize", "1024", "windowsize", "4")
		r.send(c, ask)
		got, at := r.hear(c, testkit.Patience)
		if inOrder(got) != "\x00\x06blksize\x001024\x00windowsize\x004\x00" {
			t.Fatalf("%q", got)
		}
		r.send(c, ask)
		r.until("it joins", func() bool { return r.Stats()["tftp.joined"] == 1 })
		if _, err := c.WriteToUDPAddrPort([]byte{0, opAck, 0, 0}, at); err != nil {
			t.Fatal(err)
		}
		if got, from := r.hear(c, testkit.Patience); from != at || !bytes.HasPrefix(got, []byte{0, opData, 0, 1}) {
			t.Fatalf("a second transfer was begun: %.20q from %v, the first is at %v", got, from, at)
		}
		r.pass(time.Second)
		r.send(c, rrq("ipxe.efi", "octet"))
		for {
			got, _ := r.hear(c, testkit.Patience)
			if got == nil {
				t.Fatal("the other file does not come")
			}
			if string(got) == "\x00\x03\x00\x01all" {
				break
			}
		}
		if st := r.Stats(); st["tftp.failed"] != 1 || st["tftp.sent"] != 0 {
			t.Errorf("stats: %v", st)
		}
	}
}

// A path that drops large blocks is detected and reported, and the machine's retry gets a size that
// fits anywhere.
func TestBlockThatDoesNotPass(t *testing.T) {
	t.Parallel()
	r := newRig(t, false)
	c := r.client("127.0.0.7")
	ask := rrq("snponly.efi", "octet", "blksize", "1468")
	r.send(c, ask)
	got, at := r.hear(c, testkit.Patience)
	if string(got) != "\x00\x06blksize\x001468\x00" {
		t.Fatalf("%q", got)
	}
	if _, err := c.WriteToUDPAddrPort([]byte{0, opAck, 0, 0}, at); err != nil {
		t.Fatal(err)
	}
	for range 2 { // block 1, which does not get here, twice
		if got, _ := r.hear(c, testkit.Patience); len(got) != 4+1468 {
			t.Fatalf("%d bytes", len(got))
		}
	}
	r.pass(time.Second)
	r.send(c, ask)
	for binary.BigEndian.Uint16(append(got, 0, 0)) != opOACK || string(got) == "\x00\x06blksize\x001468\x00" {
		if got, _ = r.hear(c, testkit.Patience); got == nil {
			t.Fatal("no answer")
		}
	}
	if string(got) != "\x00\x06blksize\x00512\x00" {
		t.Errorf("it is offered %q again", got)
	}
	seen := r.transfers()
	if len(seen) != 1 || seen[0].String() != "stopped downloading snponly.efi over TFTP at block 1: 1468-byte blocks are not reaching the client" {
		t.Fatalf("it is told as %+v", seen)
	}
	how := seen[0]
	want := Report{File: "snponly.efi", Size: 200000, Block: 1468, Window: 1, Answered: true, Tries: how.Tries, Client: how.Client, Err: how.Err, End: Replaced}
	if how != want || how.Tries < 2 {
		t.Errorf("it is %+v, want %+v", how, want)
	}
}

// A vanished client is dropped when the kernel says so, not after a long silence. If only its last ACK
// is missing, it has everything.
func TestClientThatIsGone(t *testing.T) {
	t.Parallel()
	for _, single := range []bool{false, true} {
		for _, c := range []struct {
			name, file string
			end        End
		}{{"in the middle", "snponly.efi", Refused}, {"at the end", "ipxe.efi", Sent}} {
			r := newRig(t, single)
			conn := r.client("127.0.0.7")
			r.send(conn, rrq(c.file, "octet", "windowsize", "2"))
			_, at := r.hear(conn, testkit.Patience)
			if _, err := conn.WriteToUDPAddrPort([]byte{0, opAck, 0, 0}, at); err != nil {
				t.Fatal(err)
			}
			if got, _ := r.hear(conn, testkit.Patience); !bytes.HasPrefix(got, []byte{0, opData, 0, 1}) {
				t.Fatalf("%.20q", got)
			}
			conn.Close()
			r.until("it is noticed", func() bool { return len(r.transfers()) == 1 })
			if how := r.transfers()[0]; how.End != c.end {
				t.Errorf("single port %v, %s: it is %+v", single, c.name, how)
			}
		}
	}
}

// When the link no longer carries the block size, or the card rejects whole windows, blocks go one by
// one.
func TestBlockByBlock(t *testing.T) {
	testkit.NeedApart(t)
	testkit.Need(t, "ip")
	mtu := func(n string) {
		t.Helper()
		if out, err := exec.Command("ip", "link", "set", "lo", "mtu", n).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	r := newRig(t, false)
	defer mtu("65536")
	c := r.client("127.0.0.7")
	r.send(c, rrq("snponly.efi", "octet", "windowsize", "16", "blksize", "1468"))
	_, at := r.hear(c, testkit.Patience)
	var file []byte
	ack := byte(0)
	for range 3 {
		if _, err := c.WriteToUDPAddrPort([]byte{0, opAck, 0, ack}, at); err != nil {
			t.Fatal(err)
		}
		acknowledged := ack
		for range 16 {
			got, _ := r.hear(c, testkit.Patience)
			// While the link was changed, the server may have sent the last window again.
			for len(got) > 4 && got[1] == opData && got[3] <= acknowledged {
				got, _ = r.hear(c, testkit.Patience)
			}
			if ack++; !bytes.HasPrefix(got, []byte{0, opData, 0, ack}) {
				t.Fatalf("%.20q, want block %d", got, ack)
			}
			file = append(file, got[4:]...)
		}
		mtu("1000")
	}
	if !bytes.HasPrefix(testFiles["snponly.efi"], file) {
		t.Error("it is another file")
	}
}

// The options stay in one packet even if blocks are shorter.
func TestTheOptionsAreOnePacket(t *testing.T) {
	t.Parallel()
	r := newRig(t, false)
	c := r.client("127.0.0.7")
	r.send(c, rrq("snponly.efi", "octet", "blksize", "8", "windowsize", "4", "tsize", "0"))
	if got, _ := r.hear(c, testkit.Patience); string(got) != "\x00\x06blksize\x008\x00tsize\x00200000\x00windowsize\x004\x00" {
		t.Errorf("the options are confirmed with %q", got)
	}
}
