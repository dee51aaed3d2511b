package netboot

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// GRUB cannot exit, so the machine restarts, but never in a loop.
func TestAMachineInGRUBStartsAgainOnce(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.fleet.boots(macA, Decision{Action: pxe.BootLocal, Name: "web1", Reason: "nothing is asked of it"})
	s.fleet.boots(macB, Decision{Action: pxe.BootLocal})
	told := func(mac string) string {
		from := netip.MustParseAddr("10.77.0.120")
		script, _, _ := s.scripts().of(t.Context(), grub{}, scriptRequest{node: netip.MustParseAddrPort("10.77.0.1:80"), from: from, path: s.paths().new(mac, from), mac: mac})
		return script
	}
	const restart = "echo \"LPMOS: rebooting to the local disk. web1: nothing is asked of it\"\nreboot\n"
	if got := told(macA); got != restart {
		t.Fatalf("it is told\n%s", got)
	}
	s.pass(time.Hour) // a large server counts its memory
	for range 2 {
		if got := told(macA); !strings.Contains(got, "chainloader") {
			t.Fatalf("another DHCP server gives it GRUB again, and it is told\n%s", got)
		}
		s.pass(2 * restartAgain)
	}
	told(macB)
	s.pass(restartAgain)
	if got := told(macB); !strings.Contains(got, "rebooting to the local disk") {
		t.Errorf("on another day it is told\n%s", got)
	}
}

// told reports whether a machine's timeline has a sentence with these words.
func (s *setup) told(mac, words string) bool {
	for _, ev := range s.Events().Of(mac) {
		if strings.Contains(ev.Text, words) {
			return true
		}
	}
	return false
}

// A node that has run for years still restarts machines that it has not seen before.
func TestRestartsOfLongAgoMakeRoom(t *testing.T) {
	t.Parallel()
	var r restarts
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for i := range bootloader.MaxLoaders {
		if !r.may(fmt.Sprint(i), now) {
			t.Fatalf("machine %d is not restarted", i)
		}
	}
	if r.may("one more", now) {
		t.Error("there is no bound")
	}
	if !r.may("one more", now.Add(restartAgain)) || len(r.told) != 1 {
		t.Errorf("a day later there is no room, and %d are kept", len(r.told))
	}
}
