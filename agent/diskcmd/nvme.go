package diskcmd

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"
)

// NVMe is a controller that takes admin commands.
type NVMe interface {
	// Admin returns the first word of the completion. A refusal is an NVMeStatus.
	Admin(NVMeCommand) (uint32, error)
}

// NVMeCommand is an admin command.
type NVMeCommand struct {
	Opcode                                   byte
	Namespace                                uint32
	CDW10, CDW11, CDW12, CDW13, CDW14, CDW15 uint32
	Data                                     []byte        // sent or filled, as the opcode says
	Timeout                                  time.Duration // 0: DefaultTimeout
}

// AllNamespaces addresses the whole controller.
const AllNamespaces = 0xffffffff

// Opcodes of admin commands that read.
const (
	NVMeGetLogPage = 0x02
	NVMeIdentify   = 0x06
)

// What Identify is asked for (CNS).
const (
	CNSNamespace           = 0x00
	CNSController          = 0x01
	CNSActiveNamespaces    = 0x02
	CNSAllocatedNamespaces = 0x10
	CNSAllocatedNamespace  = 0x11
)

// NVMeStatus is a controller's refusal.
type NVMeStatus uint16

// Values of NVMeStatus.Code.
const (
	NVMeInvalidOpcode      = 0x001
	NVMeInvalidField       = 0x002
	NVMeSanitizeFailed     = 0x01c
	NVMeSanitizeInProgress = 0x01d
)

// Code is the status code and its type, without the flags such as "do not retry".
func (s NVMeStatus) Code() uint16 { return uint16(s) & 0x7ff }

func (s NVMeStatus) Error() string {
	text := fmt.Sprintf("NVMe status 0x%04x", uint16(s))
	if meaning := s.meaning(); meaning != "" {
		text += " (" + meaning + ")"
	}
	return text
}

// meaning knows the codes with which a controller may answer a format, a sanitize or a question.
func (s NVMeStatus) meaning() string {
	switch s.Code() {
	case NVMeInvalidOpcode:
		return "unknown command"
	case NVMeInvalidField:
		return "invalid field"
	case 0x004:
		return "data transfer error"
	case 0x005:
		return "aborted due to power loss"
	case 0x006:
		return "internal error"
	case 0x007, 0x008, 0x021, 0x371:
		return "aborted"
	case 0x00b:
		return "invalid namespace or format"
	case 0x00c:
		return "command out of sequence"
	case 0x015:
		return "operation denied"
	case NVMeSanitizeFailed:
		return "sanitize failed"
	case NVMeSanitizeInProgress:
		return "sanitize in progress"
	case 0x020, 0x182:
		return "write-protected"
	case 0x023:
		return "prohibited by a lockdown"
	case 0x024, 0x082:
		return "not ready"
	case 0x083:
		return "reserved by another host"
	case 0x084:
		return "format in progress"
	case 0x109:
		return "unknown log page"
	case 0x10a:
		return "invalid format"
	case 0x10b, 0x110, 0x111:
		return "firmware activation requires a reset"
	case 0x123:
		return "the persistent memory region is enabled"
	case 0x280:
		return "write fault"
	case 0x281:
		return "unrecovered read error"
	case 0x286:
		return "access denied by a lock or the firmware"
	case 0x370:
		return "host path error"
	}
	return ""
}

// Identify returns the 4096 bytes of one of the structures that CNS names.
func Identify(d NVMe, cns byte, namespace uint32) ([]byte, error) {
	data := make([]byte, 4096)
	_, err := d.Admin(NVMeCommand{Opcode: NVMeIdentify, Namespace: namespace, CDW10: uint32(cns), Data: data})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// LogPage returns the first size bytes, a multiple of four, of a log page of the whole controller.
func LogPage(d NVMe, page byte, size int) ([]byte, error) {
	data := make([]byte, size)
	lastWord := uint32(size/4 - 1)
	_, err := d.Admin(NVMeCommand{Opcode: NVMeGetLogPage, Namespace: AllNamespaces, CDW10: lastWord<<16 | uint32(page), Data: data})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// Controller is what an NVMe controller says about itself. Its strings are untrusted.
type Controller struct {
	Serial, Model, Firmware string
	Subsystem               string // its NQN, which all controllers of one device share; may be empty
	OACS                    uint16 // optional admin commands: bit 0 security, 1 format, 3 namespace management
	SANICAP                 uint32 // kinds of sanitize: bit 0 crypto, 1 block, 2 overwrite
	FNA                     byte   // format: bits 0 and 1 take all namespaces, 2 crypto
	Namespaces              uint32 // the highest possible number
	UnallocatedBytes        uint64 // its capacity that is in no namespace, if it manages them
}

// IdentifyController asks a controller about itself.
func IdentifyController(d NVMe) (Controller, error) {
	data, err := Identify(d, CNSController, 0)
	if err != nil {
		return Controller{}, err
	}
	return Controller{
		Serial: unpadded(data[4:24]), Model: unpadded(data[24:64]), Firmware: unpadded(data[64:72]),
		Subsystem:  unpadded(data[768:1024]),
		OACS:       binary.LittleEndian.Uint16(data[256:]),
		SANICAP:    binary.LittleEndian.Uint32(data[328:]),
		Namespaces: binary.LittleEndian.Uint32(data[516:]),
		FNA:        data[524],

		UnallocatedBytes: binary.LittleEndian.Uint64(data[296:]),
	}, nil
}

// Namespaces returns the numbers in the list CNSActiveNamespaces or CNSAllocatedNamespaces, which
// holds 1024 at most.
func Namespaces(d NVMe, list byte) ([]uint32, error) {
	data, err := Identify(d, list, 0)
	if err != nil {
		return nil, err
	}
	var numbers []uint32
	for ; len(data) > 0; data = data[4:] {
		number := binary.LittleEndian.Uint32(data)
		if number == 0 {
			break
		}
		numbers = append(numbers, number)
	}
	return numbers, nil
}

// Namespace is the size and format of an NVMe namespace.
type Namespace struct {
	SizeBytes uint64
	FLBAS     byte // its format: bits 0 to 3 and 5 to 6 are the index, bit 4 says where metadata is
	DPS       byte // its protection information: bits 0 to 2 the type, bit 3 the place
}

// IdentifyNamespace asks for CNSNamespace or, if the namespace may be detached, CNSAllocatedNamespace.
func IdentifyNamespace(d NVMe, cns byte, number uint32) (Namespace, error) {
	data, err := Identify(d, cns, number)
	if err != nil {
		return Namespace{}, err
	}
	flbas := data[26]
	format := int(flbas&0x0f | flbas&0x60>>1)
	blockShift := data[128+4*format+2]
	return Namespace{SizeBytes: binary.LittleEndian.Uint64(data) << blockShift, FLBAS: flbas, DPS: data[29]}, nil
}

func unpadded(field []byte) string { return strings.Trim(string(field), " \x00") }
