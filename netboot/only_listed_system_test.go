//go:build system

package netboot

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
)

// timeToDisk starts an unknown machine that tries the network first.
func (w *ethernet) timeToDisk(uefi bool) time.Duration {
	machine, started := qemu{rom: true, mac: macA, disk: biosDisk(w.t)}, "OWN DISK BOOTED"
	if uefi {
		machine, started = qemu{uefi: true, mac: macB, disk: uefiDisk(w.t, qemu{uefi: true})}, diskStarts
	}
	began := time.Now()
	console, off := w.power(machine)
	defer off()
	awaitConsole(w.t, console, started)
	return time.Since(began)
}

func (w *ethernet) startOnlyListed(mode Mode) (s *setup, stop func()) {
	s = onlyListed(w.t, mode)
	s.cfg.Files, s.cfg.Now = realFiles(w.t), time.Now
	return s, w.start(s)
}

func TestRealFirmwareThatIsNotListedBootsItsDisk(t *testing.T) {
	if ranWithAGuest(t) {
		return
	}
	w := newEthernet(t)
	s, _ := w.startOnlyListed(ModeDHCP)
	for mac, uefi := range map[string]bool{macA: false, macB: true} {
		w.timeToDisk(uefi)
		gotScript := slices.ContainsFunc(s.Events().Of(mac), func(ev event.Event) bool { return ev.Step == event.StepScript })
		if !s.told(mac, notListed) || gotScript {
			t.Errorf("the node has seen %+v", s.Events().Of(mac))
		}
	}
}

// From power-on to the disk, for a machine that is not listed, beside a network that has only dnsmasq.
func BenchmarkUnlistedMachine(b *testing.B) {
	w := newEthernet(b)
	measure := func(network string) {
		b.ReportMetric(w.timeToDisk(false).Seconds(), "s/bios-"+network)
		b.ReportMetric(w.timeToDisk(true).Seconds(), "s/uefi-"+network)
	}
	_, stop := w.startOnlyListed(ModeDHCP)
	measure("mode-dhcp")
	stop()
	startDnsmasq(b, w, "dnsmasq")
	measure("without-lpmos")
	w.startOnlyListed(ModeProxy)
	measure("mode-proxy")
}
