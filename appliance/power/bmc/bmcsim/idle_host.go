package bmcsim

import (
	"errors"
	"io"
	"sync/atomic"
)

// IdleHost is a Host that boots nothing. The zero value is off.
type IdleHost struct{ on atomic.Bool }

// IsOn reports whether it has power.
func (h *IdleHost) IsOn() bool { return h.on.Load() }

// PowerOn switches it on.
func (h *IdleHost) PowerOn(bool) error { h.on.Store(true); return nil }

// PowerOff switches it off.
func (h *IdleHost) PowerOff() error { h.on.Store(false); return nil }

// PressButton shuts it down at once.
func (h *IdleHost) PressButton() error { return h.PowerOff() }

// Serial always fails.
func (h *IdleHost) Serial() (io.ReadWriteCloser, error) { return nil, errors.ErrUnsupported }
