package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// neighbourStall is how long a neighbour may pause in the middle of a chunk. It is short because everyone
// downstream waits too, and allows for three retransmissions in a row (Linux: 0.2, 0.4 and 0.8 s).
const neighbourStall = 2 * time.Second

// streams is how many chunks should be arriving at once, if the node allows it. More would only end later.
const streams = 4

// runStreams is how many chunks of a run a lane receives at once. The second fills the link during the round
// trip in which the first is asked for, which is a tenth of a chunk's time at 10 Gbit/s.
const runStreams = 2

// lane asks for chunks and receives them, over and over. It asks once more after its last, which frees the
// source for others.
func (f *fetcher) lane(n int) {
	var bad []wire.BadChunk
	var took time.Duration
	for owes := false; f.turn(n, owes); {
		req := f.request(n, bad)
		req.Swarm.TookUS, took = took.Microseconds(), 0
		resp, err := f.src.Next(f.life, req)
		// The node may have set a chunk aside for this lane, and gives it to no other until the lane asks again.
		owes = err != nil || len(req.Need) > 0 && (len(resp.Fetch) > 0 || resp.RetryAfterMS > 0)
		var final *wire.TaskError
		switch {
		case errors.As(err, &final):
			f.end(final)
		case err != nil && f.life.Err() == nil:
			f.trouble(fmt.Sprintf("waiting for the node: %v", err))
			bad = req.Bad[:min(len(req.Bad), wire.MaxLanes)]
			f.pause(250 * time.Millisecond)
		case err == nil:
			if run := f.take(resp); len(run) > 0 {
				began := time.Now()
				bad, owes = f.receiveRun(run), true
				took = time.Since(began)
				f.pause(0)
			} else {
				bad = nil
				if len(req.Need) > 0 {
					f.idle(resp, req.Need[0])
				}
			}
		}
	}
}

// turn waits until a lane has a reason to ask. It returns false at the end.
func (f *fetcher) turn(lane int, owes bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for !owes && (lane >= f.lanes || f.wants.Len() == 0) && f.life.Err() == nil {
		f.changed.Wait()
	}
	return f.life.Err() == nil
}

// maxWrong is how many spoilt chunks one request names. A neighbour can spoil a whole run, and a node refuses
// a long list. The others are wanted again all the same.
const maxWrong = 32

func (f *fetcher) request(lane int, bad []wire.BadChunk) wire.NextRequest {
	f.mu.Lock()
	defer f.mu.Unlock()
	wrong := f.wrong[:min(len(f.wrong), maxWrong)]
	req := wire.NextRequest{TaskID: f.task, Image: f.image, Got: f.got, Bad: slices.Concat(bad, wrong), Swarm: f.cache.State()}
	req.Swarm.Lane, req.Swarm.Wants, req.Swarm.Run = lane, slices.Clone(f.wants), wire.MaxRun
	// A backup table's chunk is fetched twice, and the node does not send what a machine offers.
	for i := range f.wants.Select(req.Swarm.Has, nil) {
		req.Swarm.Has.Remove(i)
	}
	f.got, f.wrong = nil, nil
	req.Swarm.Closing = lane >= f.lanes
	if req.Swarm.Closing {
		return req
	}
	for i := range f.wants.All() { // enough that each lane finds one of its own
		req.Need = append(req.Need, i)
		if len(req.Need) == wire.MaxLanes {
			break
		}
	}
	return req
}

// take claims the first chunk of an answer that is still wanted, and those of its run.
func (f *fetcher) take(resp wire.NextResponse) (run []wire.ChunkSource) {
	f.meter.queued(resp.Queue)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.allowed = max(1, min(cmp.Or(resp.Lanes, wire.MaxLanes), wire.MaxLanes))
	f.setLanes(f.lanes)
	first := slices.IndexFunc(resp.Fetch, func(from wire.ChunkSource) bool { return f.wants.Contains(from.Index) })
	if first < 0 {
		return nil
	}
	from := resp.Fetch[first]
	for _, from := range slices.Insert(resp.Run.After(from, f.man.Chunks), 0, from) {
		if f.wants.Contains(from.Index) {
			f.wants.Remove(from.Index)
			run = append(run, from)
		}
	}
	return run
}

// setLanes changes the number of lanes, within its bounds. The lock is held.
func (f *fetcher) setLanes(n int) {
	n = min(max(n, streams), f.allowed)
	if n != f.lanes {
		f.lanes = n
		f.changed.Broadcast()
	}
}

// stream counts a lane as busy until done is called. On a long line most lanes are waiting for an answer
// at any moment, so more are opened.
func (f *fetcher) stream() (done func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.busy++
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		switch {
		case f.busy > streams:
			f.setLanes(f.lanes - 1)
		case f.busy <= streams/2 && len(f.arrivals) < cap(f.arrivals)/2:
			f.setLanes(f.lanes + 1)
		}
		f.busy--
	}
}

// idle follows an answer that had nothing for the lane.
func (f *fetcher) idle(resp wire.NextResponse, needed int) {
	if resp.RetryAfterMS > 0 {
		f.meter.message(fmt.Sprintf("waiting for chunk %d: no source is available", needed))
		f.update(func() { f.failures = max(f.failures, 1) }) // so that the next chunk clears the message
	}
	f.pause(time.Duration(max(20, min(resp.RetryAfterMS, 30_000))) * time.Millisecond)
}

// pause waits for least, or longer while nodes keep failing. All lanes failing at once count as one failure.
func (f *fetcher) pause(least time.Duration) {
	f.mu.Lock()
	d := max(least, backoff(f.failures/f.lanes))
	f.mu.Unlock()
	if d > 0 {
		select {
		case <-f.after(d):
		case <-f.life.Done():
		}
	}
}

// receiveRun gets chunks in their order, until one fails or the time that the node allows is up. It gives the
// rest back, and returns what to tell the node.
func (f *fetcher) receiveRun(run []wire.ChunkSource) (bad []wire.BadChunk) {
	if len(run) == 1 {
		return f.receive(run[0])
	}
	var mu sync.Mutex // of run and bad
	began := time.Now()
	next := func(failed []wire.BadChunk) (from wire.ChunkSource, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		bad = append(bad, failed...)
		if len(run) == 0 || len(bad) > 0 {
			return from, false
		}
		from = run[0]
		if from.WithinMS > 0 {
			from.WithinMS -= int(time.Since(began).Milliseconds())
			if from.WithinMS <= 0 { // no fetch was cut off, so this machine's disk took the time, and not the source
				return from, false
			}
		}
		run = run[1:]
		return from, true
	}
	var all sync.WaitGroup
	for range runStreams {
		all.Go(func() {
			from, ok := next(nil)
			for ok {
				from, ok = next(f.receive(from))
			}
		})
	}
	all.Wait()
	f.update(func() {
		for _, from := range run {
			f.wants.Add(from.Index)
		}
	})
	return bad
}

// receive gets a chunk and hands it to a worker, or returns what to tell the node.
func (f *fetcher) receive(from wire.ChunkSource) []wire.BadChunk {
	a := arrival{from: from, chunk: f.cache.Add(from.Index, f.man.Chunks[from.Index])}
	var err error
	a.member, err = f.read(a)
	if err != nil {
		bad := f.reject(a, err)
		f.update(func() { f.wants.Add(from.Index) })
		return []wire.BadChunk{bad}
	}
	queue := f.arrivals
	if a.fromNeighbour() && !a.chunk.Servable() {
		queue = f.awaited
	}
	select {
	case queue <- a:
	case <-f.life.Done():
	}
	return nil
}

// read returns the bytes that came over the network, also with an error.
func (f *fetcher) read(a arrival) (_ []byte, err error) {
	ctx, cancel := context.WithCancelCause(f.life)
	defer cancel(nil)
	defer func() {
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		}
	}()
	if within := time.Duration(a.from.WithinMS) * time.Millisecond; within > 0 {
		defer time.AfterFunc(within, func() { cancel(fmt.Errorf("download timed out after %v", within)) }).Stop()
	}
	stall := f.stall
	if a.fromNeighbour() {
		stall = min(stall, neighbourStall)
	}
	watchdog := time.AfterFunc(f.stall, func() { cancel(fmt.Errorf("no data received for %v", stall)) })
	defer watchdog.Stop()

	body, err := f.src.Fetch(ctx, a.from.URL)
	if err != nil {
		return nil, err
	}
	defer f.stream()()
	// Not every reader heeds the context of the call that opened it.
	rc := body.ReadCloser
	context.AfterFunc(ctx, func() { rc.Close() })
	body.ReadCloser = watched{rc, func() { watchdog.Reset(stall) }}
	return a.chunk.Receive(a.from, body)
}

// watched calls alive whenever bytes arrive.
type watched struct {
	io.ReadCloser
	alive func()
}

func (w watched) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	if n > 0 {
		w.alive()
	}
	return n, err
}
