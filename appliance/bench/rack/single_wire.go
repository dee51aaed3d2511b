package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// largeCopies is how many times the large image holds the given one.
const largeCopies = 8

// limit caps both links.
func (s *single) limit(l link) error {
	return errors.Join(s.rack.servers[0].limit(l), s.rack.machines[0].limit(l))
}

func (s *single) wireBound(ctx context.Context) error {
	return s.behind(ctx, s.link.at(100), s.link.at(400), s.link.at(1000))
}

// large is wireBound for an image that keeps a gigabit link busy for longer than an install's start and end take.
func (b *bench) large(ctx context.Context) error {
	const name = "large.raw"
	if err := b.cached(name, func(path string) error { return b.repeat(ctx, path) }); err != nil {
		return err
	}
	large := *b
	large.image = filepath.Join(b.cache, name)
	fmt.Println()
	if err := large.prepare(ctx); err != nil {
		return err
	}
	return large.alone(func(s *single, ctx context.Context) error {
		// Unlike a cable, tbf stands still while a hypervisor has taken the processor. The second link makes up
		// for 20 ms of that.
		return s.behind(ctx, s.link.at(1000), link{mbit: 1000, burstKiB: 2500, queueKiB: 2500})
	})(ctx)
}

// repeat writes copies of the image to a file, each shifted so that it shares no chunk with another.
func (b *bench) repeat(ctx context.Context, path string) error {
	stride := len(b.raw) + (1<<20)/largeCopies
	for i := range largeCopies {
		dd := exec.CommandContext(ctx, "dd", "if="+b.image, "of="+path, "bs=1M", "conv=sparse", "oflag=seek_bytes", fmt.Sprint("seek=", i*stride))
		if out, err := dd.CombinedOutput(); err != nil {
			return fmt.Errorf("write %s: %w: %s", path, err, out)
		}
	}
	return os.Truncate(path, int64(largeCopies*stride))
}

// behind compares installs with a plain download, over each link.
func (s *single) behind(ctx context.Context, links ...link) error {
	fmt.Println("\nOne machine behind a capped link, writing to a file with O_DIRECT; medians of three")
	// The disk is empty, so skipping zeros has dd write the same bytes as an install.
	local, err := s.pipeline(ctx, s.dd("if="+s.image, "oflag=direct", "conv=sparse"))
	if err != nil {
		return err
	}
	fmt.Printf("  the disk alone: dd conv=sparse of a local file %.2f s\n", local.seconds)
	for _, l := range links {
		if err := s.limit(l); err != nil {
			return err
		}
		var plain, own, cpu []float64
		for range 3 {
			download, err := s.pipeline(ctx, curl("-o", os.DevNull, s.url+packedName))
			if err != nil {
				return err
			}
			install, err := s.install(ctx)
			if err != nil {
				return err
			}
			plain, own, cpu = append(plain, download.seconds), append(own, install.seconds), append(cpu, install.cpu)
		}
		fmt.Printf("  %v: lpmos %.2f s (%.2f to %.2f; %.2f s of processor time), curl to /dev/null %.2f s: %.3f × the wire's speed\n",
			l, median(own), slices.Min(own), slices.Max(own), median(cpu), median(plain), median(plain)/median(own))
	}
	return nil
}
