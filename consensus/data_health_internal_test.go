package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A hung disk: the write is abandoned, and if it lands after all, it is cleaned up before the next
// one.
func TestAWriteThatHangsLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		defer close(stop)
		g := &diskHealth{deadline: 20 * time.Millisecond, stop: stop, failed: func(err error) { t.Errorf("the disk counts as lost: %v", err) }}
		var order []string
		release := make(chan struct{})
		err := g.write(func() error { <-release; order = append(order, "late"); return nil }, func() error { order = append(order, "undo"); return nil })
		if !errors.Is(err, errHangs) {
			t.Fatalf("a write that hangs gives %v", err)
		}
		if err := g.write(func() error { return nil }, nil); !errors.Is(err, errHangs) {
			t.Fatalf("a write behind one that hangs gives %v", err)
		}
		close(release)
		g.deadline = 10 * time.Second
		if err := g.write(func() error { order = append(order, "next"); return nil }, nil); err != nil {
			t.Fatal(err)
		}
		if got := order; len(got) != 3 || got[0] != "late" || got[1] != "undo" || got[2] != "next" {
			t.Errorf("the order was %v", got)
		}
		if err := g.write(func() error { order = append(order, "more"); return nil }, nil); err != nil || len(order) != 4 {
			t.Errorf("then %v (%v)", order, err)
		}
	})
}

// A disk that was full is used again at once when there is much room, after a while
// when there is some, and not while there is none.
func TestHowMuchRoomIsRoom(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		free   uint64
		within time.Duration // 0: never
	}{
		{"much", roomAgain, time.Second},
		{"some", someRoom, tryAgain + time.Second},
		{"hardly any", someRoom - 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stop := make(chan struct{})
				g := &diskHealth{free: func(string) (uint64, error) { return c.free, nil }, stop: stop}
				_ = g.note(syscall.ENOSPC)
				time.AfterFunc(time.Hour, func() { close(stop) })
				began := time.Now()
				is := g.room()
				if took := time.Since(began); is != (c.within > 0) || is && (took > c.within || took < c.within-time.Second) {
					t.Errorf("room: %v after %v", is, took)
				}
			})
		})
	}
}

func TestAWriteWhoseSyncFailedIsUncertain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		disk, want error
		undone     bool
	}{
		"at the sync":  {syscall.ENOSPC, ErrUncertain, true},
		"at the write": {&fs.PathError{Op: "write", Path: dbFile, Err: syscall.ENOSPC}, ErrNoSpace, false},
	} {
		g := &diskHealth{deadline: time.Minute}
		undone := false
		err := g.write(func() error { return c.disk }, func() error { undone = true; return nil })
		asRaftHasIt := fmt.Errorf("unable to store logs: %q", err)
		if got := appendOutcome(asRaftHasIt); !errors.Is(got, c.want) {
			t.Errorf("%s: the caller is told %v, want %v", name, got, c.want)
		}
		if !errors.Is(g.state(), ErrNoSpace) {
			t.Errorf("%s: the disk does not count as full: %v", name, g.state())
		}
		if err := g.write(func() error { return nil }, nil); err != nil || undone != c.undone {
			t.Errorf("%s: the next write gives %v, and undone is %v", name, err, undone)
		}
	}
}
