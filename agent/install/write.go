package install

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/lpmos/lpmos/agent/wire"
)

// write puts the seed, and every chunk but the first and the kept ones, on each disk of the system and
// reads them back. Fetching, zeroing and reading back overlap, and so do the disks.
func (in *installer) write(ctx context.Context, kept *keptChunks) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	check := func(err error) {
		if err != nil {
			cancel(err)
		}
	}
	var verifiers []*verifier
	var zeroing, reading sync.WaitGroup
	for _, t := range in.copies {
		v := newVerifier(in, t, kept)
		verifiers = append(verifiers, v)
		zeroing.Go(func() {
			check(v.writeSeed())
			check(in.zero(ctx, v))
		})
	}
	zeroing.Go(func() { check(in.writeEncryptedZeros(ctx, verifiers)) })
	// The head of a spinning disk would jump between the zeros and the data.
	if slices.ContainsFunc(in.copies, func(t *target) bool { return t.cand.Rotational }) {
		zeroing.Wait()
	}
	for _, v := range verifiers {
		reading.Go(func() { check(v.run(ctx)) })
	}
	image := newArrivingImage(ctx, in, kept.ChunkSet)
	reading.Go(func() { in.preloadKernel(image) })
	in.meter.stage(wire.StageDownloading, "writing the image")
	if check(in.download(ctx, kept.ChunkSet, verifiers, image)); ctx.Err() == nil {
		in.meter.stage(wire.StageInstalling, "verifying the written image")
	}
	zeroing.Wait()
	reading.Wait()
	return context.Cause(ctx)
}

// download fetches and writes the missing chunks. Equal chunks are fetched once, under the number of the
// first.
func (in *installer) download(ctx context.Context, kept wire.ChunkSet, verifiers []*verifier, image *arrivingImage) error {
	first := map[string]int{}
	places := map[int][]int{}
	total := 0
	for _, i := range dataChunks(in.man) {
		name := in.man.Chunks[i]
		if first[name] == 0 || in.man.ChunkLen(i) != chunkBytes {
			first[name] = i
		}
		total++
		if !kept.Contains(i) {
			places[first[name]] = append(places[first[name]], i)
		}
	}
	for name, i := range first {
		if places[i] == nil {
			in.cache.Add(i, name).Written(i)
		}
	}
	var done atomic.Int64
	done.Store(int64(kept.Len()))
	store := func(i int, raw []byte, sum uint32) (int, error) {
		in.noteESP(raw)
		for _, place := range places[i] {
			if err := ctx.Err(); err != nil {
				return 0, err
			}
			if err := in.writeChunk(verifiers, place, raw, sum); err != nil {
				return 0, err
			}
			image.wrote(place)
			in.meter.wrote(len(raw))
			in.meter.progress(float64(done.Add(1)) / float64(total))
		}
		return places[i][0], nil
	}
	for i, raw := range in.early.have {
		if places[i] == nil {
			continue
		}
		place, err := store(i, raw, crc32.ChecksumIEEE(raw))
		if err != nil {
			return err
		}
		in.cache.Add(i, in.man.Chunks[i]).Written(place)
		delete(places, i)
	}
	clear(in.early.have)
	in.meter.expect(len(places))
	return in.fetch.run(ctx, slices.Collect(maps.Keys(places)), store)
}

// writeChunk puts a chunk of the image on each disk. sum is its CRC-32.
func (in *installer) writeChunk(verifiers []*verifier, place int, raw []byte, sum uint32) error {
	if !in.isEncrypted(place) {
		return together(verifiers, func(v *verifier) error { return v.write(in.chunkAt(place).off, raw, sum) })
	}
	buf := in.buffers.get(len(raw))
	defer in.buffers.put(buf)
	copy(buf, raw)
	return in.writeEncrypted(verifiers, place, buf)
}

// writeEncrypted encrypts a chunk in place, once for all disks. Reading back compares the encrypted bytes.
func (in *installer) writeEncrypted(verifiers []*verifier, place int, buf []byte) error {
	off := in.chunkAt(place).off
	in.encrypted.encrypt(buf, off)
	sum := crc32.ChecksumIEEE(buf)
	return together(verifiers, func(v *verifier) error { return v.write(off, buf, sum) })
}

// writeEncryptedZeros writes the zero chunks of encrypted volumes. Files contain such chunks too, and they would decrypt
// to noise if the disk held zeros.
func (in *installer) writeEncryptedZeros(ctx context.Context, verifiers []*verifier) error {
	var places []int
	for place, name := range in.man.Chunks {
		if name == "" && in.isEncrypted(place) {
			places = append(places, place)
		}
	}
	if len(places) > 0 {
		in.meter.messageOf(wire.StagePartitioning, "encrypting the image's free space")
	}
	var done atomic.Int64
	return each(ctx, places, func(place int) error {
		buf := in.buffers.get(in.man.ChunkLen(place))
		defer in.buffers.put(buf)
		clear(buf)
		if err := in.writeEncrypted(verifiers, place, buf); err != nil {
			return err
		}
		in.meter.wrote(len(buf))
		in.meter.progressOf(wire.StagePartitioning, 0.5+0.5*float64(done.Add(1))/float64(len(places)))
		return nil
	})
}

// writeSeed writes the seed like a chunk. On a disk with a faked size it can land in the image, which only
// reading both back shows.
func (v *verifier) writeSeed() error {
	if v.seed == nil {
		return nil
	}
	buf := v.buffers.get(len(v.seed))
	defer v.buffers.put(buf)
	copy(buf, v.seed)
	return v.write(v.table.seedOff, buf, crc32.ChecksumIEEE(buf))
}

// zero makes the image's zero chunks zeros on the disk. It takes one at a time, because Linux locks the
// whole device for each call, which holds up reading back.
func (in *installer) zero(ctx context.Context, v *verifier) error {
	for i := 1; i < len(in.man.Chunks) && ctx.Err() == nil; i++ {
		if in.man.Chunks[i] != "" || in.isEncrypted(i) {
			continue
		}
		s := in.chunkAt(i)
		if err := v.disk.Zero(s.off, s.n); err != nil {
			return v.diskFailed(err, cannotWipe, s.off)
		}
		v.add(written{span: s, zeros: true})
		in.meter.progressOf(wire.StagePartitioning, 0.5+0.5*float64(i)/float64(len(in.man.Chunks)))
	}
	return ctx.Err()
}

// each calls do for the items, several at once, and stops at the first error.
func each[T any](ctx context.Context, items []T, do func(T) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var wg sync.WaitGroup
	for range min(readers, len(items)) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(items)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				if err := do(items[i]); err != nil {
					cancel(err)
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}
