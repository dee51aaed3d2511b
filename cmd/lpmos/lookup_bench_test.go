package main

import (
	"cmp"
	"encoding/pem"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// BenchmarkReviewOverAWAN times the review of 40 named machines over HTTPS, on loopback and with a round trip of
// 170 ms. Each run is a new process, so it sets up TCP and TLS again. OLD=BINARY measures another CLI.
func BenchmarkReviewOverAWAN(b *testing.B) {
	const roundTrip, allowed = 170 * time.Millisecond, 2 * time.Second
	f := newNamedFleet(b, 200)
	f.server.StartTLS()
	home := b.TempDir()
	ca := filepath.Join(home, "ca.pem")
	f.check(os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: f.server.Certificate().Raw}), 0o600))
	near := f.server.Listener.Addr().String()
	far := delayingRelay(b, near, roundTrip)
	for spelling, words := range map[string]string{
		"names":    firstMachines(40, nameOfNamed),
		"range":    "n[000-039]",
		"prefixes": firstMachines(40, func(i int) string { return idOfNamed(i)[:12] }),
	} {
		b.Run(spelling, func(b *testing.B) {
			review := func(address string) time.Duration {
				args := append(strings.Fields("install --image tiny --dry-run "+words), "--ssh-keys", f.keys, "--node", "https://"+address)
				cmd := exec.CommandContext(b.Context(), cmp.Or(os.Getenv("OLD"), "lpmos"), args...)
				cmd.Env = []string{"HOME=" + home, "LPMOS_AUTHORITY=" + ca}
				start := time.Now()
				out, err := cmd.CombinedOutput()
				if err != nil || !strings.Contains(string(out), "n039") {
					b.Fatalf("no review of the last machine (%v):\n%s", err, out)
				}
				return time.Since(start)
			}
			var local, remote time.Duration
			for b.Loop() {
				local += review(near)
				remote += review(far)
			}
			added := (remote - local) / time.Duration(b.N)
			b.ReportMetric(local.Seconds()/float64(b.N), "loopback-s")
			b.ReportMetric(added.Seconds(), "added-s")
			if added >= allowed {
				b.Errorf("the WAN added %v, want less than %v", added, allowed)
			}
		})
	}
}

// delayingRelay returns the address of a TCP relay that delays data by half a round trip in each direction, and each
// new connection by the round trip of its handshake. It does not model slow start or a bandwidth limit.
func delayingRelay(b *testing.B, target string, roundTrip time.Duration) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				time.Sleep(roundTrip)
				node, err := net.Dial("tcp", target)
				if err != nil {
					_ = client.Close()
					return
				}
				go copyDelayed(node, client, roundTrip/2)
				copyDelayed(client, node, roundTrip/2)
			}()
		}
	}()
	return listener.Addr().String()
}

func copyDelayed(to, from net.Conn, delay time.Duration) {
	type segment struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan segment, 1024)
	go func() {
		defer close(inFlight)
		for {
			buffer := make([]byte, 32<<10)
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			inFlight <- segment{buffer[:n], time.Now().Add(delay)}
		}
	}()
	for s := range inFlight {
		time.Sleep(time.Until(s.due))
		_, _ = to.Write(s.data) // the command reports a broken connection
	}
	_ = to.Close()
}
