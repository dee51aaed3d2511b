package install

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func preloading(s *server, src *memSource, preload func(io.ReaderAt)) Options {
	g := s.plain(src)
	g.Plan.FastBoot = &wire.BootEntry{}
	opt := s.direct(g, src)
	opt.PreloadKernel = preload
	return opt
}

func TestTheKernelIsReadBeforeTheLastChunkArrives(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	image := gptImage(t, 25*mib)
	s := newServer(t, 512, 40*mib)
	s.disks[0].soil(0x55)
	for _, disk := range []string{"with other data", "that has the image"} {
		src := newSource(t, image, 512)
		loading, loaded := context.WithCancel(ctx)
		src.fault = func(index, _ int, member []byte) (io.ReadCloser, error) {
			if index == 5 {
				<-loading.Done()
			}
			return io.NopCloser(bytes.NewReader(member)), nil
		}
		const start = 3*chunkBytes - 1001 // in a chunk of zeros
		got := make([]byte, chunkBytes+5003)
		must(t, Run(ctx, preloading(s, src, func(r io.ReaderAt) {
			defer loaded()
			if _, err := r.ReadAt(got, start); err != nil {
				t.Error(err)
			}
			for _, off := range []int64{-1, mib, int64(len(image))} {
				if _, err := r.ReadAt(make([]byte, 1), off); err == nil {
					t.Errorf("offset %d can be read", off)
				}
			}
		})))
		if !bytes.Equal(got, image[start:start+len(got)]) {
			t.Errorf("on a disk %s, the bytes differ from the image", disk)
		}
	}
}

func TestACancelledInstallEndsThePreload(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	src := newSource(t, gptImage(t, 25*mib), 512)
	src.fault = func(index, _ int, member []byte) (io.ReadCloser, error) {
		if index == 4 {
			cancel()
			return nil, ctx.Err()
		}
		return io.NopCloser(bytes.NewReader(member)), nil
	}
	var readErr error
	err := Run(ctx, preloading(newServer(t, 512, 40*mib), src, func(r io.ReaderAt) {
		_, readErr = r.ReadAt(make([]byte, 1), 4*chunkBytes)
	}))
	if err == nil || readErr == nil {
		t.Errorf("the install ended with %v, and the read with %v", err, readErr)
	}
}

func TestASmallMachineDoesNotPreload(t *testing.T) {
	file := wire.ImageFile{Extents: []wire.FileExtent{{Bytes: 25 * mib}}}
	entry := wire.BootEntry{Kernel: file, Initrds: []wire.ImageFile{file}}
	if fitsBesideInstall(entry, 256*mib) || !fitsBesideInstall(entry, 512*mib) {
		t.Error("50 MiB should fit beside a heap of 512 MiB, and not beside one of 256 MiB")
	}
}
