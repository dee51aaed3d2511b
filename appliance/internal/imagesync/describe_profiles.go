package imagesync

import (
	"context"
	"io"
	"log/slog"
	"slices"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/efi"
)

// describeProfiles stores the architecture of the profiles that have none. archs remembers what each file has shown.
func describeProfiles(ctx context.Context, cluster *consensus.Node, store *images.Store, held map[string]images.Holding,
	archs map[string]string, log *slog.Logger) {
	var profiles []*fleet.Profile
	cluster.View(func(s *fleet.State) {
		if s.Level() >= fleet.LevelEvidence {
			profiles = slices.DeleteFunc(s.MadeProfiles(), func(p *fleet.Profile) bool { return p.Arch != "" })
		}
	})
	for _, p := range profiles {
		program := p.Program()
		if program == nil || !held[program.Digest].Whole() {
			continue
		}
		if _, isKnown := archs[program.Digest]; !isKnown {
			archs[program.Digest] = ArchOf(ctx, store, *program)
		}
		if archs[program.Digest] == "" {
			continue
		}
		_, err := cluster.Propose(ctx, fleet.DescribeProfile{Name: p.Name, Digest: p.Digest, Arch: archs[program.Digest]})
		if err != nil && ctx.Err() == nil {
			log.Warn("failed to save the architecture of a boot profile; will retry", "profile", p.Name, "err", err)
		}
	}
}

// ArchOf returns the architecture of a profile's kernel or EFI program, or "" if the file is missing or does not tell.
func ArchOf(ctx context.Context, store *images.Store, file fleet.ProfileFile) string {
	f, err := store.OpenFile(ctx, file.Digest)
	if err != nil {
		return ""
	}
	return efi.ArchOf(io.NewSectionReader(f, 0, int64(file.SizeBytes)))
}
