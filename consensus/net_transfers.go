package consensus

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

const (
	// transferBytes tells entries and snapshots from heartbeats: none of those is as large.
	transferBytes = 1024
	// longestPropose bounds a command, however busy the link is.
	longestPropose = 15 * time.Minute
)

// transfers knows when a part of the log last went to or came from another node. The zero value is ready.
type transfers struct{ last atomic.Pointer[time.Time] }

func (t *transfers) note(bytes int) {
	if bytes >= transferBytes {
		t.last.Store(new(time.Now()))
	}
}

// watch returns a request body whose progress is noted.
func (t *transfers) watch(body io.Reader) io.ReadCloser { return io.NopCloser(watchedBody{body, t}) }

type watchedBody struct {
	io.Reader
	transfers *transfers
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.transfers.note(n)
	return n, err
}

// untilStalled returns a context that ends when no part of the log has moved for proposeTimeout. On a thin link, a
// large command takes longer than that, and so does a small one behind a backlog.
func (n *Node) untilStalled(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(parent, longestPropose)
	// Nearly all commands finish sooner, so they need no goroutine of their own.
	watch := time.AfterFunc(proposeTimeout, func() {
		n.awaitStall(ctx)
		cancel()
	})
	return ctx, func() {
		watch.Stop()
		cancel()
	}
}

// awaitStall returns when no part of the log has moved for proposeTimeout, or when the context ends.
func (n *Node) awaitStall(ctx context.Context) {
	for {
		last := n.transfers.last.Load()
		if last == nil || n.isClosing() {
			return
		}
		wait := proposeTimeout - time.Since(*last)
		if wait <= 0 || plain.Sleep(ctx, wait) != nil {
			return
		}
	}
}

func (n *Node) isClosing() bool {
	n.gate.Lock()
	defer n.gate.Unlock()
	return n.closing
}
