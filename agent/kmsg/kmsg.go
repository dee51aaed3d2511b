// Package kmsg reads the kernel log, where drivers report why they failed.
package kmsg

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/plain"
)

// Record is one message of the kernel.
type Record struct {
	Micros uint64 // since the kernel started
	Text   string // in which the kernel has escaped all but printable ASCII
	// OfDevice says that a driver has said it about one of its devices.
	OfDevice bool
}

const (
	maxText = 400
	// maxRecords ends the reading of a log that is written faster than it is read.
	maxRecords = 200_000
)

// Read returns the messages, oldest first, and leaves them in the log. It returns none if it may not read them.
func Read() []Record {
	// Not an os.File, which would wait for the next message.
	fd, err := syscall.Open("/dev/kmsg", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = syscall.Close(fd) }()
	var records []Record
	buffer := make([]byte, 8192)
	for range maxRecords {
		n, err := syscall.Read(fd, buffer)
		if err == syscall.EPIPE || err == syscall.EINTR { // EPIPE: messages were overwritten meanwhile
			continue
		}
		if err != nil || n == 0 {
			break
		}
		if record, ok := parse(string(buffer[:n])); ok {
			records = append(records, record)
		}
	}
	return records
}

// parse reads "6,339,5140900,-;text", which lines such as " SUBSYSTEM=pci" may follow
// (Documentation/ABI/testing/dev-kmsg). It refuses what may hold a secret: the kernel's command line has the claim
// code, and what programs have written includes the agent's pairing code.
func parse(raw string) (Record, bool) {
	head, rest, _ := strings.Cut(raw, ";")
	text, properties, _ := strings.Cut(rest, "\n")
	fields := strings.Split(head, ",")
	if len(fields) < 3 {
		return Record{}, false
	}
	priority, err := strconv.ParseUint(fields[0], 10, 32)
	isKernels := err == nil && priority>>3 == 0
	lower := strings.ToLower(text)
	if !isKernels || strings.Contains(lower, "command line") || strings.Contains(lower, "lpmos.") {
		return Record{}, false
	}
	micros, _ := strconv.ParseUint(fields[2], 10, 64)
	return Record{Micros: micros, Text: plain.Clip(text, maxText), OfDevice: strings.Contains(properties, "SUBSYSTEM=")}, true
}

// Lines words the last records as dmesg does.
func Lines(records []Record, most int) []string {
	var lines []string
	for _, r := range records[max(0, len(records)-most):] {
		lines = append(lines, fmt.Sprintf("[%5d.%03d] %s", r.Micros/1e6, r.Micros%1e6/1e3, r.Text))
	}
	return lines
}
