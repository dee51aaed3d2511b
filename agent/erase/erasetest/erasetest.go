// Package erasetest provides a fake disk whose format and sanitize commands can work correctly or misbehave. It parses
// raw NVMe, ATA and SCSI commands, and rejects commands that violate the standards.
package erasetest

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
)

// Data is the byte that a new namespace is full of.
const Data = 0xda

// State is how a disk's sanitize stands.
type State int

// The states.
const (
	Never State = iota
	Running
	Done
	Failed
)

// Faults are the ways in which a disk misbehaves.
type Faults struct {
	Frozen  bool // ATA: it refuses a sanitize
	Locked  bool // ATA: it says that a password is needed
	Lying   bool // it says "done" and keeps its data
	Stuck   bool // its sanitize stays at a quarter
	Failing bool // its sanitize ends in failure, and its format is refused
	Slow    bool // it shows the old state twice more before a sanitize begins
	// FixedSense has a controller pass on only the lower half of ATA's registers.
	FixedSense bool

	Refusing bool // it offers its commands, and refuses each
	Blocked  bool // ATA: its controller aborts every sanitize command, also the question for the status
	Ignoring bool // it accepts a sanitize, and begins none
	Silent   bool // once it has accepted a sanitize, it no longer says how that stands
	TCG      bool // it encrypts itself, and is locked
	// WriteAfter has it refuse to read a sector, after any erase but an overwrite, until that is written.
	WriteAfter bool
	// Secretive has an ATA disk abort the questions for its real size.
	Secretive bool
}

// Hidden is the room that a device has outside its namespaces. Only a sanitize erases it.
type Hidden struct {
	HPA, DCO    uint64 // ATA, in sectors
	Unallocated uint64 // NVMe, in bytes
}

// Disk is one device. Set its fields before it is used, and later only in Change.
type Disk struct {
	Faults
	Hidden Hidden
	State  State
	// FormatsAll makes an NVMe format take all namespaces.
	FormatsAll bool
	// Namespaces are numbered from 1. ATA and SCSI disks have one.
	Namespaces []*Namespace

	mu        sync.Mutex
	issued    []string
	progress  int // in quarters
	delay     int
	noise     bool // is what the running sanitize leaves
	sanitized bool
}

// New returns a disk with namespaces of these sizes, full of Data.
func New(sizes ...int) *Disk {
	d := &Disk{}
	for _, size := range sizes {
		d.Namespaces = append(d.Namespaces, &Namespace{disk: d, bytes: bytes.Repeat([]byte{Data}, size)})
	}
	return d
}

// Change changes a disk that is in use.
func (d *Disk) Change(f func(*Disk)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d)
}

// Issued lists the erasing commands that the disk has accepted: "block", "format 2", ...
func (d *Disk) Issued() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]string(nil), d.issued...)
}

// Sanitized reports whether a sanitize has really erased the whole device.
func (d *Disk) Sanitized() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.sanitized
}

func (d *Disk) isSilent() bool { return d.Silent && len(d.issued) > 0 }

func (d *Disk) begin(kind string) {
	d.issued = append(d.issued, kind)
	d.progress, d.noise = 0, kind == "crypto"
	if d.Ignoring {
		return
	}
	if d.Slow {
		d.delay = 3
		return
	}
	d.State = Running
}

// step lets time pass: a sanitize advances by a quarter with each question about it.
func (d *Disk) step() (progress uint16) {
	if d.delay > 0 {
		d.delay--
		if d.delay == 0 {
			d.State = Running
		}
	}
	if d.State != Running {
		return 0xffff
	}
	if !d.Stuck || d.progress == 0 {
		d.progress++
	}
	switch {
	case d.progress < 4:
		return uint16(d.progress << 14)
	case d.Failing:
		d.State = Failed
	default:
		d.State, d.sanitized = Done, d.sanitized || !d.Lying
		for _, n := range d.Namespaces {
			n.erase(d.noise)
		}
	}
	return 0xffff
}

// Namespace is the sectors of a disk. It is an erase.Device and an install.Device.
type Namespace struct {
	Detached bool
	// Unsized makes the size 0, as for a kernel that has started during a sanitize.
	Unsized bool
	// Write, if set, sees each write first. It may refuse it, or have it dropped in silence.
	Write func(off int64, p []byte) (drop bool, err error)

	disk      *Disk
	bytes     []byte
	unwritten []bool // by sector, after an erase with WriteAfter
}

func (n *Namespace) erase(noise bool) {
	d := n.disk
	switch {
	case d.Lying:
		return
	case noise:
		_, _ = rand.NewChaCha8([32]byte{byte(len(d.issued))}).Read(n.bytes)
	default:
		clear(n.bytes)
	}
	n.unwritten = nil
	if d.WriteAfter && !slices.Contains(d.issued, "overwrite") {
		n.unwritten = slices.Repeat([]bool{true}, len(n.bytes)/512)
	}
}

// Bytes returns a copy of the data stored in the namespace.
func (n *Namespace) Bytes() []byte {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return bytes.Clone(n.bytes)
}

// HoldsData reports whether any sector is as it was at first.
func (n *Namespace) HoldsData() bool {
	return bytes.Contains(n.Bytes(), bytes.Repeat([]byte{Data}, 512))
}

func (n *Namespace) refuses(p []byte, off int64) bool {
	busy := n.disk.State == Running || n.disk.State == Failed || n.disk.TCG
	outside := off < 0 || off+int64(len(p)) > int64(len(n.bytes))
	return busy || outside || n.Unsized || off%512 != 0 || len(p)%512 != 0
}

func (n *Namespace) unwrittenAt(p []byte, off int64) []bool {
	if n.unwritten == nil {
		return nil
	}
	return n.unwritten[off/512:][:len(p)/512]
}

// ReadAt fails during a sanitize, and after one that has failed.
func (n *Namespace) ReadAt(p []byte, off int64) (int, error) {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	if n.refuses(p, off) || slices.Contains(n.unwrittenAt(p, off), true) {
		return 0, syscall.EIO
	}
	return copy(p, n.bytes[off:]), nil
}

// WriteAt fails when ReadAt does, but takes the sectors that wait to be written.
func (n *Namespace) WriteAt(p []byte, off int64) (int, error) {
	if n.Write != nil {
		if drop, err := n.Write(off, p); drop || err != nil {
			return len(p), err
		}
	}
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	if n.refuses(p, off) {
		return 0, syscall.EIO
	}
	clear(n.unwrittenAt(p, off))
	return copy(n.bytes[off:], p), nil
}

// Size is in bytes.
func (n *Namespace) Size() int64 {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	if n.Unsized {
		return 0
	}
	return int64(len(n.bytes))
}

// Rescan has the size read again.
func (n *Namespace) Rescan() error {
	n.disk.Change(func(d *Disk) { n.Unsized = n.Unsized && d.State == Running })
	return nil
}

// Zero is refused: no erase may leave zeroing to the disk.
func (n *Namespace) Zero(_, _ int64) error { return syscall.EOPNOTSUPP }

// Sync does nothing.
func (n *Namespace) Sync() error { return nil }

// DropCache does nothing.
func (n *Namespace) DropCache() {}

// Reread does nothing.
func (n *Namespace) Reread() error { return nil }

// Sector is in bytes.
func (n *Namespace) Sector() int { return 512 }

// Close does nothing.
func (n *Namespace) Close() error { return nil }
