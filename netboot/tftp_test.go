package netboot

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

func TestTFTPGivesItsTableAndNothingElse(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	tf := s.tftp(s.link)
	for name, want := range map[string]bool{
		"undionly.kpxe": true, "/undionly.kpxe": true, "//snponly.efi": true, "ipxe.efi": true, "autoexec.ipxe": true,
		"shimx64.efi": true, "//grubx64.efi": true, "/grub/x86_64-efi/grub.cfg": true, "/grub/grub.cfg": true, "vmlinuz": true, "initrd": true,
		"shimaa64.efi": true, "grubaa64.efi": true, "/grub/arm64-efi/grub.cfg": true, "vmlinuz-arm64": true, "initrd-arm64": true, "vmlinuz-arm64.zst": false,
		pxe.LoaderNone: false, "grub/../grub.cfg": false, "boot/a/b/c/grub.cfg": false, "boot/a/b/c/d/grub.cfg": false, "": false, "/": false, ".": false, "script": false,
		"../../../../etc/shadow": false, "/etc/shadow": false, `..\..\x`: false, "a/./b/../../c": false, "%2e%2e/x": false,
		"mac/../../raft.db": false, "undionly.kpxe\x00": false, "\x1b[31m": false, "a\nb": false, "UNDIONLY.KPXE": false,
		"./undionly.kpxe": false, "x/../undionly.kpxe": false, strings.Repeat("a", 600): false,
	} {
		if _, _, ok := tf.find(name, s.link.addr); ok != want {
			t.Errorf("%.40q: %v, want %v", name, ok, want)
		}
	}
}

func FuzzTFTPName(f *testing.F) {
	for _, n := range []string{"undionly.kpxe", "//snponly.efi", "../../etc/passwd", "boot/vmlinuz", ""} {
		f.Add(n)
	}
	s := newSetup(f, ModeDHCP)
	tf := s.tftp(s.link)
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent})
	for _, path := range []string{s.paths().new(macA, s.link.addr), s.paths().new(macA, netip.MustParseAddr("10.77.0.123")), "a"} {
		f.Add("boot/" + path + "/" + macA + "///grub.cfg")
		f.Add("boot/" + path + "////grub.cfg")
	}
	f.Fuzz(func(t *testing.T, name string) {
		file, _, ok := tf.find(name, s.link.addr)
		if !ok {
			return
		}
		if ask, ok := (grub{}).asks(strings.TrimLeft(name, "/")); ok && s.paths().valid(ask.path, macA, s.link.addr) {
			if mac, _ := ParseMAC(ask.mac); mac == macA {
				return
			}
		}
		if text, err := io.ReadAll(file); err == nil && string(text) == (grub{}).local("this machine did not send a valid MAC address", 0) {
			return // says nothing of anybody
		}
		switch strings.TrimLeft(name, "/") {
		case pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.LoaderBIOS2019, pxe.LoaderUEFI2019, pxe.FileAutoexec, pxe.FileKernel, pxe.FileInitrd, grubFirst, grubOther, grubBegin,
			pxe.LoaderShimARM64, pxe.LoaderGRUBARM64, pxe.FileKernelARM64, pxe.FileInitrdARM64, grubFirstARM64:
		default:
			t.Fatalf("%q was found", name)
		}
	})
}

// Real TFTP clients and hand-made packets, against the server on a wire.
func TestTFTPOnAWire(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	s.timePasses()
	w.start(s)
	w.inside("ip", "address", "add", "10.77.0.120/24", "dev", "v1")
	dir := t.TempDir()

	const mac = "52:54:00:12:34:56"
	s.events.SetAddr(mac, netip.MustParseAddr("10.77.0.120"))
	for _, c := range []struct {
		name          string
		block, window int // that it fetches in
		command       []string
	}{
		{"atftp", 1468, 16, []string{"atftp", "--option", "blksize 1468", "--option", "windowsize 16", "--option", "timeout 1", "--option", "tsize 0", "-g", "-r", "snponly.efi", "-l", "OUT", "10.77.0.1"}},
		{"atftp with the largest window", 512, 64, []string{"atftp", "--option", "windowsize 64", "-g", "-r", "snponly.efi", "-l", "OUT", "10.77.0.1"}},
		{"atftp without options", 512, 1, []string{"atftp", "-g", "-r", "snponly.efi", "-l", "OUT", "10.77.0.1"}},
		{"curl with large blocks", 1468, 1, []string{"curl", "-s", "--tftp-blksize", "1468", "-o", "OUT", "tftp://10.77.0.1/snponly.efi"}},
		{"curl with huge blocks", 1468, 1, []string{"curl", "-s", "--tftp-blksize", "8192", "-o", "OUT", "tftp://10.77.0.1/snponly.efi"}},
		{"curl with tiny blocks", 8, 1, []string{"curl", "-s", "--tftp-blksize", "8", "-o", "OUT", "tftp://10.77.0.1/undionly.kpxe"}},
		{"curl without options", 512, 1, []string{"curl", "-s", "--tftp-no-options", "-o", "OUT", "tftp://10.77.0.1/snponly.efi"}},
		{"tftp-hpa", 512, 1, []string{"tftp", "-m", "binary", "10.77.0.1", "-c", "get", "snponly.efi", "OUT"}},
		{"busybox", 1468, 1, []string{"busybox", "tftp", "-g", "-b", "1468", "-r", "snponly.efi", "-l", "OUT", "10.77.0.1"}},
	} {
		testkit.Need(t, c.command[0])
		out := filepath.Join(dir, strings.ReplaceAll(c.name, " ", "-"))
		file := pxe.LoaderUEFI
		for i := range c.command {
			if c.command[i] == "OUT" {
				c.command[i] = out
			}
			if strings.HasSuffix(c.command[i], pxe.LoaderBIOS) {
				file = pxe.LoaderBIOS
			}
		}
		w.inside(c.command...)
		if b, err := os.ReadFile(out); err != nil || !bytes.Equal(b, testFiles[file].Data) {
			t.Errorf("%s: %d bytes, %v", c.name, len(b), err)
		}
		eventually(t, func() error {
			// So many fetches of a loader look like a boot loop, and that stall may be recorded at any time.
			seen := slices.DeleteFunc(s.events.Of(mac), func(e event.Event) bool { return e.Kind != event.KindTFTP })
			if len(seen) == 0 {
				return errors.New(c.name + ": no sighting")
			}
			how := seen[len(seen)-1]
			if how.Step != event.StepServed || how.Block != c.block || how.Window != c.window || how.File != file {
				return fmt.Errorf("%s was seen as %+v", c.name, how)
			}
			return nil
		})
	}

	for _, c := range []struct {
		name string
		send []byte
		want string // first bytes of the answer; empty: none
	}{
		// These come first, so that a later answer proves that they were counted.
		{"no end of the name", []byte("\x00\x01snponly.efi"), ""},
		{"an acknowledgement of nothing", []byte("\x00\x04\x00\x01"), ""},
		{"one byte", []byte{0}, ""},
		{"a write", []byte("\x00\x02x\x00octet\x00"), "\x00\x05"},
		{"a file that is not there", []byte("\x00\x01../../etc/shadow\x00octet\x00"), "\x00\x05\x00\x01file not found"},
		{"a plain read", []byte("\x00\x01autoexec.ipxe\x00octet\x00"), "\x00\x03\x00\x01#!ipxe"},
		{"blocks too large", []byte("\x00\x01snponly.efi\x00octet\x00blksize\x0065464\x00"), "\x00\x06blksize\x001468\x00"},
		{"the size", []byte("\x00\x01snponly.efi\x00octet\x00tsize\x000\x00"), "\x00\x06tsize\x00200000\x00"},
		{"a window", []byte("\x00\x01snponly.efi\x00octet\x00windowsize\x0065535\x00"), "\x00\x06windowsize\x0064\x00"},
		{"blocks of 0", []byte("\x00\x01snponly.efi\x00octet\x00blksize\x000\x00"), "\x00\x03\x00\x01uefi"},
	} {
		ask := w.answerTo
		if c.want == "" {
			ask = w.datagram
		}
		got := ask(t, "10.77.0.1:69", c.send)
		if !strings.HasPrefix(string(got), c.want) || c.want == "" && got != nil {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	if st := s.Stats(); st["tftp.sent"] < 3 || st["tftp.panic"] != 0 {
		t.Errorf("stats: %v", st)
	}

	// A broadcast may be meant for another server.
	before := s.Stats()["tftp.refused.malformed"]
	if got := w.datagram(t, "10.77.0.255:69", rrq("snponly.efi", "octet")); got != nil {
		t.Errorf("a request to everybody was answered: %.20q", got)
	}
	s.awaitCount(t, "tftp.refused.malformed", before+1)

	// A block is never longer than what fits the link, as it is now.
	w.run("ip", "link", "set", "br0", "mtu", "1400")
	if got := w.answerTo(t, "10.77.0.1:69", rrq("snponly.efi", "octet", "blksize", "1468")); string(got) != "\x00\x06blksize\x001368\x00" {
		t.Errorf("on a link of 1400 bytes blocks are %q", got)
	}
	w.run("ip", "link", "set", "br0", "mtu", "1500")

	// From outside of the network not even an error comes back.
	w.inside("ip", "address", "add", "192.168.9.9/24", "dev", "v1")
	w.run("ip", "route", "add", "192.168.9.0/24", "dev", "br0")
	w.inside("ip", "route", "add", "10.77.0.1/32", "dev", "v1", "src", "192.168.9.9")
	before = s.Stats()["tftp.refused.no such file"]
	if got := w.datagram(t, "10.77.0.1:69", []byte("\x00\x01nothing\x00octet\x00")); got != nil {
		t.Errorf("a stranger was answered: %q", got)
	}
	if after := s.Stats()["tftp.refused.no such file"]; after != before {
		t.Error("a stranger's request reached the handler")
	}
}

const datagramEnv = "LPMOS_TEST_DATAGRAM"

// datagram sends one that should not be answered, and returns what came back within a moment.
func (w *ethernet) datagram(t *testing.T, to string, b []byte) []byte {
	t.Helper()
	return w.exchange(t, to, b, 400*time.Millisecond)
}

// answerTo sends a datagram that should be answered, and waits for the answer.
func (w *ethernet) answerTo(t *testing.T, to string, b []byte) []byte {
	t.Helper()
	return w.exchange(t, to, b, testkit.Patience)
}

// exchange sends a datagram from the machines' side and returns the first answer, or
// nil when none came in time. It refuses what it got, so that transfers end.
func (w *ethernet) exchange(t *testing.T, to string, b []byte, wait time.Duration) []byte {
	t.Helper()
	out := filepath.Join(t.TempDir(), "answer")
	cmd := w.command(os.Args[0], "-test.run=^TestDatagramProcess$", "-test.count=1")
	cmd.Env = append(os.Environ(), datagramEnv+"="+to+"\n"+out+"\n"+hexOf(b)+"\n"+wait.String())
	if o, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, o)
	}
	got, err := os.ReadFile(out)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// TestDatagramProcess is the other end of exchange.
func TestDatagramProcess(t *testing.T) {
	spec := strings.SplitN(os.Getenv(datagramEnv), "\n", 4)
	if len(spec) != 4 {
		return // only does something when another test starts it
	}
	wait, err := time.ParseDuration(spec[3])
	if err != nil {
		t.Fatal(err)
	}
	c, err := net.ListenUDP("udp4", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	to, err := net.ResolveUDPAddr("udp4", spec[0])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.WriteTo(unhex(t, spec[2]), to); err != nil {
		t.Fatal(err)
	}
	if err := c.SetReadDeadline(time.Now().Add(wait)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 2048)
	n, from, err := c.ReadFrom(buf)
	if err != nil {
		return // none
	}
	if binary.BigEndian.Uint16(buf) != 5 {
		if _, err := c.WriteTo([]byte("\x00\x05\x00\x08enough\x00"), from); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(spec[1], buf[:n], 0o600); err != nil {
		t.Fatal(err)
	}
}

// lines is a log that can be read while it is written.
type lines struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lines) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Split(strings.TrimSuffix(l.b.String(), "\n"), "\n")
}

func newTFTPRig(t *testing.T) *tftpRig {
	t.Helper()
	return newTFTPRigWith(t, func(*setup) {})
}

// A name is looked up in a table, so none can traverse paths, and none
// writes a second line into the log.
func TestTFTPTraversal(t *testing.T) {
	t.Parallel()
	r := newTFTPRig(t)
	c := r.client("127.0.0.7")
	names := []string{"../../../../etc/shadow", "/etc/shadow", `..\..\x`, "a/./b/../../c", "%2e%2e/x", "mac/../../raft.db", "leases.db", "/proc/self/environ",
		"x\n{\"level\":\"ERROR\"}", "\x1b[2Jx", "\x1b]0;x\x07", "\r\n", "\u202egpj", "\xff\xfe", strings.Repeat("a", 600), strings.Repeat("../", 300), "", "boot/vmlinuz", "boot/x/52:54:00:00:00:0a///grub.cfg", "boot/../../grub.cfg"}
	for _, name := range names {
		r.pass(time.Second)
		r.send(c, rrq(name, "octet"))
		got, _ := r.hear(c, testkit.Patience)
		if !bytes.HasPrefix(got, []byte{0, opError, 0, 1}) || bytes.Contains(got, []byte("etc")) {
			t.Errorf("%.40q was answered %q", name, got)
		}
	}
	// A NUL ends the name; what follows is not the name's.
	r.send(c, rrq("undionly.kpxe\x00/../../etc/shadow", "octet"))
	if got, _ := r.hear(c, testkit.Patience); !bytes.HasPrefix(got, []byte{0, opError}) {
		t.Errorf("a name with a NUL was answered %q", got)
	}
	told := r.log.all()
	if len(told) != len(names) {
		t.Errorf("%d requests made %d lines", len(names), len(told))
	}
	for _, line := range told {
		var entry map[string]any
		if err := json.Unmarshal([]byte(line), &entry); err != nil || entry["level"] != "DEBUG" || len(line) > 2048 || strings.ContainsAny(line, "\x1b\u202e") {
			t.Errorf("a line of the log is %q", line)
		}
	}
	if st := r.Stats(); st["tftp.sent"] != 0 || st["tftp.panic"] != 0 {
		t.Errorf("stats: %v", st)
	}
}

// Nothing can be written.
func TestTFTPWrite(t *testing.T) {
	t.Parallel()
	r := newTFTPRig(t)
	c := r.client("127.0.0.7")
	before := tree(t, r.cfg.DataDir)
	for _, name := range []string{"x", "undionly.kpxe", "../../x", "leases.db"} {
		for _, mode := range []string{"octet", "netascii", "mail"} {
			r.pass(time.Second)
			r.send(c, append([]byte{0, opWrite}, name+"\x00"+mode+"\x00"...))
			got, from := r.hear(c, testkit.Patience)
			if !bytes.HasPrefix(got, []byte{0, opError, 0, 2}) {
				t.Errorf("writing %q was answered %q", name, got)
			}
			if _, err := c.WriteToUDPAddrPort([]byte("\x00\x03\x00\x01#!/bin/sh\n"), from); err != nil {
				t.Fatal(err)
			}
		}
	}
	r.pass(time.Second)
	r.send(c, rrq("nothing", "octet")) // once this is answered, earlier packets have been handled
	if got, _ := r.hear(c, testkit.Patience); !bytes.HasPrefix(got, []byte{0, opError, 0, 1}) {
		t.Errorf("data without a transfer was answered, or nothing is any more: %q", got)
	}
	if after := tree(t, r.cfg.DataDir); !slices.Equal(before, after) {
		t.Errorf("the directory held %v and holds %v", before, after)
	}
}

// tree is every file below a directory, with its size.
func tree(t *testing.T, dir string) []string {
	t.Helper()
	var out []string
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			info, e := d.Info()
			if e != nil {
				return e
			}
			out = append(out, fmt.Sprint(path, " ", info.Size()))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Requests cost nothing to forge. What goes wrong with thousands of them is counted,
// and does not fill the log.
func TestForgedRequestsDoNotFillTheLog(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	log := &lines{}
	s.cfg.Log = slog.New(slog.NewJSONHandler(log, nil))
	for i := range 3000 {
		from := netip.AddrFrom4([4]byte{10, 77, byte(i >> 8), byte(i)})
		tf := s.tftp(s.link)
		tf.report(tftp.Report{Client: netip.AddrPortFrom(from, 2000), File: pxe.LoaderUEFI, Block: 512, End: tftp.Silent})
		_, _, _ = tf.open("boot/"+strings.Repeat("a", 32)+"/"+macA+"///grub.cfg", from)
	}
	said := func() (fetched, scripts int) {
		all := strings.Join(log.all(), "\n")
		return strings.Count(all, "TFTP transfer failed"), strings.Count(all, "boot script refused")
	}
	if a, b := said(); a != limits.MaxWarnings || b != limits.MaxWarnings || s.Stats()["tftp.failed"] != 3000 || s.Stats()["script.wrong path"] != 3000 {
		t.Errorf("%d and %d lines, want %d of each; counted %v", a, b, limits.MaxWarnings, s.Stats())
	}
	s.pass(10 * time.Second)
	s.tftp(s.link).report(tftp.Report{End: tftp.Silent})
	if a, _ := said(); a != limits.MaxWarnings+1 {
		t.Errorf("after 10 s there are %d lines, want one more", a)
	}
}

func TestMachinesThatWaitForTFTPAreTold(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.tftp(s.link).busy()
	if got := s.alarmTexts(); len(got) != 1 || !strings.Contains(got[0], "some will boot late") {
		t.Errorf("alarms: %q", got)
	}
	if s.pass(alarmLasts); len(s.alarmTexts()) != 0 {
		t.Errorf("long after: %q", s.alarmTexts())
	}
}

// tftpRig is the TFTP server of a node on the loopback interface, where a client
// may have any address of 127.0.0.0/8. The network served is 127.0.0.0/24.
type tftpRig struct {
	*setup
	t    *testing.T
	port netip.AddrPort
	log  *lines
	stop func()
}

func newTFTPRigWith(t *testing.T, change func(*setup)) *tftpRig {
	t.Helper()
	loopback(t)
	in := Interface{Name: "lo", Mode: ModeProxy}
	r := &tftpRig{setup: newSetupAt(t, in, "127.0.0.1/24", nil), t: t, log: &lines{}}
	r.cfg.Log = slog.New(slog.NewJSONHandler(r.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	change(r.setup)
	ctx, cancel := context.WithCancel(context.Background())
	conn, err := socket.ListenUDP(ctx, "lo", 0, false)
	if err != nil {
		t.Fatal(err)
	}
	r.port = netip.AddrPortFrom(r.link.addr, uint16(conn.LocalAddr().(*net.UDPAddr).Port))
	done := make(chan error, 1)
	go func() { done <- r.tftp(r.link).server().Serve(ctx, conn) }()
	r.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the server ended with: %v", err)
		}
	})
	t.Cleanup(r.stop)
	return r
}

// loopback makes 127.0.0.1 work in the tests' own namespace.
func loopback(t *testing.T) {
	t.Helper()
	if testkit.IsApart() {
		if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
			t.Fatal(err)
		}
	}
}

// client is a socket with an address of the loopback network.
func (r *tftpRig) client(addr string) *net.UDPConn {
	r.t.Helper()
	c, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr+":0")))
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		// A running server could retransmit to this port after a parallel test has taken it over.
		r.stop()
		_ = c.Close()
	})
	return c
}

func (r *tftpRig) send(c *net.UDPConn, b []byte) {
	r.t.Helper()
	if _, err := c.WriteToUDPAddrPort(b, r.port); err != nil {
		r.t.Fatal(err)
	}
}

// hear waits for the next packet; nil when none came in time.
func (r *tftpRig) hear(c *net.UDPConn, wait time.Duration) ([]byte, netip.AddrPort) {
	r.t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(wait)); err != nil {
		r.t.Fatal(err)
	}
	buf := make([]byte, 2048)
	n, from, err := c.ReadFromUDPAddrPort(buf)
	if err != nil {
		return nil, from
	}
	return buf[:n], from
}

// until waits for something the server does.
func (r *tftpRig) until(what string, ok func() bool) {
	r.t.Helper()
	r.await(r.t, what, ok)
}

func rrq(fields ...string) []byte {
	return append([]byte{0, opRead}, strings.Join(fields, "\x00")+"\x00"...)
}

// A request from outside the served network gets no answer at all.
func TestTFTPIgnoresOtherNetworks(t *testing.T) {
	t.Parallel()
	r := newTFTPRig(t)
	victim, c := r.client("127.0.9.9"), r.client("127.0.0.7")
	for range 50 {
		r.send(victim, rrq("snponly.efi", "octet", "blksize", "1468"))
		r.send(victim, rrq("nothing", "octet"))
		r.send(victim, append([]byte{0, opWrite}, "x\x00octet\x00"...))
	}
	r.send(c, rrq("nothing", "octet"))
	if got, _ := r.hear(c, testkit.Patience); got == nil {
		t.Fatal("a client of the network is not answered")
	}
	if got, _ := r.hear(victim, time.Millisecond); got != nil {
		t.Errorf("a stranger was sent %d bytes", len(got))
	}
	if st := r.Stats(); st["tftp.refused.no such file"] != 1 || st["tftp.refused.write"] != 0 {
		t.Errorf("a stranger's request was looked at: %v", st)
	}
}

// TFTP opcodes.
const opRead, opWrite, opData, opAck, opError = 1, 2, 3, 4, 5
