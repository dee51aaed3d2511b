package netboot

import (
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// UEFILoader is which loader UEFI firmware is given.
type UEFILoader string

// The choices. iPXE is quicker and says more, and Secure Boot does not let it start.
const (
	UEFILoaderAuto UEFILoader = "auto" // iPXE, and shim for who did not start it
	UEFILoaderIPXE UEFILoader = "ipxe"
	// iPXE with drivers of its own, where it cannot use the firmware's.
	UEFILoaderDrivers UEFILoader = "ipxe-drivers"
	UEFILoaderShim    UEFILoader = "shim" // Debian's signed shim and GRUB
)

// loaderStarts is how long after a loader was fetched it is known by its silence that
// the firmware has not started it. Later it may be another boot.
const loaderStarts = 15 * time.Minute

// maxLoaders bounds what made-up machines can make a node remember.
const maxLoaders = 4096

// loaders knows which machines do not start iPXE. Firmware does not say that Secure
// Boot is on, nor that it refused a loader: the machine fetches it and is heard next
// as firmware again.
type loaders struct {
	mu    sync.Mutex
	byMAC map[string]loading
}

// loading is what is known of one machine.
type loading struct {
	gets UEFILoader // what it is given because it did not start the other; empty: nothing yet
	took string     // the loader it fetched and has not been heard of from; empty: none
	at   time.Time  // when
}

// asks is called when a machine's firmware asks for a loader; secure is whether the
// machine is known to have Secure Boot on. It reports whether the machine gets shim,
// and which loader it has fetched by PXE in vain since it asked last.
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
	// GRUB is for arm64 what iPXE is for others. Where shim has fetched it, it says that
	// shim has started. ipxe.efi is given only where nothing else is.
	if mac == "" || file != pxe.LoaderUEFI && file != pxe.LoaderGRUBARM64 && !pxe.IsShim(file) && !strings.HasPrefix(file, pxe.OwnLoaderDir) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.byMAC[mac]
	m.took, m.at = file, now
	putBounded(&l.byMAC, maxLoaders, mac, m)
}

// signed reports whether a machine is known to start signed loaders alone.
func (l *loaders) signed(mac string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMAC[mac].gets == UEFILoaderShim
}

// tookLast is the loader that a machine has fetched and not been heard of from since.
func (l *loaders) tookLast(mac string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMAC[mac].took
}

// runs is called when a machine is heard of from its loader.
func (l *loaders) runs(mac string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, known := l.byMAC[mac]
	switch {
	case !known:
	case m.gets == "":
		delete(l.byMAC, mac) // as any other machine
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
