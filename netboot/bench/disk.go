package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// diskProbeEvery keeps the probe at an eighth of the writes of a busy node.
const diskProbeEvery = 40 * time.Millisecond

// diskWaits is how long a durable write had to wait.
type diskWaits struct{ median, p99 time.Duration }

// probeDisk measures what the disk of dir costs a server that stores a lease before it answers. For
// the given time, it commits as bbolt does: a page and a sync, then another page and a sync.
func probeDisk(dir string, span time.Duration) (waits diskWaits, err error) {
	f, err := os.CreateTemp(dir, "probe-")
	if err != nil {
		return waits, fmt.Errorf("measure the disk: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	page := make([]byte, 4096)
	var all []time.Duration
	begin := time.Now()
	for due := begin; due.Sub(begin) < span; due = due.Add(diskProbeEvery) {
		// Time that the last commit overran counts, because requests keep coming while a disk stalls.
		late := max(0, time.Since(due))
		time.Sleep(time.Until(due))
		started := time.Now()
		for _, at := range []int64{4096, 0} {
			_, err := f.WriteAt(page, at)
			err = errors.Join(err, unix.Fdatasync(int(f.Fd())))
			if err != nil {
				return waits, fmt.Errorf("measure the disk: %w", err)
			}
		}
		all = append(all, late+time.Since(started))
	}
	slices.Sort(all)
	return diskWaits{median: all[len(all)/2], p99: all[len(all)*99/100]}, nil
}
