package stall

import (
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// entries are the kinds of network entries in a boot order, by the stage that asks first: the iPXE in a
// card's ROM, and the firmware's PXE and HTTP boot. One healthy boot may try them all before the disk.
var entries = []pxe.Stage{pxe.StageIPXE, pxe.StagePXE, pxe.StageHTTP}

// round counts how often one entry was sent to the disk.
type round struct {
	n           int
	first, last time.Time
}

func (r round) with(at time.Time) round {
	if r.n == 0 {
		r.first = at
	}
	r.n++
	r.last = at
	return r
}

// rounds counts for each entry how often a script, and how often DHCP, sent it to the disk. Offers do
// not count, nor do replies repeated a moment later, which were retransmissions. Each IP version has its own entries.
func (l evidence) rounds(ipv6 bool) (byScript, byDHCP map[pxe.Stage]round) {
	byScript, byDHCP = map[pxe.Stage]round{}, map[pxe.Stage]round{}
	var entry pxe.Stage // that leads to the next script; empty if its DHCP was not seen
	for _, s := range l.seen {
		switch {
		case !l.recent(s):
		case s.Step == event.StepScript && s.Action != pxe.BootLocal:
			clear(byScript)
			clear(byDHCP)
			entry = ""
		case s.Addr.Is6() != ipv6:
		case s.Step == event.StepScript:
			for _, e := range entries {
				if entry == e || entry == "" {
					byScript[e] = byScript[e].with(s.At)
				}
			}
			entry = ""
		case leavesToDisk(s):
			r := byDHCP[s.Stage]
			answered := s.Step == event.StepAck || s.Step == event.StepProxyAck
			repeated := r.n > 0 && s.At.Sub(r.last) < againTime
			if answered && !repeated {
				byDHCP[s.Stage] = r.with(s.At)
			}
		case s.Stage == pxe.StagePXE, s.Stage == pxe.StageHTTP:
			entry = s.Stage
		case s.Stage == pxe.StageIPXE && entry == "": // no firmware has loaded it
			entry = s.Stage
		}
	}
	return byScript, byDHCP
}

// diskLoop finds a machine that keeps coming back from its disk.
func (l evidence) diskLoop() (event.Stall, bool) {
	// Its system may have started after all. U-Boot also asks like a system, but moves on at once.
	if s, ok := l.dhcp(); ok && s.Stage == pxe.StageSystem && l.since(s) >= againTime {
		return event.Stall{}, false
	}
	byScript, byDHCP := l.rounds(false)
	byScript6, byDHCP6 := l.rounds(true)
	var most round
	for _, entry := range entries {
		for _, r := range []round{byScript[entry], byDHCP[entry], byScript6[entry], byDHCP6[entry]} {
			if r.n > most.n {
				most = r
			}
		}
	}
	if most.n < loopTimes {
		return event.Stall{}, false
	}
	return event.Stall{ID: "disk-loop", Since: most.first, Text: fmt.Sprintf("boot loop: the local disk failed to boot %d times in %s", most.n, event.Duration(most.last.Sub(most.first))),
		Hint: "put the local disk after the network in the boot order, select the boot mode (UEFI or BIOS) that the OS was installed in, or reinstall the machine"}, true
}

// neverCameUp finds an installed machine whose new system does not report.
func (l evidence) neverCameUp() (event.Stall, bool) {
	if l.state.Silent {
		return event.Stall{}, false
	}
	if l.state.Installed.IsZero() || !l.state.CameUp.IsZero() && !l.state.CameUp.Before(l.state.Installed) {
		return event.Stall{}, false
	}
	told, toDisk, ok := l.told()
	limit, before := diskUnknown, "no previous boot time is recorded"
	if took := l.state.UpTook; took > 0 {
		limit, before = min(max(diskTime, took+took/2), diskMost), "booting took "+event.Duration(took)+" last time"
	}
	if l.state.HasStorage {
		limit = max(limit, diskUnknown)
	}
	switch {
	case ok && toDisk && told.At.After(l.state.Installed) && l.since(told) >= limit:
		return event.Stall{ID: "never-came-up", Since: told.At, Text: fmt.Sprintf("was installed and started booting from the local disk, but the new OS has not reported its first boot after %s; %s", event.Duration(l.since(told)), before),
			Hint: "use the console to check that the firmware finds the disk (boot order, RAID or NVMe driver, UEFI or BIOS) and that the OS boots and gets an IP address"}, true
	case !ok && l.now.Sub(l.state.Installed) >= rebootTime && slices.ContainsFunc(l.all, netboots):
		return event.Stall{ID: "never-came-up", Since: l.state.Installed, Text: fmt.Sprintf("was installed %s ago, with no network activity from the firmware or the new OS since", event.Duration(l.now.Sub(l.state.Installed))),
			Hint: "check the console: the machine may be powered off, waiting for a keypress, or running without a network connection"}, true
	}
	return event.Stall{}, false
}
