package imagesync

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/examine"
)

// describeAgain is how often the node looks for images that lack facts.
const describeAgain = 10 * time.Second

// DescribeImages inspects images and profiles that older versions imported, once the cluster can store more facts
// than they found and the whole file is on this node.
func DescribeImages(ctx context.Context, cluster *consensus.Node, store *images.Store, log *slog.Logger) error {
	// By digest. The facts may have to wait for an approved install; nil stands for an image that is damaged.
	found := map[string]*fleet.DescribeImage{}
	archs := map[string]string{} // of the profiles' kernels, by digest
	for {
		held := store.Holdings()
		for _, img := range undescribed(cluster) {
			if !held[img.Digest].Whole() {
				continue
			}
			if _, looked := found[img.Digest]; !looked {
				found[img.Digest] = inspectImage(store, img, log)
			}
			if found[img.Digest] == nil {
				continue
			}
			cmd, due := *found[img.Digest], false
			cmd.Name = img.Name
			cluster.View(func(s *fleet.State) { due = s.CanDescribe(cmd) })
			if !due {
				continue
			}
			if _, err := cluster.Propose(ctx, cmd); err != nil && ctx.Err() == nil {
				log.Warn("failed to save image inspection results; will retry", "image", img.Name, "err", err)
			}
		}
		describeProfiles(ctx, cluster, store, held, archs, log)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(describeAgain):
		}
	}
}

func undescribed(cluster *consensus.Node) (list []*fleet.Image) {
	cluster.View(func(s *fleet.State) {
		for _, img := range s.Images() {
			if s.LacksFacts(img) {
				list = append(list, img)
			}
		}
	})
	return list
}

func inspectImage(store *images.Store, img *fleet.Image, log *slog.Logger) *fleet.DescribeImage {
	facts, arch, err := ImageFacts(store, img.Digest)
	if err != nil {
		log.Warn("failed to inspect an image; its install plans will show less detail", "image", img.Name, "err", err)
		return nil
	}
	return &fleet.DescribeImage{Digest: img.Digest, Facts: facts, Arch: arch}
}

// ImageFacts adds what lpmos image prepare has done, and what it would refuse, so that no advice leads there.
func ImageFacts(store *images.Store, digest string) (facts wire.ImageFacts, arch string, err error) {
	facts, arch, err = store.Facts(digest)
	if err != nil {
		return facts, arch, err
	}
	err = store.Examine(digest, func(image io.ReaderAt, size int64) {
		facts.Preparation = examine.Preparation(image, size)
		facts.PrepareRuns = examine.History(image, size)
	})
	return facts, arch, err
}
