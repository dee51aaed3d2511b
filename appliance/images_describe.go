package appliance

import (
	"context"
	"log/slog"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
)

// describeAgain is how often the node looks for images that have no facts yet.
const describeAgain = 30 * time.Second

// describeImages inspects images that older versions imported without facts, once the cluster can
// store facts and the whole image is on this node.
func describeImages(ctx context.Context, cluster *consensus.Node, store *images.Store, log *slog.Logger) error {
	failed := map[string]bool{} // by digest: it is damaged, or no machine could start it
	for {
		var todo []*fleet.Image
		cluster.View(func(s *fleet.State) {
			for _, img := range s.Images() {
				if s.Level() >= fleet.LevelRacks && img.Facts == nil && !failed[img.Digest] {
					todo = append(todo, img)
				}
			}
		})
		held := store.Holdings()
		for _, img := range todo {
			if !held[img.Digest].Whole() {
				continue
			}
			facts, _, err := store.Facts(img.Digest)
			if err == nil {
				_, err = cluster.Propose(ctx, fleet.DescribeImage{Name: img.Name, Digest: img.Digest, Facts: facts})
			} else {
				failed[img.Digest] = true
			}
			if err != nil && ctx.Err() == nil {
				log.Warn("could not inspect an image; plans for it will show less detail", "image", img.Name, "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(describeAgain):
		}
	}
}
