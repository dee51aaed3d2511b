package lldp

import (
	"errors"
	"syscall"
)

// ListenOnly is like Listen, but for a machine that is in use. The listener cannot change NIC firmware settings, and it
// distinguishes between the members of a bond.
func ListenOnly() *Listener {
	const originalDevice = 9 // PACKET_ORIGDEV; without it, frames arrive on the bond
	l := Listen()
	s := l.cards.(*socket)
	if s.err == nil {
		_ = s.conn.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_PACKET, originalDevice, 1) })
	}
	l.cards = untouched{s}
	return l
}

// untouched wraps access to the NICs so that their firmware settings cannot be changed.
type untouched struct{ cards }

func (untouched) setFlag(string, string, bool) error { return errors.ErrUnsupported }
