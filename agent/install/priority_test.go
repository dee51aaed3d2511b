package install

import (
	"sync"
	"syscall"
	"testing"
)

func TestOnlyABackgroundThreadLosesItsPriority(t *testing.T) {
	t.Parallel()
	nice := func() int {
		priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
		if err != nil {
			t.Error(err)
		}
		return 20 - priority // getpriority(2), "C library/kernel differences"
	}
	usual := nice()
	var background sync.WaitGroup
	background.Go(func() {
		inBackground()
		if nice() < backgroundNice {
			t.Errorf("in the background the nice value is %d", nice())
		}
		var started sync.WaitGroup
		for range 100 {
			started.Go(func() {
				got := nice()
				if got != usual {
					t.Errorf("another goroutine has the nice value %d, want %d", got, usual)
				}
			})
		}
		started.Wait()
	})
	background.Wait()
}
