// Package live serves a node's long-lived connections: the dashboard's WebSocket, event streams, consoles and
// relayed agents.
//
// A browser gets a snapshot in parts, then changes. State changes are sent at once. Progress is
// coalesced, so the newest value wins and no backlog forms: ten times a second for visible
// rows, every 0.8 s for the others. A viewer that cannot keep up is disconnected and resumes from its
// last index. Each frame is encoded and compressed once for all viewers that get it; see feed.
package live

import (
	"cmp"
	"context"
	"io"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

// Config configures a Hub. ui.Config describes the fields.
type Config struct {
	API          api.Config
	Limits       Limits
	Consoles     api.Consoles
	ServeRelayed func(context.Context, io.ReadWriter, *fleet.Machine)
	OnViewer     func(remoteAddr string) (left func())
}

// Limits bound what viewers may cost. Zero values mean the defaults.
type Limits struct {
	Viewers int           // WebSockets and event streams at once; MaxViewers, or half of the open file limit
	Write   time.Duration // for a frame, or 32 KiB of a long one, to leave; 10 s
	Fast    time.Duration // between progress of rows on the screen; 100 ms
	Slow    time.Duration // between progress of the others, and counts; 800 ms
}

// MaxViewers is how many WebSockets and event streams a node serves at once.
const MaxViewers = 2048

const maxConsoleViewers = 64

// defaultViewers leaves half of the file descriptors to machines, images and the log.
func defaultViewers() int {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return MaxViewers
	}
	return int(min(MaxViewers, files.Cur/2))
}

func (l Limits) withDefaults() Limits {
	l.Viewers = cmp.Or(l.Viewers, defaultViewers())
	l.Write = cmp.Or(l.Write, 10*time.Second)
	l.Fast = cmp.Or(l.Fast, 100*time.Millisecond)
	l.Slow = cmp.Or(l.Slow, 800*time.Millisecond)
	return l
}
