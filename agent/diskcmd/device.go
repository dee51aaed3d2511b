// Package diskcmd sends commands to disks: NVMe admin commands, SCSI commands, and ATA commands
// inside SCSI ones. The kernel reports a command that a disk has refused as a successful system
// call; here it is an error.
//
// Callers take an NVMe or a SCSI, so that tests can put a fake disk in the place of a Device.
package diskcmd

import (
	"cmp"
	"math"
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"
)

// DefaultTimeout is the time limit of a command that names none. When a limit passes, the kernel
// resets the disk or its controller, so it is generous. That recovery has no limit: a caller that
// must not wait sends its commands from a goroutine of their own.
const DefaultTimeout = 30 * time.Second

// The kernel's interfaces (linux/nvme_ioctl.h and scsi/sg.h).
const (
	ioctlNVMeAdmin = 0xC0484E41
	ioctlSGIO      = 0x2285

	sgNoData     = -1
	sgToDevice   = -2
	sgFromDevice = -3
	maxSense     = 96
)

type nvmePassthrough struct {
	opcode, flags  uint8
	_              uint16
	namespace      uint32
	_              [2]uint32
	_              uint64 // metadata
	address        uint64
	_              uint32 // length of the metadata
	length         uint32
	dwords         [6]uint32 // 10 to 15
	timeoutMillis  uint32
	completionWord uint32
}

type sgHeader struct {
	id, direction            int32
	cdbLength, senseCapacity uint8
	_                        uint16
	length                   uint32
	data, cdb, sense         *byte
	timeoutMillis, flags     uint32
	_                        int32
	_                        uintptr
	status, _, _             uint8
	senseLength              uint8
	hostStatus, driverStatus uint16
	residue                  int32
	_, _                     uint32
}

// Device is an open disk or NVMe controller. It is an NVMe and a SCSI; the kind of command that it
// does not understand fails with an errno.
type Device struct{ file *os.File }

// Open opens a device such as /dev/sda, /dev/nvme0n1 or /dev/nvme0. It is opened for reading, which
// lets root send any command, also one that erases.
func Open(path string) (*Device, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	return &Device{file: file}, nil
}

// Close closes the device.
func (d *Device) Close() error { return d.file.Close() }

// Admin implements NVMe.
func (d *Device) Admin(c NVMeCommand) (uint32, error) {
	buffer, release, err := pages(c.Data)
	if err != nil {
		return 0, err
	}
	defer release()
	request := &nvmePassthrough{
		opcode: c.Opcode, namespace: c.Namespace, timeoutMillis: millis(c.Timeout),
		address: uint64(uintptr(unsafe.Pointer(unsafe.SliceData(buffer)))), length: uint32(len(buffer)),
		dwords: [6]uint32{c.CDW10, c.CDW11, c.CDW12, c.CDW13, c.CDW14, c.CDW15},
	}
	status, err := d.ioctl(ioctlNVMeAdmin, unsafe.Pointer(request))
	if err != nil {
		return 0, err
	}
	if status != 0 {
		return 0, NVMeStatus(status)
	}
	copy(c.Data, buffer)
	return request.completionWord, nil
}

// Send implements SCSI.
func (d *Device) Send(c SCSICommand) (int, error) {
	data, direction := c.In, int32(sgFromDevice)
	switch {
	case len(c.Out) > 0:
		data, direction = c.Out, sgToDevice
	case len(c.In) == 0:
		direction = sgNoData
	}
	buffer, release, err := pages(data)
	if err != nil {
		return 0, err
	}
	defer release()
	sense := make([]byte, maxSense)
	header := &sgHeader{
		id: 'S', direction: direction, timeoutMillis: millis(c.Timeout),
		cdb: unsafe.SliceData(c.CDB), cdbLength: uint8(len(c.CDB)),
		data: unsafe.SliceData(buffer), length: uint32(len(buffer)),
		sense: &sense[0], senseCapacity: maxSense,
	}
	if _, err := d.ioctl(ioctlSGIO, unsafe.Pointer(header)); err != nil {
		return 0, err
	}
	received := 0
	if direction == sgFromDevice {
		copy(c.In, buffer)
		received = len(c.In) - min(max(int(header.residue), 0), len(c.In))
	}
	return received, header.refusal(sense)
}

// refusal returns the error that the kernel has left in the header, if any.
func (h *sgHeader) refusal(sense []byte) error {
	const driverHasSense = 0x08
	driver := h.driverStatus & 0x0f &^ driverHasSense
	sense = sense[:min(int(h.senseLength), len(sense))]
	parsed := ParseSense(sense)
	if h.status == 0 && h.hostStatus == 0 && driver == 0 && parsed.empty() {
		return nil
	}
	return &SCSIError{Status: h.status, Host: h.hostStatus, Driver: driver, Sense: parsed, RawSense: string(sense)}
}

func (d *Device) ioctl(request uintptr, argument unsafe.Pointer) (uintptr, error) {
	result, _, errno := syscall.Syscall(syscall.SYS_IOCTL, d.file.Fd(), request, uintptr(argument))
	runtime.KeepAlive(d.file)
	if errno != 0 {
		return 0, errno
	}
	return result, nil
}

// pages returns a copy of data that is aligned for DMA and that the Go runtime never moves.
func pages(data []byte) (buffer []byte, release func(), err error) {
	if len(data) == 0 {
		return nil, func() {}, nil
	}
	buffer, err = syscall.Mmap(-1, 0, len(data), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, nil, err
	}
	copy(buffer, data)
	return buffer, func() { _ = syscall.Munmap(buffer) }, nil
}

// millis is a time limit as the kernel takes it, which is 24 days at most.
func millis(limit time.Duration) uint32 {
	return uint32(min(max(cmp.Or(limit, DefaultTimeout).Milliseconds(), 1), math.MaxInt32))
}
