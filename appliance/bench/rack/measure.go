package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"
)

const (
	pollEvery = 250 * time.Millisecond
	// hopeless is the multiple of the wire's limit beyond which a run is projected, not waited for.
	hopeless = 3
)

// transfer is a tool that is ready to bring the image to a rack's machines, which are counted from 0.
type transfer interface {
	// start sets machines going and returns the moment that their time counts from.
	start(ctx context.Context, machines []int) (time.Time, error)
	poll(ctx context.Context, machines []int) ([]progress, error)
	kill(machine int)
	// check compares what finished machines hold with the original.
	check(ctx context.Context, machines []int) error
}

type progress struct {
	bytes int64
	done  time.Time // zero until then
}

func allDone(all []progress) bool {
	return !slices.ContainsFunc(all, func(p progress) bool { return p.done.IsZero() })
}

// result is one cell of the table.
type result struct {
	last, median float64 // times the wire's limit
	projected    bool
	sent         float64 // by the server, times the packed image
	busy         float64 // share of the host's processors
}

// wireLimit is how long the packed image takes on a link, with no allowance for headers.
func (b *bench) wireLimit(mbit float64) time.Duration {
	return time.Duration(float64(len(b.packed)) * 8 / mbit * float64(time.Microsecond))
}

// measure runs one tool on a new rack.
func (b *bench) measure(ctx context.Context, row row, tool tool) (res result, err error) {
	r, err := newRack(filepath.Join(b.dir, "logs", row.name+"-"+tool.name), 1, row.machines, b.link.at(row.mbit))
	if err != nil {
		return res, err
	}
	defer r.close()
	t, err := tool.prepare(b, ctx, r)
	if err != nil {
		return res, err
	}
	switch row.name {
	case rowSlow:
		err = r.machines[row.machines-1].limit(b.link.at(row.mbit / 10))
	case rowLoss:
		err = r.lose(1)
	}
	if err != nil {
		return res, err
	}
	before, err := readCounters(r)
	if err != nil {
		return res, err
	}
	run := race{transfer: t, rack: r, row: row, steady: tool.steady, limit: b.wireLimit(row.mbit), bytes: int64(len(b.packed))}
	if res, err = run.run(ctx); err != nil {
		return res, err
	}
	after, err := readCounters(r)
	if err != nil {
		return res, err
	}
	res.sent = float64(after.sent-before.sent) / float64(len(b.packed))
	res.busy = 1 - (after.idle-before.idle)/(after.uptime-before.uptime)/float64(runtime.NumCPU())
	if res.projected {
		return res, nil
	}
	return res, t.check(ctx, row.timed())
}

type counters struct {
	sent         uint64
	uptime, idle float64 // seconds; idle is summed over the processors
}

func readCounters(r *rack) (c counters, err error) {
	text, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return c, err
	}
	if _, err := fmt.Sscan(string(text), &c.uptime, &c.idle); err != nil {
		return c, err
	}
	c.sent, err = r.servers[0].sent()
	return c, err
}

// race is the timed part of a run.
type race struct {
	transfer
	rack   *rack
	row    row
	steady bool
	limit  time.Duration
	bytes  int64       // that each machine needs
	began  []time.Time // by machine
}

// startUpTo starts the machines below n that have not begun.
func (r *race) startUpTo(ctx context.Context, n int) error {
	at, err := r.start(ctx, upTo(n)[len(r.began):])
	for len(r.began) < n {
		r.began = append(r.began, at)
	}
	return err
}

// begin starts the machines, and does what the row has happen at half the wire's limit.
func (r *race) begin(ctx context.Context) error {
	if err := r.startUpTo(ctx, r.row.machines-r.row.late()); err != nil {
		return err
	}
	if r.row.name != rowLate && r.row.name != rowKilled {
		return nil
	}
	if err := pause(ctx, r.limit/2); err != nil {
		return err
	}
	if r.row.name == rowLate {
		return r.startUpTo(ctx, r.row.machines)
	}
	victim := r.row.machines - 1
	defer r.kill(victim)
	return r.rack.machines[victim].unplug()
}

func (r *race) run(ctx context.Context) (result, error) {
	if err := r.begin(ctx); err != nil {
		return result{}, err
	}
	timed := r.row.timed()
	total := float64(r.bytes) * float64(len(timed))
	first, err := r.poll(ctx, timed)
	if err != nil {
		return result{}, err
	}
	since := time.Now()
	// One that kept up until the fault may only be waiting for a timeout.
	steady := r.steady && received(first)/total < 0.5/hopeless
	// Each tool notes itself when a machine is done. Asking takes processor time from them all.
	for pause(ctx, max(pollEvery, r.limit/100)) == nil {
		all, err := r.poll(ctx, timed)
		if err != nil {
			return result{}, err
		}
		if allDone(all) {
			return r.finished(all), nil
		}
		elapsed, got := r.ratio(time.Since(r.began[0])), received(all)
		cut := elapsed > hopeless && time.Since(since) > 30*time.Second
		cutEarly := steady && elapsed > hopeless*got/total && time.Since(since) > 6*time.Second
		if cut || cutEarly {
			speed := (got - received(first)) / r.ratio(time.Since(since))
			return result{last: elapsed + max(0, total-got)/speed, projected: true}, nil
		}
	}
	return result{}, context.Cause(ctx)
}

// finished times each machine from its own start.
func (r *race) finished(all []progress) result {
	var took []float64
	for i, p := range all {
		took = append(took, r.ratio(p.done.Sub(r.began[i])))
	}
	return result{last: slices.Max(took), median: median(took)}
}

func (r *race) ratio(d time.Duration) float64 { return d.Seconds() / r.limit.Seconds() }

func received(all []progress) (bytes float64) {
	for _, p := range all {
		bytes += float64(p.bytes)
	}
	return bytes
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}

// upTo lists the numbers below n.
func upTo(n int) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return list
}
