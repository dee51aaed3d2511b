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

// describeImages finds out the facts of images that were imported before images had
// any, once the cluster can keep them and all of an image is here.
func describeImages(ctx context.Context, cluster *consensus.Node, store *images.Store, log *slog.Logger) error {
	failed := map[string]bool{} // by digest: it is damaged, or no machine could start it
	for {
		var todo []*fleet.Image
		cluster.View(func(s *fleet.State) {
			for _, img := range s.Images() {
				if s.Level() >= 1 && img.Facts == nil && !failed[img.Digest] {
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
				log.Warn("nothing could be found out about an image, so that plans for it say less", "image", img.Name, "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(describeAgain):
		}
	}
}
