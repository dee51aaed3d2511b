package ipmi

import (
	"context"
	"runtime"
	"slices"
	"syscall"
	"time"
	"unsafe"
)

// The kernel's IPMI device (linux/ipmi.h).
const (
	devicePath   = "/dev/ipmi0"
	ioctlSend    = 0x8028690D
	ioctlReceive = 0xC030690B // truncates a long answer
	maxAnswer    = 64
)

// Device is the BMC behind the kernel's IPMI device.
type Device struct {
	fd    int
	msgid int
}

type message struct {
	netfn, cmd byte
	length     uint16
	data       *byte
}

type request struct {
	addr    *byte
	addrLen uint32
	msgid   int
	msg     message
}

type response struct {
	kind    int32
	addr    *byte
	addrLen uint32
	msgid   int
	msg     message
}

// Open fails if the kernel has found no BMC.
func Open() (*Device, error) { return open(syscall.O_RDWR) }

// OpenForQuestions opens the device for reading. The kernel takes any command all the same, so see ReadOnly.
func OpenForQuestions() (*Device, error) { return open(syscall.O_RDONLY) }

func open(mode int) (*Device, error) {
	fd, err := syscall.Open(devicePath, mode|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return &Device{fd: fd}, nil
}

// Close gives the device back.
func (d *Device) Close() { _ = syscall.Close(d.fd) }

// Ask implements BMC. It waits for the answer until ctx ends.
func (d *Device) Ask(ctx context.Context, command Command, data ...byte) ([]byte, error) {
	if err := d.send(command, data); err != nil {
		return nil, err
	}
	for ctx.Err() == nil {
		msgid, answer, err := d.receive()
		switch {
		case err == syscall.EAGAIN:
			time.Sleep(2 * time.Millisecond) // the device has no deadline of its own
		case err != nil:
			return nil, err
		case msgid != d.msgid || len(answer) == 0: // late, for an earlier command
		case answer[0] != 0:
			return nil, Code(answer[0])
		default:
			return answer[1:], nil
		}
	}
	return nil, errSilent
}

func (d *Device) send(command Command, data []byte) error {
	d.msgid++
	// struct ipmi_system_interface_addr: type 0xc, channel 0xf, LUN 0.
	addr := [8]byte{0x0c, 0, 0, 0, 0x0f, 0, 0, 0}
	payload := append(slices.Clone(data), 0) // so that there is a first byte to point to
	req := &request{addr: &addr[0], addrLen: uint32(len(addr)), msgid: d.msgid,
		msg: message{netfn: byte(command >> 8), cmd: byte(command), length: uint16(len(data)), data: &payload[0]}}
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(d.fd), ioctlSend, uintptr(unsafe.Pointer(req)))
	runtime.KeepAlive(payload)
	if errno != 0 {
		return errno
	}
	return nil
}

func (d *Device) receive() (msgid int, answer []byte, err error) {
	buf, from := make([]byte, maxAnswer), make([]byte, maxAnswer)
	res := &response{addr: &from[0], addrLen: maxAnswer, msg: message{length: maxAnswer, data: &buf[0]}}
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(d.fd), ioctlReceive, uintptr(unsafe.Pointer(res)))
	runtime.KeepAlive(from)
	if errno != 0 && errno != syscall.EMSGSIZE {
		return 0, nil, errno
	}
	return res.msgid, buf[:min(res.msg.length, maxAnswer)], nil
}
