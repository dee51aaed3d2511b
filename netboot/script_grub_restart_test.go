package netboot

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// GRUB cannot leave, so the machine starts anew, and never round and round.
func TestAMachineInGRUBStartsAnewOnce(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.fleet.boots(macA, Decision{Action: pxe.BootLocal, Name: "web1", Reason: "nothing is asked of it"})
	s.fleet.boots(macB, Decision{Action: pxe.BootLocal})
	told := func(mac string) string {
		from := netip.MustParseAddr("10.77.0.120")
		script, _, _ := s.scripts().of(t.Context(), grub{}, scriptAsk{node: netip.MustParseAddrPort("10.77.0.1:80"), from: from, path: s.paths().new(mac, from), mac: mac})
		return script
	}
	const restart = "echo \"LPMOS: restarting, for the firmware to boot the disk. web1: nothing is asked of it\"\nreboot\n"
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
	if got := told(macB); !strings.Contains(got, "restarting") {
		t.Errorf("on another day it is told\n%s", got)
	}
}

// Real firmware that is in GRUB when nothing is asked of it any more goes by its own order.
func TestRealFirmwareLeavesGRUBForItsBootOrder(t *testing.T) {
	if os.Getenv(qemuEnv) == "" {
		t.Skip("slow; set " + qemuEnv + "=1")
	}
	w := newWire(t)
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = realFiles(t)
	s.cfg.Now = time.Now
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent, SecureBoot: true})
	w.start(s)
	machine := qemu{uefi: true, secure: true, again: true, mac: macA}
	machine.disk = uefiDisk(t, machine)
	console, _ := w.power(machine)
	// OVMF boots twice, and looks for a minute for HTTP boot over IPv6 before its disk.
	ctx, cancel := context.WithTimeout(t.Context(), 240*time.Second)
	defer cancel()
	if err := eventually(ctx, func() error {
		if !s.told(macA, "asks for grubx64.efi over TFTP") {
			return fmt.Errorf("GRUB is not asked for")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	s.fleet.boots(macA, Decision{Action: pxe.BootLocal, SecureBoot: true}) // its task was cancelled
	err := eventually(ctx, func() error { return consoleSays(console, "(?s)LPMOS: restarting.*"+diskStarts) })
	for _, ev := range s.Events().Of(macA) {
		t.Logf("%s  %s", ev.At.Format("05.000"), ev.Text)
	}
	if err != nil {
		t.Error(err)
	}
}

// told says whether a machine's timeline has a sentence with these words.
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
	for i := range maxLoaders {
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
