package emergency

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/consensus"
)

// contactInterval is how far the time on disk may be behind after a power cut.
const contactInterval = 5 * time.Minute

// lastContact remembers across restarts when the node last had a leader, and so how old its data is.
type lastContact struct {
	path   string
	stored atomic.Pointer[time.Time]

	// Only note uses these.
	lookedAt        time.Time
	wasDisconnected bool
}

// openLastContact reads the stored time. After a power cut, the last change that the node knows of may be later.
func openLastContact(dir string, lastChange time.Time) *lastContact {
	c := &lastContact{path: filepath.Join(dir, "last-contact")}
	text, _ := os.ReadFile(c.path) // without it, the time is unknown
	at, _ := time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	if lastChange.After(at) {
		at = lastChange
	}
	c.stored.Store(&at)
	return c
}

func (c *lastContact) at() time.Time { return *c.stored.Load() }

// note stores the time now and then, and when an outage begins or ends.
func (c *lastContact) note(node *consensus.Node, disconnected bool) {
	if disconnected == c.wasDisconnected && time.Since(c.lookedAt) < contactInterval {
		return
	}
	status := node.Status()
	if !status.Quorum && !disconnected { // it is starting, or an election is under way
		return
	}
	c.lookedAt = time.Now()
	c.wasDisconnected = disconnected
	at := status.HeardAt.UTC().Truncate(time.Second)
	if at.IsZero() || at.Equal(c.at()) {
		return
	}
	c.stored.Store(&at)
	_ = writeDurably(c.path, []byte(at.Format(time.RFC3339)+"\n")) // it is only for a banner
}
