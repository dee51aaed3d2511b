package netboot

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// A machine that keeps requesting missing files, the same or different ones, is logged only a few
// times. Other machines' events are kept.
func TestAMachineThatAsksAThousandTimesIsToldOfAFewTimes(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	at := netip.MustParseAddr("10.77.0.120")
	for name, c := range map[string]struct {
		file func(int) string
		most int // events in 10 s
	}{
		"the same file":      {func(int) string { return "pxelinux.0" }, event.MaxMissing},
		"two in turn":        {func(i int) string { return "pxelinux." + fmt.Sprint(i%2) }, 2 * event.MaxMissing},
		"ever another file":  {func(i int) string { return fmt.Sprintf("pxelinux.cfg/%d", i) }, 10 * event.MaxPerSecond},
		"a file that's here": {func(int) string { return pxe.LoaderUEFIAll }, 10 * event.MaxPerSecond},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSetup(t, ModeDHCP)
			told := 0
			s.events = event.NewLog(rememberedMachines, rememberedEvents, func(event.Event) { told++ })
			s.events.SetAddr(macB, at)
			tf := s.tftp(s.link)
			for i := range 1000 {
				s.get("GET", "/boot/"+c.file(i))
				_, _, _ = tf.open(c.file(i), at)
				s.pass(10 * time.Millisecond)
			}
			if told == 0 || told > 2*c.most {
				t.Errorf("%d are told of 2000 requests, want at most %d", told, 2*c.most)
			}
			if dropped := s.Stats()["sightings.too many"]; (dropped > 0) != (c.most > 100) {
				t.Errorf("counted are %d that are not kept", dropped)
			}
		})
	}
}

// Rate-limited events still reveal the stall, which is reported whatever the machine does.
func TestAFileThatIsAskedForAllTheTimeIsAStall(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	at := netip.MustParseAddr("10.77.0.120")
	s.events.SetAddr(macB, at)
	tf := s.tftp(s.link)
	for range 12 {
		_, _, _ = tf.open("pxelinux.0", at)
		s.pass(500 * time.Millisecond)
	}
	for range 2 * event.MaxPerSecond {
		s.Events().Add(event.Event{At: s.clock(), MAC: macB, Kind: event.KindRouter, Text: "and a word that is no step"})
	}
	s.lookForStalls()
	if found, ok := s.Events().Stall(macB); !ok || found.ID != "file-missing" {
		t.Errorf("named %q", found.ID)
	}
	if seen := s.Events().Of(macB); seen[len(seen)-1].Kind != event.KindStall {
		t.Errorf("the stall is not told: %v", seen[len(seen)-1])
	}
}
