package event

import (
	"testing"
	"time"
)

// A machine that is forgotten is not stalled any more.
func TestAStalledMachineThatIsForgottenIsNotListed(t *testing.T) {
	t.Parallel()
	s := NewLog(2, 10, nil)
	now := time.Unix(1700000000, 0)
	for i := range 3 {
		ev := Event{Kind: KindDHCP, Step: StepAck}
		ev.MAC, ev.At = stallMAC(i), now
		s.Add(ev)
		s.UpdateStall(ev.MAC, now, func([]Event) (Stall, bool) {
			return Stall{ID: "x", Since: now.Add(-time.Duration(i) * time.Second)}, true
		})
	}
	got := s.Stalls()
	if len(got) != 2 || got[0].MAC != stallMAC(2) || got[1].MAC != stallMAC(1) {
		t.Errorf("stalled: %v", got)
	}
	s.UpdateStall(stallMAC(2), now, func([]Event) (Stall, bool) { return Stall{}, false })
	if got := s.Stalls(); len(got) != 1 || got[0].MAC != stallMAC(1) {
		t.Errorf("one goes on: %v", got)
	}
}

// A page lists stalls while a thousand other machines boot.
func BenchmarkStalls(b *testing.B) {
	s := NewLog(rememberedMachines, rememberedEvents, nil)
	now := time.Unix(1700000000, 0)
	for i := range rememberedMachines {
		ev := Event{Kind: KindDHCP, Step: StepAck}
		ev.MAC, ev.At = stallMAC(i), now
		s.Add(ev)
		if i%1000 == 0 {
			s.UpdateStall(ev.MAC, now, func([]Event) (Stall, bool) { return Stall{ID: "x"}, true })
		}
	}
	for b.Loop() {
		s.Stalls()
	}
}
