package main

import (
	"cmp"
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
)

// An agent that was not netbooted may be far from any person, and no node decides its machine's next boot. So it
// gives the machine back to its old system when it reaches no node.

const (
	// usualPatience outlasts a switch port that is slow to forward, and the restart of a node.
	usualPatience = 5 * time.Minute
	// readingTime is how long such an agent's last words stay on the console.
	readingTime = 10 * time.Second
	// stayFile tells an agent that is restarted after a crash that there is no way back.
	stayFile = "/run/lpmos-stays"
)

// retreat is a timer that leaves the agent if no node responds within a timeout. It can be cancelled with callOff.
type retreat struct {
	patience time.Duration
	marker   string
	timer    *time.Timer
	mu       sync.Mutex // held while leaving, so that no write begins then
}

func newRetreat(patience time.Duration, marker string, leave func()) *retreat {
	r := &retreat{patience: patience, marker: marker}
	r.timer = time.AfterFunc(patience, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if _, err := os.Stat(marker); err != nil {
			leave()
		}
	})
	return r
}

func (r *retreat) postpone() { r.timer.Reset(r.patience) }

func (r *retreat) callOff() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return os.WriteFile(r.marker, nil, 0o600)
}

// stayingInstaller calls the retreat off before the first write.
type stayingInstaller struct {
	agent.Installer
	retreat *retreat
}

func (i stayingInstaller) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	beforeWriting := func() error {
		if err := allowed(); err != nil {
			return err
		}
		return i.retreat.callOff()
	}
	return i.Installer.Install(ctx, grant, beforeWriting, src, report)
}

// door holds the extra state of an agent that was started from a boot ISO or over SSH instead of by netboot.
type door struct {
	cmd     boot.Cmdline
	con     *agent.Console
	retreat *retreat
	written func() time.Time // by the command line, which may be hours old
	age     atomic.Int64
	relay   *tunnel.Listener // nil if the agent dials its nodes
}

func openDoor(cmd boot.Cmdline, con *agent.Console) *door {
	patience := cmp.Or(cmd.Patience, usualPatience)
	d := &door{cmd: cmd, con: con, written: boot.Clock(cmd.Time), retreat: newRetreat(patience, stayFile, func() {
		con.Printf("no response from any node for %s; rebooting into the existing OS with all disks unchanged", patience)
		os.Exit(0)
	})}
	if cmd.RelayKey != "" {
		d.relay = listenForRelay(cmd, con)
	}
	return d
}

// listenForRelay runs before the network is up, so that the relay's first packet is answered. It retries in this
// process, since a new one would start the retreat's timer again.
func listenForRelay(cmd boot.Cmdline, con *agent.Console) *tunnel.Listener {
	for {
		port, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: cmd.RelayPort})
		if err == nil {
			con.Printf("waiting for lpmos install to connect to port %d", cmd.RelayPort)
			return tunnel.Listen(port, cmd.RelayKey)
		}
		con.Printf("cannot listen for the relay: %v; retrying", err)
		time.Sleep(readingTime)
	}
}

// keepRelayAddress lets the relay find an agent that got another lease than the old OS. That happens on a DHCP pool if
// the old OS identified itself by a DUID.
func (d *door) keepRelayAddress(lease *boot.Lease) {
	old := d.cmd.RelayAddress
	if d.relay == nil || !old.Is4() || old == lease.Address.Addr() {
		return
	}
	d.relay.AnnounceLease(lease.Address.Addr())
	d.con.Printf("network: also using %s, the address of the old OS", old)
	if err := boot.AddAddress(lease.Interface, old); err != nil {
		d.con.Printf("network: cannot add %s to %s: %v", old, lease.Interface, err)
	}
}

func (d *door) now() time.Time { return d.written().Add(time.Duration(d.age.Load())) }

func (d *door) adapt(cfg *agent.Config) {
	uplink, collect := d.cmd.Uplink, cfg.Collect
	if len(uplink.Cards) == 0 {
		uplink.Cards = []string{cfg.MAC}
	}
	cfg.Collect = func() wire.Inventory {
		inv := collect()
		inv.Uplink = &uplink
		return inv
	}
	cfg.ClockOff, cfg.Heard = 0, d.retreat.postpone
	cfg.SetTime = func(node time.Time) {
		d.age.Store(int64(node.Sub(d.written())))
		boot.SetClock(node, d.con.Printf)
	}
	cfg.Installer = stayingInstaller{cfg.Installer, d.retreat}
	if d.relay != nil {
		cfg.Dial, cfg.Silence = d.relay.Dial, tunnel.Silence
		cfg.Listen = nil // peers would get chunks without TLS, and this machine may be on the internet
	}
	if d.cmd.Door == wire.DoorMedium { // the ISO's code is used up, so a user would have to bring a new ISO
		cfg.Reported = func(string) { _ = d.retreat.callOff() }
	}
}

// uplinkDrivers are those that no device asks for.
func uplinkDrivers(u wire.Uplink) (names []string) {
	if u.Bond != "" {
		names = append(names, "bonding")
	}
	if u.VLAN != 0 {
		names = append(names, "8021q")
	}
	return names
}

// restart never returns.
func restart(con *agent.Console) {
	if commandLine().Door.IsMedium() {
		if err := install.SkipMediumOnce(efiVars); err != nil {
			con.Printf("eject the boot ISO, or the machine may boot from it again: %v", err)
		}
	}
	boot.RebootForever(con.Printf)
}
