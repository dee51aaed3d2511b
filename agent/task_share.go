package agent

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// longestStay is how long a restart can be put off for neighbours, whatever the node says.
const longestStay = 30 * time.Second

// source is the nodes, and the cache of one install.
type source struct {
	*client
	cache *share.Cache
}

func (s source) Cache() *share.Cache { return s.cache }

// share returns a cache, which neighbours can fetch from until stop is called.
func (a *Agent) share() (_ *share.Cache, stop func()) {
	if a.cfg.Listen == nil {
		return share.NewCache(0), func() {}
	}
	l, err := a.cfg.Listen()
	if err != nil {
		a.con.Printf("cannot share the image with peers: %v; continuing the install", err)
		return share.NewCache(0), func() {}
	}
	cache := share.NewCache(a.cfg.CacheBytes)
	server := share.Serve(cache, l)
	return cache, func() {
		if served, fromDisk := server.Close(); served > 0 {
			a.con.Printf("served %d chunks to peers (%d from disk)", served, fromDisk)
		}
	}
}

// stay returns when neighbours no longer need this machine. Any error ends it: they have other sources.
func (a *Agent) stay(ctx context.Context, g *wire.Grant, cache *share.Cache) {
	ctx, cancel := context.WithTimeout(ctx, longestStay)
	defer cancel()
	for a.cfg.Listen != nil {
		req := wire.NextRequest{TaskID: g.TaskID, Image: g.Plan.Image.Digest, Swarm: cache.State()}
		req.Swarm.Done = true
		var resp wire.NextResponse
		if a.node.once(ctx, a.node.base(), nextQuery(req, &resp)) != nil || !resp.Stay {
			return
		}
		a.con.Printf("peers are still downloading from this machine; rebooting shortly")
	}
}
