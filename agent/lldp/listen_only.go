package lldp

import (
	"errors"
	"syscall"
)

// ListenOnly is Listen for a machine that is in use. Its listener cannot change a card's firmware, and tells the
// members of a bond apart.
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

// untouched are cards that are left as they are.
type untouched struct{ cards }

func (untouched) setFlag(string, string, bool) error { return errors.ErrUnsupported }
