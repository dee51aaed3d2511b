package imagesync

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
)

// intactAge is how long an answer of Replicator.Intact is used.
const intactAge = 2 * time.Second

// intactImages asks Replicator.Intact in the background. That may call other nodes, for which the loops of the power
// controller and the reconciler must not wait.
type intactImages struct {
	ask func(ctx context.Context, digest string) error

	mu      sync.Mutex
	answers map[string]*intactAnswer // by digest
}

type intactAnswer struct {
	intact bool
	at     time.Time // zero until it has arrived
}

// lookUp returns the recent answer for an image, if there is one.
func (c *intactImages) lookUp(digest string) (intact, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.answers, func(_ string, a *intactAnswer) bool { return !a.at.IsZero() && time.Since(a.at) > intactAge })
	if a := c.answers[digest]; a != nil {
		return a.intact, !a.at.IsZero()
	}
	a := &intactAnswer{}
	c.answers[digest] = a
	go func() {
		err := c.ask(context.Background(), digest) // it has its own timeout
		c.mu.Lock()
		defer c.mu.Unlock()
		a.intact, a.at = err == nil, time.Now()
	}()
	return false, false
}

// ImageHealth reports the missing or damaged images and boot profile files.
func ImageHealth(cluster *consensus.Node, replica *images.Replicator) []service.Report {
	return replica.Health(func(w images.Want) (title, fix string) {
		content := fleet.ImageContent(w.Name, w.Digest)
		cluster.View(func(st *fleet.State) {
			for _, p := range st.MadeProfiles() {
				for _, f := range p.AllFiles() {
					if f.Digest == w.Digest {
						content = fleet.Content{Title: w.Name, Upload: "add the profile again with lpmos profile add"}
					}
				}
			}
		})
		return content.Title, content.Upload
	})
}
