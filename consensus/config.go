package consensus

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// Config is what a Node needs. Dir and Logger are required, the zero value of
// everything else means the default.
type Config struct {
	// Dir is the data directory. It is created with mode 0700 if necessary; its parent must exist.
	Dir string
	// NodeID is permanent. If it is empty, one is generated at the first start and kept in Dir. An id that
	// differs from the stored one is refused.
	NodeID string

	Name    string // for people; recorded by PutNode
	Region  string
	Version string // of the program

	Logger *slog.Logger

	// Network connects this node to others. Nil means that it has no peers. The
	// node closes it.
	Network peernet.Network
	// Join makes a new directory wait for the log of an existing cluster. Without it, a new directory
	// becomes a cluster of one.
	Join bool
	// Calls serves other nodes' requests below /x/, and Describe adds to the status that they poll. Both
	// may be nil.
	Calls    http.Handler
	Describe func() roster.Described
	// News, if set, returns a number that changes whenever this node has something new below /x/. Peers get it
	// from Node.News, and need not ask while it stays the same.
	News func() int64
	// Contacts, if set, returns the machines whose agents contacted this node since a given time. Heard
	// receives those of other nodes.
	Contacts func(since time.Time) map[string]time.Time
	Heard    func(machineID string, at time.Time)

	// Heartbeat is how long a follower waits for the leader before it calls an
	// election. The other Raft timers follow from it. Default 500 ms.
	Heartbeat time.Duration

	// SettleAfter is how long a node has to be reachable, or unreachable, before the voters change.
	// Default 10 s.
	SettleAfter time.Duration

	// ProgressInterval is how often progress goes into the log. Default 1 s.
	ProgressInterval time.Duration

	// RingEvents is how many events are kept for watchers that come back, and
	// how many a watcher may leave unread before it is cut. Default 16384.
	RingEvents int

	// SnapshotEntries and SnapshotBytes are how much log may grow before a
	// snapshot takes its place. Defaults 8192 and 8 MiB.
	SnapshotEntries uint64
	SnapshotBytes   int64
	// SnapshotInterval is the longest time between snapshots, if the log has grown. Default 1 h.
	SnapshotInterval time.Duration
	// TrailingEntries are kept after a snapshot, or fewer if they exceed twice SnapshotBytes. Default 512. The
	// entries after the older snapshot are always kept.
	TrailingEntries uint64

	// Planner makes the plans of the commands that this node proposes. Default fleet.CurrentPlanner.
	Planner fleet.Planner

	// Now is this node's clock, which may be wrong; Node.Now is the cluster's. Monotonic is never set, and only its
	// differences count. A test that lets a week pass on all nodes advances both. Both default to time.Now.
	Now       func() time.Time
	Monotonic func() time.Time
}

func (c Config) withDefaults() (Config, error) {
	if c.Dir == "" {
		return c, errors.New("open node: a data directory is required")
	}
	if c.Logger == nil {
		return c, errors.New("open node: a logger is required")
	}
	c.Heartbeat = cmp.Or(c.Heartbeat, 500*time.Millisecond)
	c.SettleAfter = cmp.Or(c.SettleAfter, 10*time.Second)
	c.ProgressInterval = cmp.Or(c.ProgressInterval, time.Second)
	c.RingEvents = cmp.Or(c.RingEvents, 16384)
	c.SnapshotEntries = cmp.Or(c.SnapshotEntries, 8192)
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, 8<<20)
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, time.Hour)
	c.TrailingEntries = cmp.Or(c.TrailingEntries, 512)
	if c.Planner == nil {
		c.Planner = fleet.CurrentPlanner{}
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Monotonic == nil {
		c.Monotonic = time.Now
	}
	return c, nil
}

// raftConfig derives Raft's own configuration.
func (c Config) raftConfig(id string) *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(id)
	rc.HeartbeatTimeout = c.Heartbeat
	rc.ElectionTimeout = c.Heartbeat
	// An isolated leader cannot acknowledge anything, so its lease may be as long as the followers'
	// timeout. A shorter one only makes it step down over pauses that they would not notice.
	rc.LeaderLeaseTimeout = c.Heartbeat
	// In a quiet cluster, a follower learns of a commit after one to two of these, unless it waits (raft_commit.go).
	rc.CommitTimeout = min(25*time.Millisecond, c.Heartbeat/4)
	// Commands that wait together share one write to the disk.
	rc.BatchApplyCh = true
	rc.MaxAppendEntries = 512
	rc.SnapshotThreshold = c.SnapshotEntries
	rc.SnapshotInterval = 30 * time.Second
	rc.TrailingLogs = c.TrailingEntries
	rc.NoLegacyTelemetry = true
	rc.Logger = newRaftLogger(c.Logger)
	return rc
}
