package cli

import (
	"context"
	"net"
	"net/url"
	"time"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// FollowFleet passes every update to f. After a disconnect it resumes where it left off, at the same node
// or another one. It returns f's error, or nil when ctx ends.
func FollowFleet(ctx context.Context, nodes *Ring, f func(client.Update) error) error {
	return follow(ctx, nodes, f, func(c *client.Client, since uint64) (*client.Watch, error) { return c.Watch(ctx, since) })
}

// Follow is FollowFleet with only these tasks and their machines in snapshots, since a large fleet takes megabytes.
func Follow(ctx context.Context, nodes *Ring, tasks []string, f func(client.Update) error) error {
	return follow(ctx, nodes, f, func(c *client.Client, since uint64) (*client.Watch, error) { return c.WatchTasks(ctx, since, tasks) })
}

func follow(ctx context.Context, nodes *Ring, f func(client.Update) error, open func(*client.Client, uint64) (*client.Watch, error)) error {
	var since uint64
	c := nodes.Named
	for first := true; ; first = false {
		w, err := open(c, since)
		if first && err != nil {
			return err
		}
		for err == nil {
			var u client.Update
			if u, err = nextUpdate(ctx, w); err != nil {
				break
			}
			switch {
			case u.Snapshot != nil:
				since = u.Snapshot.Index
				nodes.Learn(u.Snapshot.Cluster)
			case u.Frame.Index > since:
				since = u.Frame.Index
			}
			if u.Frame != nil {
				nodes.Learn(u.Frame.Cluster)
			}
			if err := f(u); err != nil {
				w.Close()
				return err
			}
		}
		if w != nil {
			w.Close()
		}
		if ctx.Err() != nil {
			return nil
		}
		var around bool
		if c, around = nodes.Next(); !around {
			continue
		}
		select { // no node is reachable; keep trying
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}

// Silence is how long to wait for a frame. A cluster member sends its status every 5 s, so a longer
// gap means that its host died without closing the connection.
const Silence = 30 * time.Second

func nextUpdate(ctx context.Context, w *client.Watch) (client.Update, error) {
	ctx, cancel := context.WithTimeout(ctx, Silence)
	defer cancel()
	return w.Next(ctx)
}

// Ring holds the nodes to try in turn. Indexes are cluster-wide, so any node can resume where another
// stopped.
type Ring struct {
	Named  *client.Client
	others []*client.Client
	at     int // among the others; 0 is the one that was named
	// reach, if set, finds another way to a node than its dashboard; nil for none.
	Reach func(types.Member) *client.Client
}

// Learn updates the list of other nodes.
func (r *Ring) Learn(v *types.ClusterView) {
	if v == nil {
		return
	}
	own := ""
	for _, m := range v.Members {
		if m.ID == v.Node {
			own = m.Dashboard
		}
	}
	r.others = nil
	for _, m := range v.Members {
		if r.Reach != nil {
			if c := r.Reach(m); c != nil && m.ID != v.Node {
				r.others = append(r.others, c)
			}
			continue
		}
		// A loopback address is only useful if we are on that host too.
		if m.Dashboard == own || m.Dashboard == "" || loopback(m.Dashboard) && !loopback(r.Named.Address()) {
			continue
		}
		if c, err := r.Named.At(m.Dashboard); err == nil {
			r.others = append(r.others, c)
		}
	}
}

// Asked returns the current node.
func (r *Ring) Asked() *client.Client {
	if r.at == 0 || r.at > len(r.others) {
		return r.Named
	}
	return r.others[r.at-1]
}

// Next is the node to ask after one has failed, and whether all have been tried.
func (r *Ring) Next() (c *client.Client, around bool) {
	if r.at++; r.at > len(r.others) {
		r.at = 0
		return r.Named, true
	}
	return r.others[r.at-1], false
}

func loopback(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() == "localhost" || ip != nil && ip.IsLoopback()
}
