package boot

import (
	"encoding/binary"
	"syscall"
	"unsafe"
)

// The kernel writes to one serial line, the first on its command line. A BMC may show
// another: firmware says which in ACPI's table SPCR (Serial Port Console Redirection).

// lines maps I/O ports to a PC's serial lines, and speeds maps the table's codes to baud rates.
var (
	lines  = map[uint64]string{0x3f8: "ttyS0", 0x2f8: "ttyS1", 0x3e8: "ttyS2", 0x2e8: "ttyS3"}
	speeds = map[byte]uint32{3: syscall.B9600, 4: syscall.B19200, 6: syscall.B57600}
)

// firmwareLine returns that line, or "" if it is not a standard PC port. The speed defaults to
// 115200.
func firmwareLine(spcr []byte) (name string, speed uint32) {
	const address, baud, io = 40, 58, 1
	if len(spcr) <= baud || spcr[address] != io {
		return "", 0
	}
	if speed = speeds[spcr[baud]]; speed == 0 {
		speed = syscall.B115200
	}
	return lines[binary.LittleEndian.Uint64(spcr[address+4:])], speed
}

// bmcLines returns the lines that a BMC may show, with their speeds. Firmware has no table unless its own
// console is redirected, so a PC's COM1 and COM2 are always among them.
func bmcLines(spcr []byte, arch string) map[string]uint32 {
	all := map[string]uint32{}
	if arch == "amd64" {
		all["ttyS0"], all["ttyS1"] = syscall.B115200, syscall.B115200
	}
	if name, speed := firmwareLine(spcr); name != "" {
		all[name] = speed
	}
	return all
}

// openLine opens a serial line, unless it is already a console.
func (c *consoles) openLine(name string, speed uint32) {
	for _, f := range *c {
		if f.Name() == "/dev/"+name {
			return
		}
	}
	n := len(*c)
	c.open("/dev/" + name)
	if len(*c) == n {
		return
	}
	raw, err := (*c)[n].SyscallConn()
	if err != nil {
		return
	}
	t := syscall.Termios{Oflag: syscall.OPOST | syscall.ONLCR, Cflag: speed | syscall.CS8 | syscall.CREAD | syscall.CLOCAL, Ispeed: speed, Ospeed: speed}
	_ = raw.Control(func(fd uintptr) {
		_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, fd, syscall.TCSETS, uintptr(unsafe.Pointer(&t))) // writes to a missing port just fail
	})
}
