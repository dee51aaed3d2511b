package tftp

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// slowDown makes the client handle one block at a time, each in about perBlock, and pause once.
func (m *tftpSim) slowDown(perBlock, pause time.Duration) {
	const pauseAt = 100
	var free time.Time
	received := 0
	m.receive = func(handle func()) {
		if free.Before(m.now) {
			free = m.now
		}
		free = free.Add(perBlock*3/4 + time.Duration(m.rng.Int64N(int64(perBlock/2))))
		received++
		if received == pauseAt {
			free = free.Add(pause)
		}
		m.in(free.Sub(m.now), handle)
	}
}

// UEFI firmware is slower than the network, and acknowledges every duplicate block. The blocks that are resent
// during a pause must not cause further resends.
func TestDuplicatesDieOutAfterASlowClientPauses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		window   int
		perBlock time.Duration
	}{
		{4, 200 * time.Microsecond},
		{4, 4 * time.Millisecond},
		{16, 200 * time.Microsecond},
		{16, time.Millisecond},
		{64, 200 * time.Microsecond},
	} {
		t.Run(fmt.Sprintf("window %d, %v per block", c.window, c.perBlock), func(t *testing.T) {
			m := &tftpSim{
				rng: rand.New(rand.NewPCG(1, 1)), s: newSender(2000*512, 512, c.window, true, 0),
				round: 200 * time.Microsecond, each: true,
			}
			m.slowDown(c.perBlock, 300*time.Millisecond)
			if err := m.run(); err != nil {
				t.Fatal(err)
			}
			got := float64(m.blocks) / float64(m.s.last+1)
			t.Logf("sent %.2f times the file", got)
			if got > 1.2 {
				t.Error("want at most 1.2")
			}
		})
	}
}
