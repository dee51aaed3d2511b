package netboot

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// A client that requests missing files and never returns blocks others for a minute at most.
func TestWhatIsNotThereMakesRoomSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l preparer
		slow := func(ok bool) func() prepared {
			return func() prepared { time.Sleep(time.Second); return prepared{ok: ok} }
		}
		for i := range maxPrepared {
			if _, done := l.get(strconv.Itoa(i), false, slow(false)); done {
				t.Fatal("it is done at once")
			}
		}
		if l.get("file", false, slow(true)); l.begun("file") {
			t.Fatal("there is no end to what is done at once")
		}
		time.Sleep(missingKept + 2*time.Second)
		l.get("file", false, slow(true))
		time.Sleep(missingKept + 2*time.Second)
		if got, done := l.get("file", false, slow(false)); !done || !got.ok {
			t.Errorf("a file that is there is %+v, %v", got, done)
		}
	})
}
