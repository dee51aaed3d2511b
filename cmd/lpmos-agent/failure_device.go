package main

import (
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/recording"
)

// tracedDevice notes the transfers that fail, and nothing of their data.
type tracedDevice struct {
	install.Device
	name  string
	trace *recording.Trace
}

func (d tracedDevice) ReadAt(p []byte, off int64) (int, error) {
	n, err := d.Device.ReadAt(p, off)
	return n, d.note("read", int64(len(p)), off, err)
}

func (d tracedDevice) WriteAt(p []byte, off int64) (int, error) {
	n, err := d.Device.WriteAt(p, off)
	return n, d.note("write", int64(len(p)), off, err)
}

func (d tracedDevice) Zero(off, n int64) error { return d.note("zero", n, off, d.Device.Zero(off, n)) }

func (d tracedDevice) Sync() error {
	err := d.Device.Sync()
	if err != nil {
		d.trace.Failed(d.name, "flush", err)
	}
	return err
}

// Rescan is no part of install.Device, and an erase looks for it.
func (d tracedDevice) Rescan() error {
	device, ok := d.Device.(interface{ Rescan() error })
	if !ok {
		return errors.ErrUnsupported
	}
	return device.Rescan()
}

func (d tracedDevice) note(verb string, n, off int64, err error) error {
	if err != nil {
		d.trace.Failed(d.name, fmt.Sprintf("%s %d bytes at %d", verb, n, off), err)
	}
	return err
}
