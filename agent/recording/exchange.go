package recording

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/ipmi"
)

// Exchange is a command and its answer. One without a status, a code or an error has succeeded.
type Exchange struct {
	// Command is as it was sent, in hex, and without any data that went with it.
	Command Command `json:"command"`
	// Data is without the zeros at its end, and Length with them.
	Data   Data   `json:"data,omitempty"`
	Length int    `json:"length,omitempty"`
	Result uint32 `json:"result,omitempty"` // the first word of an NVMe completion

	NVMeStatus uint16      `json:"nvme_status,omitempty"`
	SCSIStatus *SCSIStatus `json:"scsi_status,omitempty"`
	IPMICode   byte        `json:"ipmi_code,omitempty"`
	Errno      int         `json:"errno,omitempty"`
	Error      string      `json:"error,omitempty"`
}

// Command has one of its fields set.
type Command struct {
	NVMe string `json:"nvme,omitempty"` // opcode, namespace, and the words 10 to 15
	SCSI Hex    `json:"scsi,omitempty"` // the CDB
	IPMI Hex    `json:"ipmi,omitempty"` // network function, command and request
	IO   string `json:"io,omitempty"`   // a read or a write that has failed, in words
}

// SCSIStatus is a diskcmd.SCSIError.
type SCSIStatus struct {
	Status byte   `json:"status"`
	Host   uint16 `json:"host,omitempty"`
	Driver uint16 `json:"driver,omitempty"`
	Raw    Hex    `json:"raw_sense,omitempty"`
	// Sense is what the agent made of Raw.
	Sense diskcmd.Sense `json:"sense"`
}

// Hex is a few bytes, which the file has in hex.
type Hex string

// MarshalText implements encoding.TextMarshaler.
func (h Hex) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "% x", string(h)), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Hex) UnmarshalText(text []byte) error {
	data, err := hex.AppendDecode(nil, bytes.ReplaceAll(text, []byte(" "), nil))
	*h = Hex(data)
	return err
}

// NVMeCommand is c as a recording names it.
func NVMeCommand(c diskcmd.NVMeCommand) Command {
	return Command{NVMe: fmt.Sprintf("%02x %x %x %x %x %x %x %x", c.Opcode, c.Namespace, c.CDW10, c.CDW11, c.CDW12, c.CDW13, c.CDW14, c.CDW15)}
}

// SCSICommand is c as a recording names it.
func SCSICommand(c diskcmd.SCSICommand) Command { return Command{SCSI: Hex(c.CDB)} }

func ipmiCommand(c ipmi.Command, request []byte) Command {
	return Command{IPMI: Hex(append([]byte{byte(c >> 8), byte(c)}, request...))}
}

func (c Command) String() string {
	switch {
	case c.NVMe != "":
		return "NVMe " + c.NVMe
	case c.SCSI != "":
		return fmt.Sprintf("SCSI % x", string(c.SCSI))
	case c.IPMI != "":
		return fmt.Sprintf("IPMI % x", string(c.IPMI))
	}
	return c.IO
}

func newExchange(c Command, data []byte, err error) Exchange {
	e := Exchange{Command: c, Data: bytes.Clone(bytes.TrimRight(data, "\x00")), Length: len(data)}
	var (
		nvme  diskcmd.NVMeStatus
		scsi  *diskcmd.SCSIError
		code  ipmi.Code
		errno syscall.Errno
	)
	switch {
	case err == nil:
	case errors.As(err, &nvme):
		e.NVMeStatus = uint16(nvme)
	case errors.As(err, &scsi):
		e.SCSIStatus = &SCSIStatus{Status: scsi.Status, Host: scsi.Host, Driver: scsi.Driver, Raw: Hex(scsi.RawSense), Sense: scsi.Sense}
	case errors.As(err, &code):
		e.IPMICode = byte(code)
	case errors.As(err, &errno):
		e.Errno, e.Error = int(errno), errno.Error()
	default:
		e.Error = err.Error()
	}
	return e
}

// Err returns the error of the recorded command. It parses the raw sense data again.
func (e Exchange) Err() error {
	switch s := e.SCSIStatus; {
	case e.NVMeStatus != 0:
		return diskcmd.NVMeStatus(e.NVMeStatus)
	case s != nil:
		refusal := &diskcmd.SCSIError{Status: s.Status, Host: s.Host, Driver: s.Driver, RawSense: string(s.Raw), Sense: s.Sense}
		if s.Raw != "" {
			refusal.Sense = diskcmd.ParseSense([]byte(s.Raw))
		}
		return refusal
	case e.IPMICode != 0:
		return ipmi.Code(e.IPMICode)
	case e.Errno != 0:
		return syscall.Errno(e.Errno)
	case e.Error != "":
		return errors.New(e.Error)
	}
	return nil
}

// fill copies the answer into a caller's buffer, and returns how much of that it takes.
func (e Exchange) fill(buffer []byte) int {
	n := min(max(e.Length, 0), len(buffer))
	clear(buffer[:n])
	copy(buffer, e.Data)
	return n
}

// nvme is the reverse of NVMeCommand.
func (c Command) nvme() (diskcmd.NVMeCommand, bool) {
	fields := strings.Fields(c.NVMe)
	var w [8]uint32
	if len(fields) != len(w) {
		return diskcmd.NVMeCommand{}, false
	}
	for i, field := range fields {
		word, _ := strconv.ParseUint(field, 16, 32)
		w[i] = uint32(word)
	}
	return diskcmd.NVMeCommand{Opcode: byte(w[0]), Namespace: w[1], CDW10: w[2], CDW11: w[3], CDW12: w[4], CDW13: w[5], CDW14: w[6], CDW15: w[7]}, true
}
