package netboot

import (
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// UEFILoader is which loader UEFI firmware is given.
type UEFILoader string

// The choices. iPXE is faster and more informative, but Secure Boot refuses it.
const (
	UEFILoaderAuto UEFILoader = "auto" // iPXE, then shim if that does not start
	UEFILoaderIPXE UEFILoader = "ipxe"
	// iPXE with drivers of its own, where it cannot use the firmware's.
	UEFILoaderDrivers UEFILoader = "ipxe-drivers"
	UEFILoaderShim    UEFILoader = "shim" // Debian's signed shim and GRUB
)

// loaderStarts is the time within which firmware that asks again is assumed to have refused its
// loader.
const loaderStarts = 15 * time.Minute

// maxLoaders bounds what made-up machines can make a node remember.
const maxLoaders = 4096

// loaders tracks the machines that do not start iPXE. Firmware reports neither Secure Boot nor a
// refusal: it fetches the loader and then shows up as firmware again.
type loaders struct {
	mu    sync.Mutex
	byMAC map[string]loading
}

// loading is what is known of one machine.
type loading struct {
	gets UEFILoader // set once it has refused the other loader
	took string     // the loader it fetched that has not shown up yet, if any
	at   time.Time  // when

	misses   int       // how often in a row it fetched iPXE without starting it
	reported time.Time // Decision.ReportedAt at the last of them
}

// asks is called when firmware wants a loader. It reports whether the machine gets shim, and the loader
// that it last fetched but did not start. shimBoots says whether shim could do what d says.
func (l *loaders) asks(mac string, d Decision, shimBoots bool, now time.Time) (shim bool, notStarted string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, known := l.byMAC[mac]
	if known && m.took != "" {
		if now.Sub(m.at) < loaderStarts {
			notStarted = m.took
			if m.gets = UEFILoaderShim; pxe.IsShim(notStarted) || strings.HasPrefix(notStarted, pxe.OwnLoaderDir) {
				m.gets = UEFILoaderIPXE
			}
			if notStarted == pxe.LoaderUEFI {
				m.misses++
				m.reported = d.ReportedAt
			}
		}
		m.took = ""
		l.byMAC[mac] = m
	}
	switch m.gets {
	case "":
		return d.SecureBoot, notStarted
	case UEFILoaderShim:
		return !m.triesIPXEAgain(d, shimBoots), notStarted
	}
	return false, notStarted
}

// triesIPXEAgain reports whether a single miss is better explained by a reset than by Secure Boot,
// which the agent has reported to be off. It may have been switched on since, so shim comes first
// where it can start the agent, whose next report decides.
func (m loading) triesIPXEAgain(d Decision, shimBoots bool) bool {
	reportedOff := !d.ReportedAt.IsZero() && !d.SecureBoot
	if m.misses != 1 || !reportedOff {
		return false
	}
	return !shimBoots || d.ReportedAt.After(m.reported)
}

// fetched is called when a machine has a whole file.
func (l *loaders) fetched(mac, file string, now time.Time) {
	// On arm64, GRUB has iPXE's role; if shim fetched it, shim has started. ipxe.efi has no fallback.
	if mac == "" || file != pxe.LoaderUEFI && file != pxe.LoaderGRUBARM64 && !pxe.IsShim(file) && !strings.HasPrefix(file, pxe.OwnLoaderDir) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.byMAC[mac]
	m.took, m.at = file, now
	putBounded(&l.byMAC, maxLoaders, mac, m)
}

// signed reports whether a machine is known to start only signed loaders.
func (l *loaders) signed(mac string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMAC[mac].gets == UEFILoaderShim
}

// tookLast is the loader that a machine fetched and that has not shown up yet.
func (l *loaders) tookLast(mac string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMAC[mac].took
}

// runs is called when a machine's loader shows up.
func (l *loaders) runs(mac string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, known := l.byMAC[mac]
	switch {
	case !known:
	case m.gets == "", m.gets == UEFILoaderShim && m.took == pxe.LoaderUEFI:
		delete(l.byMAC, mac) // nothing special to remember
	default:
		m.took = ""
		l.byMAC[mac] = m
	}
}

// saw notes that iPXE runs, even if another node answers it.
func (l *loaders) saw(m Machine) {
	if m.Firmware.Stage == pxe.StageIPXE {
		l.runs(m.MAC)
	}
}

// refused describes a loader that was fetched but not started, and what comes next.
func refused(file string) string {
	text, shim := "downloaded "+file+" but did not run it", pxe.LoaderShim
	switch {
	case file == pxe.LoaderShim || strings.HasPrefix(file, pxe.OwnLoaderDir):
		return text + "; falling back to iPXE"
	case file == pxe.LoaderShimARM64:
		return text + "; falling back to " + pxe.LoaderGRUBARM64
	case file == pxe.LoaderGRUBARM64:
		shim = pxe.LoaderShimARM64
	}
	return text + ", possibly because of Secure Boot; switching to the signed " + shim + " over PXE"
}
