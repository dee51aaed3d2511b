package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	zstdName = "image.zst"
	// slowDisk is the speed of the throttled disk in bytes a second, for writing and for reading each.
	slowDisk = 80_000_000
)

// single is a rack of one machine with a real disk, and a server that runs a node and nginx.
type single struct {
	*bench
	rack *rack
	node *node
	url  string // of nginx
	file string // holds the disk
	disk string // that file, or a loop device on it
	// adopt is given each process that uses the disk.
	adopt func(*process) error
}

// cost is what one way of writing the image took.
type cost struct {
	seconds, cpu float64
	details      wire.ProgressDetails // of an install
}

// alone runs a measurement on a new rack of one machine, whose link is not capped.
func (b *bench) alone(measure func(*single, context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		r, err := newRack(filepath.Join(b.dir, "logs", "one"), 1, 1, link{})
		if err != nil {
			return err
		}
		defer r.close()
		node, err := b.startNode(ctx, r)
		if err != nil {
			return err
		}
		file := filepath.Join(b.dir, "disk.raw")
		r.onClose(func() { os.Remove(file) })
		s := &single{bench: b, rack: r, node: node, file: file, disk: file, adopt: func(*process) error { return nil }}
		if s.url, err = b.startNginx(ctx, r); err != nil {
			return err
		}
		return measure(s, ctx)
	}
}

func (s *single) erase() error {
	defer syscall.Sync() // freeing the old blocks is not part of the next measurement
	return blankDisk(s.file, int64(len(s.raw)))
}

// install installs on an empty disk.
func (s *single) install(ctx context.Context) (cost, error) {
	if err := s.erase(); err != nil {
		return cost{}, err
	}
	return s.installOver(ctx)
}

// installOver installs on the disk as it is.
func (s *single) installOver(ctx context.Context) (cost, error) {
	in, err := bootAgents(ctx, s.rack, s.node, func(int) machineSpec {
		return machineSpec{Image: s.image, Disk: s.disk, CacheBytes: s.cacheMB << 20, Profile: s.profile}
	})
	if err != nil {
		return cost{}, err
	}
	a := in.agents[0]
	if err := s.adopt(a.process); err != nil {
		return cost{}, err
	}
	began, err := in.start(ctx, upTo(1))
	if err != nil {
		return cost{}, err
	}
	err = in.finish(ctx, upTo(1))
	return cost{a.task.FinishedAt.Sub(began).Seconds(), a.report.CPU.Seconds(), a.details()}, err
}

// pipeline empties the disk and runs programs on the machine, each reading what the one before writes.
func (s *single) pipeline(ctx context.Context, cmds ...*exec.Cmd) (c cost, err error) {
	if err := s.erase(); err != nil {
		return c, err
	}
	for i, next := range cmds[1:] {
		if next.Stdin, err = cmds[i].StdoutPipe(); err != nil {
			return c, err
		}
	}
	var all []*process
	began := time.Now()
	for _, cmd := range slices.Backward(cmds) { // readers first: a writer's exit closes our end of its pipe
		p, err := s.rack.machines[0].start(cmd)
		if err != nil {
			return c, err
		}
		if err := s.adopt(p); err != nil {
			return c, err
		}
		all = append(all, p)
	}
	for _, p := range all {
		if err := p.wait(ctx); err != nil {
			return c, err
		}
		c.cpu += (p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()).Seconds()
	}
	c.seconds = time.Since(began).Seconds()
	return c, nil
}

func (s *single) dd(args ...string) *exec.Cmd {
	return exec.Command("dd", append(args, "of="+s.disk, "bs=4M", "iflag=fullblock", "conv=fsync,notrunc")...)
}

func (s *single) diskBound(ctx context.Context) (err error) {
	fmt.Printf("\nOne machine with a loop device that writes %.0f MB/s and, independently, reads as fast\n", megabytes(slowDisk))
	if err := s.erase(); err != nil {
		return err
	}
	if s.disk, s.adopt, err = throttledLoop(s.rack, s.file, slowDisk); err != nil {
		fmt.Println("  not measured:", err)
		return nil
	}
	// Not conv=sparse, which would leave old data where the image has zeros. The throttle counts zeroing
	// as writing, so both move the same bytes. Without cat, dd would start writing before it is throttled.
	plain, err := s.pipeline(ctx, exec.Command("cat", s.image), s.dd("oflag=direct"))
	if err != nil {
		return err
	}
	own, err := s.install(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("  lpmos %.2f s with its read-back, dd of a local file %.2f s: %.2f × the disk's speed\n", own.seconds, plain.seconds, plain.seconds/own.seconds)
	return nil
}

// sparseZstd has zstd write the disk itself, which avoids copying the raw image through a pipe.
func (s *single) sparseZstd(ctx context.Context) (cost, error) {
	disk, err := os.OpenFile(s.disk, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return cost{}, err
	}
	defer func() { _ = disk.Close() }()
	unpack := exec.Command("zstd", "-dc", "--sparse")
	unpack.Stdout = disk
	c, err := s.pipeline(ctx, curl(s.url+zstdName), unpack)
	if err != nil {
		return c, err
	}
	// The other rows include the flush, so this one must too.
	flush := exec.CommandContext(ctx, "sync", s.disk)
	began := time.Now()
	if err := flush.Run(); err != nil {
		return c, err
	}
	c.seconds += time.Since(began).Seconds()
	c.cpu += (flush.ProcessState.UserTime() + flush.ProcessState.SystemTime()).Seconds()
	return c, compareFile(s.disk, s.raw)
}

func (s *single) processorTime(ctx context.Context) error {
	err := s.cached(zstdName, func(path string) error { return s.rack.servers[0].run("", "zstd", "-qf", "-T0", "-o", path, s.image) })
	if err != nil {
		return err
	}
	unzstd := func(args ...string) func(context.Context) (cost, error) {
		return func(ctx context.Context) (cost, error) {
			c, err := s.pipeline(ctx, curl(s.url+zstdName), exec.Command("zstd", "-d"), s.dd(args...))
			if err != nil {
				return c, err
			}
			return c, compareFile(s.disk, s.raw)
		}
	}
	fmt.Println("\nOne machine, nothing capped: user and system time per GB of the image, medians of three")
	for _, way := range []struct {
		name string
		run  func(context.Context) (cost, error)
	}{
		{ours, s.install},
		{"curl | zstd -d | dd", unzstd()},
		{"curl | zstd -d | dd oflag=direct", unzstd("oflag=direct")},
		// These two skip zeros, which is only correct on a disk that was zeroed first.
		{"the same with conv=sparse", unzstd("oflag=direct", "conv=sparse")},
		{"curl | zstd -d --sparse >DISK", s.sparseZstd},
	} {
		var cpu, seconds []float64
		for range 3 {
			c, err := way.run(ctx)
			if err != nil {
				return err
			}
			cpu, seconds = append(cpu, c.cpu), append(seconds, c.seconds)
		}
		fmt.Printf("  %-33s %.2f s per GB, done in %.2f s\n", way.name, median(cpu)*1e9/float64(len(s.raw)), median(seconds))
	}
	return nil
}

func (s *single) reinstall(ctx context.Context) error {
	first, err := s.install(ctx)
	if err != nil {
		return err
	}
	again, err := s.installOver(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("\nOne machine, the same image again on a disk that was never booted\n  fetched %.1f MB in %.2f s; the first install fetched %.1f MB in %.2f s\n",
		megabytes(again.details.BytesDownloaded), again.seconds, megabytes(first.details.BytesDownloaded), first.seconds)
	return nil
}
