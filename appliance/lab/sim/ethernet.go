package sim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pin/tftp/v3"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// ethernet is the card that all machines share.
type ethernet struct {
	index int
	link  netlink.Link
	raw   *os.File
	conn  syscall.RawConn
	loss  float64 // of DHCP packets, each way
	ipv6  bool    // machines use IPv6 instead of IPv4

	runningOS sync.Map // the *card of each machine that runs its installed OS

	mu       sync.Mutex
	rand     *rand.Rand
	machines map[[6]byte]chan answer
	lost     int
	sent     int // DHCP packets by machines
}

// openEthernet opens the packet socket on the named card.
func openEthernet(device string, ipv6 bool, loss float64, seed uint64) (*ethernet, error) {
	link, err := netlink.LinkByName(device)
	if err != nil {
		return nil, fmt.Errorf("interface %s: %w", device, err)
	}
	index := link.Attrs().Index
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("packet socket (needs root or cap_net_raw): %w", err)
	}
	w := &ethernet{index: index, link: link, ipv6: ipv6, loss: loss, rand: rand.New(rand.NewPCG(seed, 68)), machines: map[[6]byte]chan answer{}}
	w.raw = os.NewFile(uintptr(fd), "packet socket")
	if err := setUp(fd, index, ipv6); err != nil {
		return nil, errors.Join(fmt.Errorf("packet socket on %s: %w", device, err), w.raw.Close())
	}
	if w.conn, err = w.raw.SyscallConn(); err != nil {
		return nil, errors.Join(err, w.raw.Close())
	}
	go w.receive()
	return w, nil
}

// setUp makes the socket receive DHCP replies to any MAC.
func setUp(fd, index int, ipv6 bool) error {
	// The offsets assume no IP options or extension headers, which no node of ours sends.
	var etherType, protocolAt, portAt, port uint32 = unix.ETH_P_IP, 23, 36, 68
	if ipv6 {
		etherType, protocolAt, portAt, port = unix.ETH_P_IPV6, 20, 56, 546
	}
	code, err := bpf.Assemble([]bpf.Instruction{
		bpf.LoadAbsolute{Off: 12, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: etherType, SkipTrue: 5},
		bpf.LoadAbsolute{Off: protocolAt, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.IPPROTO_UDP, SkipTrue: 3},
		bpf.LoadAbsolute{Off: portAt, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: port, SkipTrue: 1},
		bpf.RetConstant{Val: 0xffff},
		bpf.RetConstant{Val: 0},
	})
	if err != nil {
		return err
	}
	filter := make([]unix.SockFilter, len(code))
	for i, c := range code {
		filter[i] = unix.SockFilter{Code: c.Op, Jt: c.Jt, Jf: c.Jf, K: c.K}
	}
	// A thousand replies arrive at once. Without the privilege to force the size, take the allowed
	// maximum.
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 16<<20) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 16<<20)
	}
	return errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1),
		unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: swap16(uint16(etherType)), Ifindex: index}),
		unix.SetsockoptPacketMreq(fd, unix.SOL_PACKET, unix.PACKET_ADD_MEMBERSHIP, &unix.PacketMreq{Ifindex: int32(index), Type: unix.PACKET_MR_PROMISC}),
	)
}

// swap16 is htons.
func swap16(v uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, v))
}

// Close ends every wait.
func (w *ethernet) Close() error { return w.raw.Close() }

// answer is a DHCP reply with its arrival time.
type answer struct {
	payload []byte
	came    time.Time
}

// receive hands every answer to the machine it is for.
func (w *ethernet) receive() {
	buf, oob := make([]byte, 2048), make([]byte, 128)
	parse := answerIn
	if w.ipv6 {
		parse = answerIn6
	}
	for {
		var n, extra int
		var err error
		ctlErr := w.conn.Read(func(fd uintptr) bool {
			n, extra, _, _, err = unix.Recvmsg(int(fd), buf, oob, 0)
			return err != unix.EAGAIN
		})
		if ctlErr != nil || err != nil && !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ENETDOWN) {
			return
		}
		payload, mac, ok := parse(buf[:max(n, 0)])
		if !ok {
			continue
		}
		w.mu.Lock()
		in := w.machines[mac]
		if in == nil || w.loses() {
			w.mu.Unlock()
			continue
		}
		select {
		case in <- answer{payload, stamp(oob[:extra])}:
		default: // a machine that is not listening loses packets, as on a real network
		}
		w.mu.Unlock()
	}
}

// stamp returns the kernel's receive timestamp (socket(7)), or else the current time.
func stamp(oob []byte) time.Time {
	all, err := unix.ParseSocketControlMessage(oob)
	if err != nil {
		return time.Now()
	}
	for _, m := range all {
		if m.Header.Level == unix.SOL_SOCKET && m.Header.Type == unix.SCM_TIMESTAMPNS && len(m.Data) >= 16 {
			return time.Unix(int64(binary.NativeEndian.Uint64(m.Data)), int64(binary.NativeEndian.Uint64(m.Data[8:])))
		}
	}
	return time.Now()
}

// loses decides at random whether a packet is lost. The lock is held.
func (w *ethernet) loses() bool {
	if w.loss > 0 && w.rand.Float64() < w.loss {
		w.lost++
		return true
	}
	return false
}

// Where things are in a frame, and in a DHCP packet.
const (
	etherLen = 14
	udpLen   = 8
	chaddrAt = 28
)

// answerIn extracts the DHCP packet and the client's MAC from a frame.
func answerIn(frame []byte) (payload []byte, mac [6]byte, ok bool) {
	if len(frame) < etherLen+20 || frame[etherLen]>>4 != 4 {
		return nil, mac, false
	}
	at := etherLen + 4*int(frame[etherLen]&15) + udpLen
	if len(frame) < at+chaddrAt+len(mac) {
		return nil, mac, false
	}
	payload = append([]byte(nil), frame[at:]...)
	return payload, [6]byte(payload[chaddrAt:]), true
}

// send transmits a DHCP packet from a machine's MAC, and returns the time.
func (w *ethernet) send(mac net.HardwareAddr, from, to netip.AddrPort, payload []byte) (at time.Time, err error) {
	w.mu.Lock()
	w.sent++
	gone := w.loses()
	w.mu.Unlock()
	if gone {
		return time.Now(), nil
	}
	wrap := etherFrame
	if w.ipv6 {
		wrap = etherFrame6
	}
	frame := wrap(mac, from, to, payload)
	ctlErr := w.conn.Write(func(fd uintptr) bool {
		at = time.Now()
		_, err = unix.Write(int(fd), frame)
		return err != unix.EAGAIN && err != unix.ENOBUFS
	})
	return at, errors.Join(ctlErr, err)
}

// etherFrame wraps a datagram in a broadcast frame. A UDP checksum of zero means none (RFC 768).
func etherFrame(mac net.HardwareAddr, from, to netip.AddrPort, payload []byte) []byte {
	b := make([]byte, etherLen+20+udpLen, etherLen+20+udpLen+len(payload))
	copy(b, []byte{255, 255, 255, 255, 255, 255})
	copy(b[6:], mac)
	binary.BigEndian.PutUint16(b[12:], unix.ETH_P_IP)
	ip, udp := b[etherLen:etherLen+20], b[etherLen+20:]
	ip[0], ip[8], ip[9] = 0x45, 64, unix.IPPROTO_UDP
	binary.BigEndian.PutUint16(ip[2:], uint16(20+udpLen+len(payload)))
	copy(ip[12:], from.Addr().AsSlice())
	copy(ip[16:], to.Addr().AsSlice())
	binary.BigEndian.PutUint16(ip[10:], checksum(ip))
	binary.BigEndian.PutUint16(udp, from.Port())
	binary.BigEndian.PutUint16(udp[2:], to.Port())
	binary.BigEndian.PutUint16(udp[4:], uint16(udpLen+len(payload)))
	return append(b, payload...)
}

// checksum is that of RFC 1071. It is never zero, which in UDP would mean none.
func checksum(b []byte) uint16 {
	sum := 0
	for i, v := range b {
		sum += int(v) << (8 * (1 - i%2))
	}
	return uint16(0xffff - sum%0xffff)
}

// card is one machine's view of the network: a pxeclient.Network.
type card struct {
	ether *ethernet
	mac   net.HardwareAddr
	in    chan answer
	sent  time.Time // the packet that was sent last
	came  time.Time // the answer that was taken last
	late  func(time.Duration)
	addr  atomic.Value // a netip.Addr, which can change while the OS is dialing
	short int64        // bytes of kernel and initramfs that are fetched; 0: all
	http  http.Client
	bytes *atomic.Int64 // of boot files received
}

// newCard plugs a machine in. A transport takes its address from the card.
func (w *ethernet) newCard(mac net.HardwareAddr, short int64, bytes *atomic.Int64) *card {
	c := &card{ether: w, mac: mac, in: make(chan answer, 16), short: short, bytes: bytes}
	c.http.Transport = &http.Transport{DialContext: c.dial, ReadBufferSize: 4 << 10, WriteBufferSize: 1 << 10, MaxIdleConnsPerHost: 1}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.machines[[6]byte(mac)] = c.in
	return c
}

func (c *card) address() netip.Addr {
	addr, _ := c.addr.Load().(netip.Addr)
	return addr
}

// dial connects from the machine's own address.
func (c *card) dial(ctx context.Context, network, to string) (net.Conn, error) {
	d := net.Dialer{Timeout: 20 * time.Second}
	if c.address().IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: c.address().AsSlice()}
	}
	return d.DialContext(ctx, network, to)
}

// off closes the machine's connections, as a power cut would.
func (c *card) off() { c.http.CloseIdleConnections() }

// SendDHCP implements pxeclient.Network.
func (c *card) SendDHCP(_ context.Context, packet []byte, to netip.AddrPort) error {
	from := netip.AddrPortFrom(netip.IPv4Unspecified(), 68)
	if c.address().IsValid() && to.Addr() != netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		from = netip.AddrPortFrom(c.address(), 68)
	}
	if c.ether.ipv6 {
		from = netip.AddrPortFrom(linkLocal(c.mac), 546)
		if err := c.ether.addAddress(from.Addr()); err != nil { // so that the kernel answers neighbor solicitations
			return err
		}
	}
	var err error
	c.sent, err = c.ether.send(c.mac, from, to, packet)
	return err
}

// ReceiveDHCP implements pxeclient.Network.
func (c *card) ReceiveDHCP(ctx context.Context) ([]byte, error) {
	select {
	case a := <-c.in:
		c.came = a.came
		if c.late != nil {
			c.late(time.Since(a.came))
		}
		return a.payload, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Sent and Came implement pxeclient.Stamped.
func (c *card) Sent() time.Time { return c.sent }
func (c *card) Came() time.Time { return c.came }

// Configure implements pxeclient.Network by adding the address to the shared card.
func (c *card) Configure(_ context.Context, addr netip.Prefix) error {
	if c.address() == addr.Addr() {
		return nil
	}
	c.dropAddress()
	if err := c.ether.addAddress(addr.Addr()); err != nil {
		return err
	}
	c.addr.Store(addr.Addr())
	return nil
}

func (w *ethernet) addAddress(addr netip.Addr) error {
	one := &netlink.Addr{IPNet: netlink.NewIPNet(addr.AsSlice()), Flags: unix.IFA_F_NOPREFIXROUTE | unix.IFA_F_NODAD}
	if err := netlink.AddrAdd(w.link, one); !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}

// TFTP implements pxeclient.Network.
func (c *card) TFTP(_ context.Context, server netip.Addr, name string) ([]byte, error) {
	client, err := tftp.NewClient(netip.AddrPortFrom(server, 69).String())
	if err != nil {
		return nil, err
	}
	if err := client.SetLocalAddr(c.address().String()); err != nil {
		return nil, err
	}
	client.SetBlockSize(1468)
	client.RequestTSize(true)
	client.SetTimeout(2 * time.Second)
	client.SetRetries(5)
	client.SetBackoff(func(int) time.Duration { return 0 })
	from, err := client.Receive(name, "octet")
	if err != nil {
		return nil, err
	}
	first := headOf(name)
	if isLong(name) {
		first.stopAfter = c.short
	}
	n, err := from.WriteTo(&first)
	c.bytes.Add(n)
	if errors.Is(err, errEnough) {
		err = nil
	}
	return first.b, err
}

const (
	// Responses up to whole bytes are returned complete; of longer ones only the first kept bytes.
	whole = 64 << 10
	kept  = 16
	// keptToRead is enough for a GRUB script, and for the command line in the agent's unified image.
	keptToRead = 256 << 10
)

var errEnough = errors.New("the simulated machine needs no more of the file")

// head keeps the beginning of what is written to it.
type head struct {
	b         []byte
	keep      int
	written   int64
	stopAfter int64 // 0: it takes everything
}

func headOf(name string) head {
	if strings.HasSuffix(name, ".cfg") || strings.HasSuffix(name, pxe.FileAgent) {
		return head{keep: keptToRead}
	}
	return head{keep: kept}
}

func (h *head) Write(p []byte) (int, error) {
	h.b = append(h.b, p[:min(h.keep-len(h.b), len(p))]...)
	h.written += int64(len(p))
	if h.stopAfter > 0 && h.written >= h.stopAfter {
		return len(p), errEnough
	}
	return len(p), nil
}

// pieces are buffers for reading and discarding long responses.
var pieces = sync.Pool{New: func() any { b := make([]byte, 128<<10); return &b }}

// HTTP implements pxeclient.Network. A long answer is read to its end, and no more
// than its first bytes are kept.
func (c *card) HTTP(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", "iPXE/1.0.0")
	if c.short > 0 && isLong(url) {
		req.Header.Set("Range", fmt.Sprintf("bytes=0-%d", c.short-1))
	} else if c.short > 0 && strings.HasSuffix(url, pxe.FileAgent) {
		req.Header.Set("Range", fmt.Sprintf("bytes=0-%d", max(c.short, keptToRead)-1))
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusPartialContent {
		return nil, fmt.Errorf("GET %s: %s", url, resp.Status)
	}
	if resp.ContentLength >= 0 && resp.ContentLength <= whole {
		return io.ReadAll(resp.Body)
	}
	piece := pieces.Get().(*[]byte)
	defer pieces.Put(piece)
	first := headOf(url)
	// The wrappers hide ReadFrom and WriteTo, which would use their own buffers.
	n, err := io.CopyBuffer(struct{ io.Writer }{&first}, struct{ io.Reader }{resp.Body}, *piece)
	c.bytes.Add(n)
	if err == nil && resp.ContentLength >= 0 && n != resp.ContentLength {
		err = io.ErrUnexpectedEOF
	}
	return first.b, err
}
