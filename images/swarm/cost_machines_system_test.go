//go:build system

package swarm_test

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/transport"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// askersVariable holds askers in JSON, and makes this program those machines.
	askersVariable = "LPMOS_BENCH_ASKERS"
	imageChunks    = 160
	// enoughRequests ends a measurement.
	enoughRequests = 10_000
	// chunkTime is what machines report for a chunk: that of one lane at 10 Gbit/s.
	chunkTime = 2 * time.Millisecond
	lanes     = 2
)

func TestMain(m *testing.M) {
	spec := os.Getenv(askersVariable)
	if spec == "" {
		os.Exit(m.Run())
	}
	var all askers
	err := json.Unmarshal([]byte(spec), &all)
	if err == nil {
		err = all.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// askers is machines that talk to a node as agents do, but only pretend to fetch chunks.
type askers struct {
	URL, Pin, Image string
	Machines, Run   int
}

// tally counts answers, and the chunks in them.
type tally struct{ Requests, Chunks int }

func taskOf(machine int) string { return fmt.Sprintf("t-%026d", machine) }

func keyOf(machine int) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(taskOf(machine)))
	return ed25519.NewKeyFromSeed(seed[:])
}

func sessionOf(machine int) string {
	return wire.SessionOf(keyOf(machine).Public().(ed25519.PublicKey))
}

// run opens the connections and prints an empty tally. At the end of its input it asks, and prints the real one.
func (all askers) run() error {
	trusted, err := pin.Parse(all.Pin)
	if err != nil {
		return err
	}
	var machines []*asker
	for i := range all.Machines {
		a := &asker{askers: all, task: taskOf(i), key: keyOf(i), state: wire.SwarmState{Port: uint16(1 + i), Key: taskOf(i)}}
		a.state.Run = all.Run
		for c := range imageChunks {
			a.state.Wants.Add(c)
		}
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(i>>8), byte(i))}}
		for lane := range lanes {
			a.http[lane] = transport.New(pin.NewVerifier(trusted, time.Now).Config(), time.Minute, from.DialContext)
		}
		machines = append(machines, a)
	}
	var opening errgroup.Group
	opening.SetLimit(4)
	for _, a := range machines {
		for lane := range lanes {
			opening.Go(func() error {
				req := a.request(lane, nil)
				req.Swarm.Closing = true
				_, err := a.next(context.Background(), req)
				return err
			})
		}
	}
	out := json.NewEncoder(os.Stdout)
	if err := errors.Join(opening.Wait(), out.Encode(tally{})); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}

	var mu sync.Mutex
	var sum tally
	told := false
	ended := make(chan error, lanes*len(machines)+1)
	count := func(chunks int) {
		mu.Lock()
		defer mu.Unlock()
		sum.Requests++
		sum.Chunks += chunks
		if !told && (sum.Requests == enoughRequests || sum.Chunks >= imageChunks*len(machines)) {
			told = true
			ended <- out.Encode(sum)
		}
	}
	for _, a := range machines {
		for lane := range lanes {
			go func() {
				if err := a.lane(lane, count); err != nil {
					ended <- err
				}
			}()
		}
	}
	return <-ended
}

type asker struct {
	askers
	task string
	key  ed25519.PrivateKey
	http [lanes]*transport.Client

	mu    sync.Mutex
	state wire.SwarmState
}

// lane asks until the machine wants nothing more.
func (a *asker) lane(n int, count func(chunks int)) error {
	var got []int
	for {
		req := a.request(n, got)
		resp, err := a.next(context.Background(), req)
		if err != nil {
			return err
		}
		got = nil
		if len(resp.Fetch) > 0 {
			got = append(got, resp.Fetch[0].Index)
			got = append(got, resp.Run.Chunks...)
		}
		count(len(got))
		if len(req.Need) == 0 {
			return nil
		}
	}
}

func (a *asker) request(lane int, got []int) wire.NextRequest {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range got {
		a.state.Wants.Remove(c)
		a.state.Has.Add(c)
	}
	a.state.Seq++
	state := a.state
	state.Lane, state.Has, state.Wants = lane, slices.Clone(state.Has), slices.Clone(state.Wants)
	state.TookUS = int64(len(got)) * chunkTime.Microseconds()
	need := slices.Collect(state.Wants.All())
	return wire.NextRequest{TaskID: a.task, Image: a.Image, Got: got, Need: need[:min(len(need), wire.MaxLanes)], Swarm: &state}
}

func (a *asker) next(ctx context.Context, req wire.NextRequest) (resp wire.NextResponse, err error) {
	body, err := json.Marshal(req)
	if err != nil {
		return resp, err
	}
	answer, err := a.http[req.Swarm.Lane].Do(ctx, a.key, http.MethodPost, a.URL+"/api/v1/agent/next", body)
	if err != nil {
		return resp, err
	}
	text, err := io.ReadAll(answer.Body)
	if err := errors.Join(err, answer.Body.Close()); err != nil {
		return resp, err
	}
	if answer.StatusCode != http.StatusOK {
		return resp, fmt.Errorf("the node refuses task %s: %s", a.task, text)
	}
	return resp, json.Unmarshal(text, &resp)
}
