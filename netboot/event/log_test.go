package event

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

func TestEventsAreBoundedBothWays(t *testing.T) {
	t.Parallel()
	heard := 0
	s := NewLog(3, 2, func(Event) { heard++ })
	addr := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}) }
	for i := range 5 {
		mac := fmt.Sprintf("m%d", i)
		s.SetAddr(mac, addr(i))
		for state := range 4 {
			s.Add(Event{MAC: mac, Text: fmt.Sprint(state)})
		}
		s.Add(Event{MAC: "m0", Text: "still here"}) // seen again: stays
	}
	if heard != 25 {
		t.Errorf("%d sightings were told, want 25", heard)
	}
	for mac, want := range map[string]int{"m0": 2, "m1": 0, "m2": 0, "m3": 2, "m4": 2, "": 0} {
		if got := len(s.Of(mac)); got != want {
			t.Errorf("%s: %d sightings, want %d", mac, got, want)
		}
	}
	if got := s.Of("m4"); got[0].Text != "2" || got[1].Text != "3" {
		t.Errorf("not the last two in order: %v", got)
	}
	if s.MACAt(addr(1)) != "" || s.MACAt(addr(4)) != "m4" {
		t.Errorf("holders: %q and %q", s.MACAt(addr(1)), s.MACAt(addr(4)))
	}
	s.Add(Event{Text: "nobody's"})
	if len(s.Of("")) != 0 {
		t.Error("a sighting of nobody is kept")
	}
}

func TestWhatIsAskedAgainAtOnceIsSeenOnce(t *testing.T) {
	t.Parallel()
	s := NewLog(10, 10, nil)
	at := time.Unix(1, 0)
	for _, ev := range []Event{
		{Step: StepAsked, Text: "a"}, {Step: StepAsked, Text: "a"}, {Step: StepAsked, Text: "b"}, {Step: StepMissing, Text: "b"}, {Step: StepMissing, Text: "b"},
		{Step: StepOffer, Text: "c"}, {Step: StepOffer, Text: "c"},
	} {
		ev.MAC, ev.At = "m", at
		s.Add(ev)
	}
	s.Add(Event{MAC: "m", At: at, Step: StepAsked, Text: "d"})
	s.Add(Event{MAC: "m", At: at.Add(time.Second), Step: StepAsked, Text: "d"})
	text := ""
	for _, ev := range s.Of("m") {
		text += ev.Text
	}
	if text != "abbccdd" {
		t.Errorf("seen %s, want abbccdd", text)
	}
}

func TestRecentIsNewestFirst(t *testing.T) {
	t.Parallel()
	s := NewLog(10, 10, nil)
	for i, mac := range []string{"m1", "m2", "m1", "m3"} {
		s.Add(Event{MAC: mac, At: time.Unix(int64(i), 0)})
	}
	got := s.Recent(3)
	if len(got) != 3 || got[0].MAC != "m3" || got[1].MAC != "m1" || got[2].MAC != "m2" {
		t.Errorf("%v", got)
	}
	if len(s.Recent(99)) != 4 || len(s.Recent(-1)) != 0 {
		t.Errorf("%d of 99, %d of -1", len(s.Recent(99)), len(s.Recent(-1)))
	}
}

func TestAnAddressThatMovesIsTheNewMachines(t *testing.T) {
	t.Parallel()
	s := NewLog(10, 2, nil)
	a, b := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	s.SetAddr("m1", a)
	s.SetAddr("m2", a)
	if s.MACAt(a) != "m2" {
		t.Errorf("holder %q", s.MACAt(a))
	}
	s.SetAddr("m1", b) // must not take a from m2
	if s.MACAt(a) != "m2" || s.MACAt(b) != "m1" {
		t.Errorf("holders %q and %q", s.MACAt(a), s.MACAt(b))
	}
	if !s.LastNetboot("m1").IsZero() || !s.LastNetboot("m9").IsZero() {
		t.Error("a machine netboots that never did")
	}
	now := time.Unix(1, 0)
	s.SetNetboot("m1", now)
	if !s.LastNetboot("m1").Equal(now) {
		t.Error("netboot not noted")
	}
}

// Total events are bounded. The least recently seen machines lose theirs first, but each keeps a few.
func TestEventsAreBoundedInAll(t *testing.T) {
	t.Parallel()
	s := NewLog(4, 10, nil)
	s.Bound(16) // so that each keeps 4
	count := func(want string) {
		t.Helper()
		got, sum := "", 0
		for i := range 6 {
			n := len(s.Of(fmt.Sprintf("m%d", i)))
			got, sum = got+fmt.Sprintf(" %d", n), sum+n
		}
		if got[1:] != want || s.kept != sum {
			t.Fatalf("kept %s and counted %d, want %s", got[1:], s.kept, want)
		}
	}
	add := func(mac string, n int) {
		for i := range n {
			s.Add(Event{MAC: mac, At: time.Unix(int64(i), 0), Text: fmt.Sprint(i)})
		}
	}
	add("m0", 10)
	add("m1", 6)
	count("10 6 0 0 0 0")
	add("m2", 1)
	count("4 6 1 0 0 0")
	if got := s.Of("m0"); got[0].Text != "6" || got[3].Text != "9" {
		t.Errorf("not the newest are left: %v", got)
	}
	s.SetAddr("m1", netip.MustParseAddr("10.0.0.1")) // as if it were seen
	add("m2", 9)
	count("4 4 5 0 0 0") // m2 itself was the only one left with more
	add("m3", 20)
	count("4 4 4 4 0 0")
	add("m4", 10) // and m0 is gone
	count("0 4 4 4 4 0")
	s.Bound(8)
	count("0 2 2 2 2 0")
	s.Bound(16)
	add("m4", 10)
	count("0 2 2 2 10 0")
}

// A caller that polls recent events every second copies only those it shows:
// DHCP and TFTP wait for the same lock.
func TestRecentTakesNoMoreThanIsShown(t *testing.T) {
	s := NewLog(rememberedMachines, rememberedEvents, nil)
	for i := range 3 * eventsShown {
		s.Add(Event{MAC: stallMAC(i % 500), At: time.Unix(int64(i), 0)})
	}
	all := s.Recent(1000)
	if len(all) != eventsShown {
		t.Errorf("%d, want %d", len(all), eventsShown)
	}
	for i, ev := range all {
		if want := int64(3*eventsShown - 1 - i); ev.At.Unix() != want {
			t.Fatalf("at %d is the sighting of %d, want that of %d", i, ev.At.Unix(), want)
		}
	}
	if n := testing.AllocsPerRun(10, func() { s.Recent(200) }); n > 1 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkRecent is the network page's once-a-second query, on a full store.
func BenchmarkRecent(b *testing.B) {
	s := NewLog(rememberedMachines, rememberedEvents, nil)
	for i := range rememberedMachines * rememberedEvents {
		s.Add(Event{MAC: stallMAC(i % rememberedMachines), At: time.Unix(int64(i), 0), Step: StepOffer, Text: "was offered an address"})
	}
	b.ReportAllocs()
	for b.Loop() {
		s.Recent(200)
		s.SeenClients(200)
	}
}

func TestOnWireIsWhoWasSeenLast(t *testing.T) {
	t.Parallel()
	s := NewLog(10, 10, nil)
	at := func(i int) time.Time { return time.Unix(int64(i), 0) }
	addr := netip.MustParseAddr("10.77.0.7")
	s.Add(Event{At: at(1), MAC: "m1", Step: StepAck, Addr: addr, Text: "lent"})
	s.Add(Event{At: at(2), MAC: "m1", Step: StepServed, Text: "loaded"})
	s.Add(Event{At: at(3), MAC: "m2", Text: "asked"})
	s.Add(Event{At: at(4), MAC: "m1", Kind: KindStall, Text: "stands"})
	s.Add(Event{At: at(5), MAC: "m3", Kind: KindAlarm, Text: "is a server"})
	got := s.SeenClients(10)
	if len(got) != 2 || got[0].MAC != "m1" || got[0].Last.Text != "loaded" || got[0].Addr != addr || got[1].MAC != "m2" {
		t.Errorf("on the wire: %v", got)
	}
	if len(s.SeenClients(1)) != 1 {
		t.Error("more than were asked for")
	}
}

const rememberedMachines, rememberedEvents = 4096, 48

func stallMAC(n int) string { return fmt.Sprintf("52:54:00:57:%02x:%02x", n>>8, n&255) }
