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
}

// asks is called when firmware wants a loader; secure means Secure Boot is known to be on. It reports
// whether the machine gets shim, and the loader that it last fetched but did not start.
func (l *loaders) asks(mac string, secure bool, now time.Time) (shim bool, notStarted string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, known := l.byMAC[mac]
	if known && m.took != "" {
		if now.Sub(m.at) < loaderStarts {
			notStarted = m.took
			if m.gets = UEFILoaderShim; pxe.IsShim(notStarted) || strings.HasPrefix(notStarted, pxe.OwnLoaderDir) {
				m.gets = UEFILoaderIPXE
			}
		}
		m.took = ""
		l.byMAC[mac] = m
	}
	return m.gets == UEFILoaderShim || m.gets == "" && secure, notStarted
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
	case m.gets == "":
		delete(l.byMAC, mac) // nothing special to remember
	default:
		m.took = ""
		l.byMAC[mac] = m
	}
}

// refused describes a loader that was fetched but not started, and what comes next.
func refused(file string) string {
	text, shim := "fetched "+file+" but did not start it", pxe.LoaderShim
	switch {
	case file == pxe.LoaderShim || strings.HasPrefix(file, pxe.OwnLoaderDir):
		return text + "; going back to iPXE"
	case file == pxe.LoaderShimARM64:
		return text + "; going back to " + pxe.LoaderGRUBARM64
	case file == pxe.LoaderGRUBARM64:
		shim = pxe.LoaderShimARM64
	}
	return text + ": did Secure Boot refuse it? From now on it gets the signed " + shim + " over PXE"
}
