package netboot

import (
	"maps"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
)

// GRUB cannot return to the firmware's boot order: its exit always signals success, after which EDK2
// shows its menu (UEFI 2.10 section 3.1.1). So a machine that is in GRUB with nothing to do restarts,
// and DHCP then sends its firmware on to the disk.

// restartAgain is the minimum time between two such restarts.
const restartAgain = 24 * time.Hour

// restarts prevents a restart loop, as when another DHCP server always offers GRUB. A machine that
// comes back stays in GRUB from then on and searches for a disk.
type restarts struct {
	mu   sync.Mutex
	told map[string]time.Time // when, by MAC; zero: it came back
}

// may reports whether the machine should restart, and assumes that it does.
func (r *restarts) may(mac string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, known := r.told[mac]
	if !known && len(r.told) >= bootloader.MaxLoaders {
		maps.DeleteFunc(r.told, func(_ string, at time.Time) bool { return !at.IsZero() && now.Sub(at) >= restartAgain })
	}
	switch {
	case known && (last.IsZero() || now.Sub(last) < restartAgain):
		r.told[mac] = time.Time{}
		return false
	case !known && len(r.told) >= bootloader.MaxLoaders:
		return false
	case r.told == nil:
		r.told = map[string]time.Time{}
	}
	r.told[mac] = now
	return true
}
