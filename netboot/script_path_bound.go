package netboot

import (
	"net/netip"
	"sync"
	"time"
)

// A proxy broadcasts the boot path in its OFFER, before the machine has an address. The path is bound
// to the address that the machine then requests from the other server, or else to the first that uses
// it.

const (
	// mostBound limits the machines and paths. The oldest is evicted, so a flood blocks nobody.
	mostBound = 4096
	// boundOfOne limits the paths per address, so that one host cannot evict those of others.
	boundOfOne = 8
)

// pathBindings remembers from which address each path is valid. The zero value is ready.
type pathBindings struct {
	mu    sync.Mutex
	asked map[string]pathBinding // by MAC: the address that it asked the other server for
	used  map[string]pathBinding // by path
}

type pathBinding struct {
	addr netip.Addr
	end  time.Time
}

// asks notes which address a machine asks another server for.
func (b *pathBindings) asks(mac string, addr netip.Addr, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.asked == nil {
		b.asked = map[string]pathBinding{}
	}
	if _, known := b.asked[mac]; !known {
		makeRoom(b.asked, addr, mostBound, now)
	}
	b.asked[mac] = pathBinding{addr, now.Add(pathLife)}
}

// bind reports whether a path without an address may be used from this one, and binds it.
func (b *pathBindings) bind(path, mac string, from netip.Addr, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if a, ok := b.asked[mac]; ok && now.Before(a.end) {
		return a.addr == from
	}
	if u, ok := b.used[path]; ok {
		return u.addr == from // it expires with the path
	}
	if b.used == nil {
		b.used = map[string]pathBinding{}
	}
	makeRoom(b.used, from, boundOfOne, now)
	b.used[path] = pathBinding{from, now.Add(pathLife + time.Second)}
	return true
}

// makeRoom drops expired entries, then the oldest of an address at its limit, or the oldest of a full
// map. The scan is cheap next to serving a script.
func makeRoom(m map[string]pathBinding, of netip.Addr, most int, now time.Time) {
	n, own, oldest := 0, "", ""
	for k, v := range m {
		if !now.Before(v.end) {
			delete(m, k)
			continue
		}
		if o, ok := m[oldest]; !ok || v.end.Before(o.end) {
			oldest = k
		}
		if v.addr == of {
			if o, ok := m[own]; n == 0 || ok && v.end.Before(o.end) {
				own = k
			}
			n++
		}
	}
	switch {
	case n >= most:
		delete(m, own)
	case len(m) >= mostBound:
		delete(m, oldest)
	}
}
