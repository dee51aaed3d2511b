package datadir

import (
	"errors"
	"testing"

	"github.com/lpmos/lpmos/consensus"
)

func TestADirectoryIsLockedUntilItIsClosed(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		lock, err := Lock(dir)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Lock(dir); !errors.Is(err, consensus.ErrInUse) {
			t.Errorf("second lock: %v", err)
		}
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
