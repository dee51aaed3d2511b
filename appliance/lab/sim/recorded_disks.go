package sim

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/wire"
)

// The disks of a recorded machine have their real sizes, so their files have to stay sparse whatever is done
// to them.

// recordedFiles names the files of machine n. Two paths to one disk lead to one file.
func recordedFiles(dir string, n int, described []wire.Disk) []diskFile {
	var disks []Disk
	for _, d := range described {
		disks = append(disks, Disk{Bytes: d.SizeBytes, Used: !d.Contents.Blank()})
	}
	files := diskFiles(dir, n, disks)
	for i, d := range described {
		if d.WWN != "" {
			files[i] = files[slices.IndexFunc(described, func(other wire.Disk) bool { return other.ID() == d.ID() })]
		}
	}
	return files
}

// hasOldData reports whether the disk still begins as writeOldData has left it. A recording holds no sectors,
// so that stands for the recorded contents.
func (d diskFile) hasOldData() bool {
	f, err := d.open()
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	head := make([]byte, len(oldSignature))
	_, err = f.ReadAt(head, 0)
	return err == nil && string(head) == oldSignature
}

// keepSparse has an install or an erase leave holes in place of zeros.
func (h *hardware) keepSparse(opt *install.Options) {
	onlyErases := !opt.Grant.Plan.Installs()
	opt.Open = func(c install.Candidate) (install.Device, error) {
		device, err := install.OpenDevice(c.Path, c.LogicalSector)
		if err != nil {
			return nil, err
		}
		return sparseDevice{device, onlyErases}, nil
	}
	opt.Drive = h.drive
}

type sparseDevice struct {
	install.Device
	// onlyErases says that a write is markers or zeros, which its beginning tells. To look at terabytes
	// would take hours.
	onlyErases bool
}

func (d sparseDevice) WriteAt(p []byte, off int64) (int, error) {
	telling := p
	if d.onlyErases {
		telling = p[:min(len(p), 4096)]
	}
	if bytes.Count(telling, []byte{0}) < len(telling) {
		return d.Device.WriteAt(p, off)
	}
	return len(p), d.Zero(off, int64(len(p)))
}

// drive returns a disk that carries out what the recorded one has offered, at once and without fail.
func (h *hardware) drive(c install.Candidate) (*erase.Drive, error) {
	if c.Erasing == nil {
		return nil, errors.New("the recorded disk does not support any erase command")
	}
	port := &erasingPort{own: c.Path, formatsAll: c.Erasing.FormatsAll, all: []string{c.Path}}
	for i, d := range h.inv.Disks {
		if c.Erasing.Device != "" && d.Erasing != nil && d.Erasing.Device == c.Erasing.Device {
			port.all = append(port.all, h.files[i].path)
		}
	}
	drive, err := erase.OpenNVMe(port, 1)
	if err != nil {
		return nil, err
	}
	drive.Offer = *c.Erasing
	return drive, nil
}

// erasingPort speaks just enough NVMe to format and to sanitize. Disks of all kinds use it.
type erasingPort struct {
	own        string   // the disk's file
	all        []string // those of its device
	formatsAll bool
	sanitized  bool
}

// Admin has its numbers from the NVMe base specification, as agent/erase has.
func (p *erasingPort) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	const format, sanitize = 0x80, 0x84
	clear(c.Data)
	switch {
	case c.Opcode == diskcmd.NVMeIdentify && c.CDW10 == diskcmd.CNSController:
		binary.LittleEndian.PutUint32(c.Data[516:], 1) // namespaces
	case c.Opcode == diskcmd.NVMeGetLogPage && p.sanitized:
		c.Data[2] = 1 // the sanitize is complete
	case c.Opcode == sanitize:
		p.sanitized = true
		return 0, emptyFiles(p.all...)
	case c.Opcode == format && p.formatsAll:
		return 0, emptyFiles(p.all...)
	case c.Opcode == format:
		return 0, emptyFiles(p.own)
	}
	return 0, nil
}

func emptyFiles(paths ...string) error {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		if err := errors.Join(os.Truncate(path, 0), os.Truncate(path, info.Size())); err != nil {
			return err
		}
	}
	return nil
}
