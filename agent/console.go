package agent

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Limits of the lines kept for the node.
const (
	maxKeptLines = 1000
	maxSentLines = 100
	logEvery     = time.Second
	lastLogTime  = 2 * time.Second
)

// Console prints one line per event, with the seconds since the start, and buffers the lines for
// the node. It is safe for concurrent use.
type Console struct {
	now   func() time.Time
	start time.Time

	mu     sync.Mutex
	out    io.Writer
	task   string
	lines  []string // not yet sent
	missed int
}

// NewConsole starts the count of seconds.
func NewConsole(out io.Writer, now func() time.Time) *Console {
	return &Console{now: now, start: now(), out: out}
}

// Printf writes one line.
func (c *Console) Printf(format string, args ...any) {
	text := strings.TrimRight(fmt.Sprintf(format, args...), " \r\n")
	c.mu.Lock()
	defer c.mu.Unlock()
	line := fmt.Sprintf("[%7.1fs] %s", c.now().Sub(c.start).Seconds(), text)
	_, _ = fmt.Fprintf(c.out, "%s\r\n", line)
	c.keep(line)
}

// Banner identifies the machine, so that someone at its console can find it in the dashboard. The node gets
// it without the pairing code, which proves nothing when it is read from the agent's own messages.
func (c *Console) Banner(pairing string, rows ...[2]string) {
	rule := strings.Repeat("=", 64)
	lines := []string{"", rule, "  LPMOS agent"}
	for _, r := range rows {
		if r[1] != "" {
			lines = append(lines, fmt.Sprintf("  %-10s %s", r[0], r[1]))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = fmt.Fprintf(c.out, "%s\r\n  pairing    %s (must match the code shown when you approve)\r\n%s\r\n", strings.Join(lines, "\r\n"), pairing, rule)
	c.keep(append(lines, rule)...)
}

// keep queues lines for the node. c.mu is held.
func (c *Console) keep(lines ...string) {
	c.lines = append(c.lines, lines...)
	if over := len(c.lines) - maxKeptLines; over > 0 {
		c.lines = c.lines[over:]
		c.missed += over
	}
}

// setTask names the task later lines belong to.
func (c *Console) setTask(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.task = id
}

// takeLines removes the oldest lines.
func (c *Console) takeLines() wire.LogRequest {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(c.lines), maxSentLines)
	req := wire.LogRequest{TaskID: c.task, Lines: c.lines[:n:n]}
	c.lines = c.lines[n:]
	if c.missed > 0 {
		req.Lines = append([]string{fmt.Sprintf("(%d earlier lines were lost)", c.missed)}, req.Lines...)
		c.missed = 0
	}
	return req
}

// putBack requeues lines that were not sent.
func (c *Console) putBack(req wire.LogRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines = append(req.Lines, c.lines...)
}

// logger sends lines to the node.
type logger interface {
	log(ctx context.Context, req wire.LogRequest) error
}

// ship sends lines periodically until ctx ends, and then the last ones. Lines that do not arrive
// are lost: they are informational only.
func (c *Console) ship(ctx context.Context, to logger, sleep func(context.Context, time.Duration) error) {
	for plain.Sleep(ctx, logEvery) == nil {
		if req := c.takeLines(); len(req.Lines) > 0 {
			if to.log(ctx, req) != nil && ctx.Err() != nil {
				c.putBack(req) // cancelled while they were being sent
			}
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastLogTime)
	defer cancel()
	if req := c.takeLines(); len(req.Lines) > 0 {
		_ = to.log(last, req)
	}
}
