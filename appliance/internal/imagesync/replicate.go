// Package imagesync connects the image store to the cluster. It says which images a node has to copy, and holds back an
// install until its image is at the machine's site.
package imagesync

import (
	"cmp"
	"context"
	"log/slog"
	"maps"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/internal/feed"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
)

// replicaAdapter gives the image replicator its view of the cluster.
type replicaAdapter struct{ *consensus.Node }

// Peers are all members but this node. One that cannot be called is as good as
// out of reach.
func (s replicaAdapter) Peers() []images.Peer {
	var out []images.Peer
	for _, m := range s.Status().Members {
		if m.ID == s.ID() {
			continue
		}
		client, base, err := s.Call(m.ID)
		out = append(out, images.Peer{ID: m.ID, Region: m.Region, Reachable: m.Reachable && err == nil, Client: client, Base: base,
			Holds: func(digest string) images.Holding { return images.Holding(m.Described.Images[digest]) }})
	}
	return out
}

// Wanted returns the images that users can choose, the files of profiles, and the images of open
// tasks: a replaced or renamed image stays until its last task ends.
func (s replicaAdapter) Wanted() (out []images.Want) {
	s.View(func(st *fleet.State) {
		known := map[string]bool{}
		for _, img := range st.Images() {
			if !known[img.Digest] {
				known[img.Digest] = true
				out = append(out, images.Want{Digest: img.Digest, Name: img.Name, StoredBytes: img.Stored})
			}
		}
		for _, p := range st.MadeProfiles() {
			for _, f := range p.AllFiles() {
				if !known[f.Digest] {
					known[f.Digest] = true
					out = append(out, images.Want{Digest: f.Digest, Name: "profile " + p.Name + ", " + f.Name})
				}
			}
		}
		for _, t := range st.OpenTasks() {
			if t.Plan != nil && t.Spec.NeedsImage() && !known[t.Plan.Image.Digest] {
				known[t.Plan.Image.Digest] = true
				out = append(out, images.Want{Digest: t.Plan.Image.Digest, Name: t.Plan.Image.Name})
			}
		}
	})
	return out
}

// Priorities puts the images that this node's machines need for an install first.
func (s replicaAdapter) Priorities() map[string]images.Priority { return awaitedImages(s.Node) }

// Confirm is asked before images are deleted.
func (s replicaAdapter) Confirm(ctx context.Context) error { return s.Verify(ctx) }

// NewReplicator creates the replicator that keeps the store in step with the fleet.
func NewReplicator(cfg config.Config, cluster *consensus.Node, store *images.Store, log *slog.Logger) *images.Replicator {
	limit := cmp.Or(cfg.CopyLimit*1_000_000, -1) // -1: unlimited
	return images.NewReplicator(images.ReplicatorOptions{
		Store: store, Fleet: replicaAdapter{cluster}, Self: cluster.ID(), Region: cfg.Region, BytesPerSecond: limit, Log: log})
}

// FeedReplicator wakes the replicator when the fleet's images or profiles change, or the order of copying does.
func FeedReplicator(ctx context.Context, cluster *consensus.Node, r *images.Replicator) error {
	var awaited map[string]images.Priority
	return feed.Follow(ctx, cluster, func(events []fleet.Event) {
		if needsMissingImage(events, r) {
			current := awaitedImages(cluster)
			if !maps.Equal(current, awaited) {
				r.Wake()
			}
			awaited = current
		}
		if events == nil {
			r.Wake()
		}
		for _, ev := range events {
			switch ev.Type {
			case fleet.EventImage, fleet.EventImageDeleted, fleet.EventProfile, fleet.EventProfileDeleted:
				r.Wake()
			}
		}
	})
}
