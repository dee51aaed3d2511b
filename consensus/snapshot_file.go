package consensus

import (
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Snapshots are compressed: 10,000 machines and 100,000 tasks shrink to a third, which saves more time
// in writing than it costs.

// packState compresses in the caller's goroutine, so that none is left behind.
func packState(w io.Writer, snapshot *fleet.Snapshot) error {
	packed, err := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return errors.Join(snapshot.Write(packed), packed.Close())
}

func unpackState(r io.Reader) (*fleet.State, error) {
	packed, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20))
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	defer packed.Close()
	return fleet.Restore(packed)
}
