package limits

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func addrN(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 77, 1, byte(n)}) }

// line wraps turns and tracks its waiters.
type line struct {
	*TransferQueue
	mu    sync.Mutex
	order []int // who got a place, in this order
	told  map[int]int
}

// stand requests a slot from the nth address. The returned function frees it, at once or later.
func (l *line) stand(ctx context.Context, n int) <-chan func() {
	got := make(chan func(), 1)
	go func() {
		done, err := l.Take(ctx, addrN(n), func(before int) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.told[n] = before
		})
		if err != nil {
			close(got)
			return
		}
		l.mu.Lock()
		l.order = append(l.order, n)
		l.mu.Unlock()
		got <- done
	}()
	synctest.Wait()
	return got
}

// came lists who got a slot, in order.
func (l *line) came() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.order)
}

func newLine(places int) *line {
	return &line{TransferQueue: &TransferQueue{Places: places}, told: map[int]int{}}
}

func TestTurnsAreInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLine(2)
		var got []<-chan func()
		for n := range 5 {
			got = append(got, l.stand(t.Context(), n))
		}
		if l.told[2] != 0 || l.told[3] != 1 || l.told[4] != 2 || len(l.told) != 3 {
			t.Errorf("told %v", l.told)
		}
		if now := l.Now(); now != (Transfers{Places: 2, Running: 2, Waiting: 3}) {
			t.Errorf("%+v", now)
		}
		for n := range 5 {
			done := <-got[n]
			done()
			done() // idempotent
			synctest.Wait()
		}
		if !slices.Equal(l.came(), []int{0, 1, 2, 3, 4}) {
			t.Errorf("in the order %v", l.came())
		}
		if now := l.Now(); now != (Transfers{Places: 2}) || len(l.of) != 0 {
			t.Errorf("in the end %+v, %v", now, l.of)
		}
	})
}

func TestOneAddressKeepsNobodyWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLine(4)
		for range 20 {
			l.stand(t.Context(), 1)
		}
		l.stand(t.Context(), 2)
		if !slices.Equal(l.came(), []int{1, 1, 2}) {
			t.Errorf("places were given to %v", l.came())
		}
		time.Sleep(turnPatience) // the remaining waiters go
		synctest.Wait()
	})
}

func TestASlowTransferGivesItsPlaceAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLine(1)
		slow := 0
		l.Overtime = func() { slow++ }
		first := <-l.stand(t.Context(), 1)
		second := l.stand(t.Context(), 2)
		time.Sleep(turnLength - time.Millisecond)
		synctest.Wait()
		if len(l.came()) != 1 {
			t.Fatal("the second came too early")
		}
		time.Sleep(time.Millisecond)
		synctest.Wait()
		if len(l.came()) != 2 || slow != 1 {
			t.Fatalf("the second still waits; %d too slow", slow)
		}
		first() // it cannot release a slot it no longer holds
		if now := l.Now(); now.Running != 1 {
			t.Errorf("%+v", now)
		}
		(<-second)()
		time.Sleep(turnLength)
		synctest.Wait()
		if now := l.Now(); now.Running != 0 || slow != 1 {
			t.Errorf("in the end %+v, %d too slow", now, slow)
		}
	})
}

func TestWhoHangsUpLosesItsPlaceInTheLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLine(1)
		first := <-l.stand(t.Context(), 1)
		ctx, hangUp := context.WithCancel(t.Context())
		second := l.stand(ctx, 2)
		l.stand(t.Context(), 3)
		hangUp()
		synctest.Wait()
		if _, served := <-second; served {
			t.Error("who hung up got a place")
		}
		first()
		synctest.Wait()
		if !slices.Equal(l.came(), []int{1, 3}) {
			t.Errorf("places were given to %v", l.came())
		}
		time.Sleep(turnLength)
		synctest.Wait()
	})
}

func TestNobodyWaitsForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLine(0)
		began := time.Now()
		(<-l.stand(t.Context(), 1))()
		if waited := time.Since(began); waited != turnPatience {
			t.Errorf("waited %s", waited)
		}
		if now := l.Now(); now.Running != 0 || now.Waiting != 0 {
			t.Errorf("%+v", now)
		}
	})
}
