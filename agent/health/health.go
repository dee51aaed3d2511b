// Package health grades a machine's disks, memory and links as good, bad or "could not tell". It changes no settings: if
// SMART is disabled on a disk, it stays disabled.
//
// "Bad" always rests on something that the hardware has said. An answer that is missing, refused or
// garbled is "could not tell".
package health

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/ethtool"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

// device is a disk that is open for commands.
type device interface {
	diskcmd.NVMe
	diskcmd.SCSI
	Close() error
}

// Reader takes readings. It is safe for concurrent use.
type Reader struct {
	root        string      // of /sys
	through     sysfs.Files // takes the place of root, if it is not nil
	open        func(name string) (device, error)
	commonSpeed func(card string) int
	now         func() time.Time
	patience    time.Duration

	mu    sync.Mutex
	asked map[diskKey]*question
}

// NewReader returns a reader of this machine.
func NewReader() *Reader {
	return &Reader{
		root: "/", commonSpeed: ethtool.CommonSpeed, now: time.Now, patience: patience,
		open: func(name string) (device, error) { return diskcmd.Open("/dev/" + name) },
	}
}

// Source is all that a Reader asks of a machine. Whatever is read in another way is missing from recordings.
type Source struct {
	Files sysfs.Files
	// Open opens a disk by the kernel's name for it.
	Open func(name string) (Device, error)
	// CommonSpeed is as in package ethtool.
	CommonSpeed func(card string) int
}

// Device is a disk that is open for commands.
type Device = device

// NewReaderOf returns a reader of the machine behind s.
func NewReaderOf(s Source) *Reader {
	return &Reader{through: s.Files, open: s.Open, commonSpeed: s.CommonSpeed, now: time.Now, patience: patience}
}

func (r *Reader) files() sysfs.Files {
	if r.through != nil {
		return r.through
	}
	return sysfs.Dir(r.root)
}

// Read grades the hardware in the inventory. The result has one port per NIC, in inventory order. Read may be called
// every few seconds. It sends no more commands to disks once ctx has ended.
func (r *Reader) Read(ctx context.Context, inv wire.Inventory) wire.Readings {
	readings := wire.Readings{Disks: r.disks(ctx, inv.Disks), Memory: gradeMemory(inv.Memory, inv.PCI, CountErrors(r.files()))}
	for _, card := range quirks.NICs(&inv) {
		readings.Ports = append(readings.Ports, r.port(card))
	}
	return readings
}

// verdict is bad if there are faults, else unknown if there is a doubt, and else good.
func verdict(faults []string, doubt string) (wire.Grade, string) {
	reason := cmp.Or(strings.Join(faults, "; "), doubt)
	switch {
	case len(faults) > 0:
		return wire.GradeBad, reason
	case doubt != "":
		return wire.GradeUnknown, reason
	}
	return wire.GradeGood, ""
}

// folder is a directory whose files hold one value each.
type folder struct {
	files sysfs.Files
	path  string
}

// text returns a file of one value, or "".
func text(dir folder, name string) string {
	return strings.TrimSpace(string(dir.files.Bytes(dir.path+"/"+name, 4096)))
}

// number returns a file of one number that is not negative, or 0.
func number(dir folder, name string) uint64 {
	n, err := strconv.ParseUint(text(dir, name), 10, 64)
	if err != nil {
		return 0
	}
	return n
}
