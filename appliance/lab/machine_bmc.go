package lab

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// startBMCs gives every QEMU machine of a site a BMC. They share one cable.
func (r *rack) startBMCs(ctx context.Context, site Site) (bmcs *BMCs, err error) {
	cable, err := site.plug(site.device("bmc"), bmcUplink)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = cable.ns.Close() })
	err = cable.inside(func() (err error) {
		if bmcs, err = OpenBMCs(r.Dir, site); err != nil {
			return err
		}
		bmcs.inside = cable.inside
		for i, m := range r.Machines {
			if m.Site != site {
				continue
			}
			config := bmcsim.Config{Host: r.guests[i], UUID: m.UUID, Serial: m.Serial, UEFI: m.Firmware == "uefi"}
			if err := bmcs.Add(ctx, i, m.Name, m.MAC, config); err != nil {
				return errors.Join(err, bmcs.Close())
			}
		}
		return nil
	})
	return bmcs, err
}

// toBMCs adds a route to the site's BMCs, through the card with this prefix.
func (c *cable) toBMCs(site Site, uplink string) error {
	card, _, _ := strings.Cut(uplink, "/")
	return c.inside(func() error { return ip([]string{site.renumber("route add " + BMCNetwork + " via " + card)}) })
}

// IsOn implements bmcsim.Host.
func (g *guest) IsOn() bool {
	_, run, _ := g.state()
	return run != nil
}

// PowerOff implements bmcsim.Host.
func (g *guest) PowerOff() error {
	g.off()
	return nil
}

// PressButton implements bmcsim.Host.
func (g *guest) PressButton() error {
	g.say("power button pressed")
	_, err := g.command("system_powerdown", nil)
	return err
}

// Serial implements bmcsim.Host. The line stays open while the machine is switched off and on.
func (g *guest) Serial() (io.ReadWriteCloser, error) {
	ours, theirs := net.Pipe()
	output := g.taps.open()
	go func() {
		for chunk := range output {
			_, _ = ours.Write(chunk) // fails once the line is closed, which ends output too
		}
	}()
	go func() {
		defer g.taps.close(output)
		for keys := make([]byte, 256); ; {
			n, err := ours.Read(keys)
			if err != nil {
				return
			}
			_ = g.typeText(bytes.NewReader(keys[:n])) // a machine that is off loses the keys
		}
	}()
	return theirs, nil
}

// tapBacklog is how many writes a tap may lag behind. QEMU often writes single bytes.
const tapBacklog = 1 << 14

// taps copies a serial port's output to listeners. A slow one loses output and never stalls the machine.
type taps struct {
	mu  sync.Mutex
	all map[chan []byte]bool
}

func (t *taps) open() chan []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = map[chan []byte]bool{}
	}
	tap := make(chan []byte, tapBacklog)
	t.all[tap] = true
	return tap
}

func (t *taps) close(tap chan []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.all, tap)
	close(tap)
}

func (t *taps) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for tap := range t.all {
		select {
		case tap <- bytes.Clone(p):
		default:
		}
	}
	return len(p), nil
}
