// Package ethtool queries NIC drivers for information that is not available in /sys (linux/ethtool.h).
package ethtool

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"
	"unsafe"
)

const (
	siocEthtool = 0x8946

	getDriverInfo   = 0x03
	getStrings      = 0x1b
	getPrivateFlags = 0x27
	setPrivateFlags = 0x28
	getLinkSettings = 0x4c
)

var native = binary.NativeEndian

// ask sends a command. data is the kernel's structure for it, which begins with the command.
func ask(card string, command uint32, data []byte) error {
	var request struct { // struct ifreq with its pointer
		name [16]byte
		data *byte
		_    [16]byte
	}
	if len(card) >= len(request.name) {
		return fmt.Errorf("interface name %.40q is too long", card)
	}
	copy(request.name[:], card)
	native.PutUint32(data, command)
	request.data = &data[0]

	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = syscall.Close(fd) }()
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), siocEthtool, uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		return errno
	}
	return nil
}

// DriverInfo is what a driver reports about itself and its NIC. The strings are untrusted.
type DriverInfo struct {
	Name, Firmware, Bus string
	privateFlags        int
}

// Driver returns a NIC's driver name, firmware version and bus address.
func Driver(card string) (DriverInfo, error) {
	data := make([]byte, 196)
	if err := ask(card, getDriverInfo, data); err != nil {
		return DriverInfo{}, err
	}
	return DriverInfo{
		Name: text(data[4:36]), Firmware: text(data[68:100]), Bus: text(data[100:132]),
		privateFlags: int(native.Uint32(data[176:])),
	}, nil
}

// text is what precedes the first zero.
func text(field []byte) string {
	before, _, _ := bytes.Cut(field, []byte{0})
	return string(before)
}

// ErrNoFlag means that the driver has no private flag of that name.
var ErrNoFlag = errors.New("the driver does not support this flag")

// Flag reports whether one of the driver's private flags is on.
func Flag(card, name string) (bool, error) {
	flags, bit, err := findFlag(card, name)
	return flags&bit != 0, err
}

// SetFlag switches one of the driver's private flags.
func SetFlag(card, name string, on bool) error {
	flags, bit, err := findFlag(card, name)
	if err != nil {
		return err
	}
	flags &^= bit
	if on {
		flags |= bit
	}
	return ask(card, setPrivateFlags, native.AppendUint32(make([]byte, 4), flags))
}

// findFlag returns all flags as they are, and the bit of the named one.
func findFlag(card, name string) (flags, bit uint32, err error) {
	const privateFlagNames, header, nameSize = 2, 12, 32
	info, err := Driver(card)
	if err != nil {
		return 0, 0, err
	}
	if info.privateFlags == 0 {
		return 0, 0, ErrNoFlag
	}
	names := make([]byte, header+nameSize*info.privateFlags)
	native.PutUint32(names[4:], privateFlagNames)
	native.PutUint32(names[8:], uint32(info.privateFlags))
	if err := ask(card, getStrings, names); err != nil {
		return 0, 0, err
	}
	for i := range min(info.privateFlags, 32) {
		if text(names[header+i*nameSize:][:nameSize]) == name {
			value := make([]byte, 8)
			err := ask(card, getPrivateFlags, value)
			return native.Uint32(value[4:]), 1 << i, err
		}
	}
	return 0, 0, ErrNoFlag
}
