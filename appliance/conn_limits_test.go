package appliance

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/appliance/internal/connlimit"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// knows is a fleet that has met every machine.
type knows struct{ netboot.Fleet }

func (knows) Decide(context.Context, netboot.Machine) netboot.Decision {
	return netboot.Decision{Action: pxe.BootLocal, Reason: "it is installed"}
}
func (knows) BootServed(context.Context, netboot.Machine, netboot.Decision) error { return nil }
func (knows) Address(string) (netip.Addr, bool)                                   { return netip.Addr{}, false }
func (knows) Taken(netip.Addr) bool                                               { return false }

// filesOf are boot files of the given size.
func filesOf(t *testing.T, bytes int) *bootfile.Files {
	t.Helper()
	content := fstest.MapFS{}
	for _, name := range []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileKernel, pxe.FileInitrd} {
		content[name] = &fstest.MapFile{Data: make([]byte, bytes)}
	}
	files, err := bootfile.LoadFiles(content)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// bootPort serves scripts and boot files with a node's limits. It panics on request at /panic.
func bootPort(t *testing.T, s *connlimit.Limits, fileBytes int) (address string) {
	t.Helper()
	files := filesOf(t, fileBytes)
	id, err := trust.Found(t.TempDir(), "", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cfg := netboot.Config{DataDir: t.TempDir(), BootPort: 80, Files: files, Fleet: knows{}, Log: slog.New(slog.DiscardHandler)}
	cfg.Now = time.Now
	bootTrust(id, &cfg)
	boot, err := netboot.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { boot.Close() })
	mux := http.NewServeMux()
	mux.Handle(pxe.BootPath, boot.Handler())
	mux.HandleFunc("/panic", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "half an ") //nolint:errcheck // it will not end well
		panic("a defect")
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- serve(ctx, s.ForMachines(l), s.Contain(mux), s.Watch, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

// from dials from another address of this host, as another machine would.
func from(t *testing.T, n int, to string) net.Conn {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(n))}, Timeout: testkit.Patience}
	c, err := d.Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// TestSlowSocketsAreCut opens connections that send nothing, a byte of a header
// now and then, half a body, or read nothing of the answer. All of them are cut,
// and a machine that asks for its script meanwhile gets it.
func TestSlowSocketsAreCut(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	slowSockets(t, 2, 2)
}

// slowSockets has every machine open the given number of each kind of slow connection.
func slowSockets(t *testing.T, machines, each int) {
	s := connlimit.New(slog.New(slog.DiscardHandler))
	s.Stall, s.Body = 2*time.Second, 2*time.Second
	address := bootPort(t, s, 8<<20)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()

	kinds := map[string]string{
		"silent":        "",
		"slow header":   "GET /boot/script HTTP/1.1\r\nHost: x\r\nX-A: ",
		"slow body":     "POST /boot/script HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n{",
		"never reading": "GET /boot/initrd HTTP/1.1\r\nHost: x\r\n\r\n",
	}
	for kind, begin := range kinds {
		for i := range machines * each {
			c := from(t, 1+i%machines, address)
			if kind == "never reading" {
				c.(*net.TCPConn).SetReadBuffer(4096) //nolint:errcheck // makes it slower only
			}
			if _, err := io.WriteString(c, begin); err != nil {
				t.Fatal(err)
			}
			if kind == "slow header" {
				go func() {
					for drip := time.NewTicker(time.Second); ; {
						select {
						case <-drip.C:
							if _, err := c.Write([]byte("x")); err != nil {
								return
							}
						case <-ctx.Done():
							return
						}
					}
				}()
			}
		}
	}
	testkit.Until(t, "the slow ones are connected", func() bool { return s.InUse() > 1 })
	client := &http.Client{Timeout: testkit.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	served := 0
	testkit.Wait{Every: 20 * time.Millisecond}.Until(t, "only the slow ones are left", func() bool {
		res, err := client.Get("http://" + address + "/boot/script")
		if err != nil {
			t.Fatalf("a machine that boots was not served: %v", err)
		}
		script, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || !strings.HasPrefix(string(script), "#!ipxe") {
			t.Fatalf("a machine that boots was told %q: %v", script, err)
		}
		served++
		return s.InUse() <= 1 // its own may not be counted off yet
	})
	if served < 10 {
		t.Errorf("only %d boots were looked at", served)
	}
	testkit.Until(t, "all are cut", func() bool { return s.InUse() == 0 })
}

func TestConnectionsPerMachineAreLimited(t *testing.T) {
	s := connlimit.New(slog.New(slog.DiscardHandler))
	address := bootPort(t, s, 1)
	for range connlimit.MachineConnsPerAddr {
		from(t, 1, address)
	}
	testkit.Until(t, "all are connected", func() bool { return s.InUse() == connlimit.MachineConnsPerAddr })
	late := from(t, 1, address)
	late.SetDeadline(time.Now().Add(30 * time.Second)) //nolint:errcheck // the read says it
	if _, err := late.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("one more of the same machine was admitted: %v", err)
	}
	other := from(t, 2, address)
	io.WriteString(other, "GET /boot/script HTTP/1.1\r\nHost: x\r\n\r\n") //nolint:errcheck // the read says it
	if line, err := bufio.NewReader(other).ReadString('\n'); err != nil || !strings.Contains(line, "200") {
		t.Errorf("another machine is told %q: %v", line, err)
	}
	if n := s.Counters()["http.refused.too many"]; n != 1 {
		t.Errorf("%d were counted, want 1", n)
	}
}

func TestAPanicCostsItsConnectionOnly(t *testing.T) {
	t.Parallel()
	s := connlimit.New(slog.New(slog.DiscardHandler))
	address := bootPort(t, s, 1)
	for range 3 {
		res, err := http.Get("http://" + address + "/panic")
		if err == nil {
			_, err = io.ReadAll(res.Body)
			res.Body.Close()
		}
		if err == nil {
			t.Error("half an answer came as a whole one")
		}
	}
	res, err := http.Get("http://" + address + "/boot/script")
	if err != nil {
		t.Fatal(err)
	}
	if res.Body.Close(); res.StatusCode != http.StatusOK {
		t.Errorf("after them a machine is answered %s", res.Status)
	}
	if n := s.Counters()["http.panic"]; n != 3 {
		t.Errorf("%d panics were counted, want 3", n)
	}
}
