package ui

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/flate"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

var (
	benchViewers = flag.Int("viewers", 1000, "for BenchmarkViewers")
	benchWindow  = flag.Duration("viewers-for", 15*time.Second, "how long BenchmarkViewers measures each server")
)

const (
	benchMachines = 100
	rowsOnScreen  = 40
)

// BenchmarkViewers measures how long a state change takes to reach 1,000 viewers while 100 machines
// install. The time runs from the command's proposal, so it includes the write to the log. The server is
// a process of its own; see serveViewers.
func BenchmarkViewers(b *testing.B) {
	if os.Getenv(viewersServerEnv) != "" {
		serveViewers(b)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	fmt.Printf("%-38s %7s %7s %7s %10s %6s %9s %10s %14s\n", fmt.Sprint(*benchViewers, " viewers"),
		"p50 ms", "p99 ms", "max ms", "kB/viewer", "CPU %", "samples", "connect s", "first, p99 ms")
	for _, c := range []struct{ name, path string }{
		{"dashboards", "/ws?view=list"},
		{"scripts (whole machines and tasks)", "/ws"},
		{"bare broadcast of a dashboard's frames", "/bare"},
	} {
		b.Run(strings.Fields(c.name)[0], func(b *testing.B) { measureViewers(b, c.name, c.path) })
	}
}

func measureViewers(b *testing.B, name, path string) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(max(1, runtime.NumCPU()/2))) // the clients take half of the host
	address := startViewersServer(b)
	usage := func() (u serverUsage) {
		res, err := (&http.Client{Timeout: testkit.Patience}).Get("http://" + address + "/usage")
		noError(b, err)
		defer func() { _ = res.Body.Close() }()
		noError(b, json.NewDecoder(res.Body).Decode(&u))
		return u
	}
	empty, dialed := usage(), time.Now()
	viewers := make([]*benchViewer, *benchViewers)
	decoder := &frameDecoder{seed: maphash.MakeSeed(), inflater: flate.NewReader(nil), times: map[uint64]time.Time{}}
	var reading sync.WaitGroup
	for i := range viewers {
		v := dialBenchViewer(b, address, path, i%(benchMachines-rowsOnScreen+1))
		viewers[i] = v
		reading.Go(func() { v.err = v.read(decoder) })
	}
	testkit.Until(b, "every viewer is past its snapshot", func() bool {
		return !slices.ContainsFunc(viewers, func(v *benchViewer) bool { return !v.live.Load() })
	})
	connecting := time.Since(dialed)
	time.Sleep(time.Second) // for the changes that were made meanwhile
	before, began := usage(), time.Now()
	time.Sleep(*benchWindow)
	after, ended := usage(), time.Now()
	for _, v := range viewers {
		noError(b, v.conn.SetReadDeadline(ended.Add(time.Second))) // late frames count too
	}
	reading.Wait()

	var delays []time.Duration
	behind := 0
	first := map[int64]time.Duration{} // until a change reaches any viewer, which is mostly the disk's time
	for _, v := range viewers {
		if !os.IsTimeout(v.err) {
			b.Fatalf("a viewer was disconnected: %v", v.err)
		}
		if len(v.changes) == 0 || v.changes[len(v.changes)-1].made.Before(ended) {
			behind++
		}
		for _, c := range v.changes {
			if c.made.After(began) && c.made.Before(ended) {
				delays = append(delays, c.delay)
				if best, ok := first[c.made.UnixNano()]; !ok || c.delay < best {
					first[c.made.UnixNano()] = c.delay
				}
			}
		}
	}
	if behind > 0 {
		fmt.Printf("%s: %d viewers were more than a second behind, so the delays are too low; is the host busy?\n", name, behind)
	}
	if len(delays) == 0 {
		b.Fatal("no viewer received a change")
	}
	slices.Sort(delays)
	perViewer := (max(before.ResidentMB, after.ResidentMB) - empty.ResidentMB) * 1000 / float64(len(viewers))
	fmt.Printf("%-38s %7.1f %7.1f %7.1f %10.0f %6.0f %9d %10.1f %14.1f\n", name,
		percentileMS(delays, 50), percentileMS(delays, 99), percentileMS(delays, 100),
		perViewer, 100*(after.CPU-before.CPU).Seconds()/ended.Sub(began).Seconds(), len(delays),
		connecting.Seconds(), percentileMS(slices.Sorted(maps.Values(first)), 99))
	// Latency depends on the host, so only memory has a limit.
	if path != "/bare" && len(viewers) >= 1000 && perViewer > 200 {
		b.Errorf("a viewer costs %.0f kB; the limit is 200", perViewer)
	}
}

func percentileMS(sorted []time.Duration, p int) float64 {
	return sorted[len(sorted)-1-len(sorted)*(100-p)/100].Seconds() * 1000
}

func startViewersServer(b *testing.B) (address string) {
	cmd := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkViewers$", "-test.benchtime=1x")
	cmd.Env = append(os.Environ(), viewersServerEnv+"=1")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	noError(b, err)
	out, err := cmd.StdoutPipe()
	noError(b, err)
	noError(b, cmd.Start())
	b.Cleanup(func() {
		_ = in.Close() // tells it to stop
		rest, _ := io.ReadAll(out)
		if err := cmd.Wait(); err != nil {
			b.Errorf("the server: %v\n%s", err, rest)
		}
	})
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if _, address, ok := strings.Cut(lines.Text(), "listening on "); ok {
			return address
		}
		b.Log(lines.Text())
	}
	b.Fatal("the server did not start")
	return ""
}

// benchViewer is a minimal WebSocket client. A thousand real ones, each inflating and parsing every
// frame, would take the cores from the server.
type benchViewer struct {
	conn    net.Conn
	in      *bufio.Reader
	changes []receivedChange
	err     error
	live    atomic.Bool // it has received a change
}

type receivedChange struct {
	made  time.Time
	delay time.Duration
}

func screenFrom(firstRow int) []byte {
	sub := types.Subscribe{Type: "subscribe"}
	for i := range rowsOnScreen {
		sub.Rows = append(sub.Rows, machineName(firstRow+i))
	}
	return []byte(plain.JSON(sub))
}

func dialBenchViewer(b *testing.B, address, path string, firstRow int) *benchViewer {
	conn, err := net.Dial("tcp", address)
	noError(b, err)
	b.Cleanup(func() { _ = conn.Close() })
	noError(b, conn.SetDeadline(time.Now().Add(testkit.Patience+*benchWindow)))
	_, err = fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nOrigin: http://%[2]s\r\nConnection: Upgrade\r\n"+
		"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"+
		"Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n", path, address)
	noError(b, err)
	v := &benchViewer{conn: conn, in: bufio.NewReaderSize(conn, 64<<10)}
	res, err := http.ReadResponse(v.in, nil)
	noError(b, err)
	if res.StatusCode != http.StatusSwitchingProtocols {
		b.Fatalf("a viewer got %s", res.Status)
	}
	if path != "/ws" {
		noError(b, v.write(0x1, screenFrom(firstRow)))
	}
	return v
}

func (v *benchViewer) write(opcode byte, payload []byte) error {
	header := []byte{0x80 | opcode, byte(len(payload))}
	if len(payload) >= 126 { // a node accepts no frame that needs a longer length
		header = binary.BigEndian.AppendUint16([]byte{header[0], 126}, uint16(len(payload)))
	}
	header[1] |= 0x80 // masked, with a key of zeros
	_, err := v.conn.Write(slices.Concat(header, make([]byte, 4), payload))
	return err
}

func (v *benchViewer) read(decoder *frameDecoder) error {
	const text, compressedText, ping = 0x81, 0xc1, 0x89
	for {
		first, payload, err := v.nextFrame()
		if err != nil {
			return err
		}
		arrived := time.Now()
		switch {
		case first == ping:
			if err := v.write(0xa, payload); err != nil {
				return err
			}
		case first == compressedText, first == text && isTaskFrame(payload):
			made := decoder.changeTime(payload, first == compressedText)
			if !made.IsZero() {
				v.changes = append(v.changes, receivedChange{made, arrived.Sub(made)})
				v.live.Store(true)
			}
		}
	}
}

// nextFrame returns a frame's first byte and its payload, which is valid until the next call.
func (v *benchViewer) nextFrame() (first byte, payload []byte, err error) {
	header, err := v.take(2)
	if err != nil {
		return 0, nil, err
	}
	first, length := header[0], int(header[1])
	switch length {
	case 127:
		return 0, nil, fmt.Errorf("a frame is longer than %d bytes", v.in.Size())
	case 126:
		extended, err := v.take(2)
		if err != nil {
			return 0, nil, err
		}
		length = int(binary.BigEndian.Uint16(extended))
	}
	payload, err = v.take(length)
	return first, payload, err
}

func (v *benchViewer) take(n int) ([]byte, error) {
	b, err := v.in.Peek(n)
	_, _ = v.in.Discard(len(b))
	return b, err
}

func isTaskFrame(text []byte) bool {
	return bytes.HasPrefix(text, []byte(`{"type":"status"`)) || bytes.HasPrefix(text, []byte(`{"type":"task_created"`))
}

// frameDecoder parses each distinct frame once for all viewers.
type frameDecoder struct {
	mu       sync.Mutex
	seed     maphash.Seed
	times    map[uint64]time.Time
	inflater io.ReadCloser
	text     bytes.Buffer
}

// changeTime returns when the change in a frame was proposed, or zero for other frames.
func (d *frameDecoder) changeTime(payload []byte, compressed bool) time.Time {
	key := maphash.Bytes(d.seed, payload)
	d.mu.Lock()
	defer d.mu.Unlock()
	if at, ok := d.times[key]; ok {
		return at
	}
	if compressed {
		d.text.Reset()
		_ = d.inflater.(flate.Resetter).Reset(bytes.NewReader(payload), nil)
		_, _ = d.text.ReadFrom(d.inflater) // a message has no final block
		payload = d.text.Bytes()
	}
	d.times[key] = updatedAt(payload)
	return d.times[key]
}

func updatedAt(payload []byte) time.Time {
	var f struct {
		Task struct {
			UpdatedAt time.Time `json:"updated_at"`
		}
	}
	if !isTaskFrame(payload) || json.Unmarshal(payload, &f) != nil {
		return time.Time{}
	}
	return f.Task.UpdatedAt
}
