package lab

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"strings"
)

// serveAt has the BMC answer at an address of the calling thread's network namespace.
func (c *controller) serveAt(addr netip.Addr) error {
	unplug, err := c.bmc.Plug(c.life, addr, 443, 623)
	if err != nil {
		return err
	}
	c.addr, c.unplug = addr, unplug
	c.mu.Lock()
	defer c.mu.Unlock()
	scheme, _, _ := strings.Cut(c.state.Address, "://")
	c.state.Address = scheme + "://" + addr.String()
	return nil
}

// serveSwap gives two BMCs each other's address, as a DHCP server may.
func (b *BMCs) serveSwap(w http.ResponseWriter, req *http.Request) {
	one, errOne := b.find(req.PathValue("machine"))
	other, errOther := b.find(req.PathValue("other"))
	if err := cmp.Or(errOne, errOther); err != nil || one == other {
		reply(w, nil, err)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	first, second := one.addr, other.addr
	one.unplug()
	other.unplug()
	reply(w, nil, b.inside(func() error { return errors.Join(one.serveAt(second), other.serveAt(first)) }))
}
