package bmc

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// wakeDriver sends Wake-on-LAN packets. No answer comes: the only proof is that the machine boots.
type wakeDriver struct {
	unable
	target Target
}

func openWake(_ context.Context, t Target, _ patience) (*wakeDriver, error) {
	if len(t.MACs) == 0 {
		return nil, &Error{Kind: fleet.ProblemSetup, Text: "Wake-on-LAN requires the machine's MAC address", Hint: "Add a MAC address to the machine, then power it on."}
	}
	return &wakeDriver{target: t}, nil
}

// Power wakes each of the machine's cards, since any may be the one that listens.
func (d *wakeDriver) Power(ctx context.Context, action Action) error {
	if action != On {
		return errUnable(action.phrase())
	}
	sent := false
	for _, broadcast := range d.target.Broadcasts {
		for _, mac := range d.target.MACs {
			if d.wake(ctx, netip.AddrPortFrom(broadcast, d.target.port(WakeOnLAN)), mac) == nil {
				sent = true
			}
		}
	}
	if !sent {
		return &Error{Kind: KindUnreachable, Text: "no IPv4 boot network is available for sending the Wake-on-LAN packet", Hint: "Press the machine's power button."}
	}
	return nil
}

func (d *wakeDriver) wake(ctx context.Context, to netip.AddrPort, card string) error {
	mac, err := net.ParseMAC(card)
	if err != nil || len(mac) != 6 {
		return errors.New("invalid MAC address")
	}
	conn, err := d.target.Dial.dial(ctx, "udp", to)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	packet := append(bytes.Repeat([]byte{0xff}, 6), bytes.Repeat(mac, 16)...)
	for range 3 { // a lost packet would go unnoticed
		if _, err := conn.Write(packet); err != nil {
			return err
		}
	}
	return nil
}
