package recording

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/inventory"
)

// MaxSteps is how many commands a Trace keeps.
const MaxSteps = 200

// Failure is what is kept of an erase or an install that has failed.
type Failure struct {
	Error string `json:"error"`
	Steps []Step `json:"commands,omitempty"`
	// KernelLog has the kernel's last lines at that time.
	KernelLog []string `json:"kernel_log,omitempty"`
}

// Step is a command of a Trace.
type Step struct {
	Disk string `json:"disk"` // the kernel's name
	Exchange
	// Repeats counts the same commands right before it, as when a sanitize is followed for hours.
	Repeats int `json:"repeats,omitempty"`
}

func (s Step) String() string {
	line := fmt.Sprintf("%s: %s: ", s.Disk, s.Command)
	switch err := s.Err(); {
	case err == nil:
		line += "ok"
	case s.Errno != 0:
		line += fmt.Sprintf("errno %d (%v)", s.Errno, err)
	case s.SCSIStatus != nil:
		line += fmt.Sprintf("status 0x%02x, %v", s.SCSIStatus.Status, err)
		if s.SCSIStatus.Raw != "" {
			line += fmt.Sprintf(" [% x]", string(s.SCSIStatus.Raw))
		}
	default:
		line += err.Error()
	}
	if len(s.Data) > 0 {
		line += fmt.Sprintf(", data % x", []byte(s.Data))
	}
	if s.Repeats > 0 {
		line += fmt.Sprintf(" (the last of %d)", s.Repeats+1)
	}
	return line
}

// Lines words the commands, oldest first, and then gives the kernel's lines.
func (f *Failure) Lines() []string {
	var lines []string
	for _, s := range f.Steps {
		lines = append(lines, s.String())
	}
	for _, line := range f.KernelLog {
		lines = append(lines, "kernel: "+line)
	}
	return lines
}

// Trace keeps the last commands of one task with their raw status, and never a sector. It is safe for
// concurrent use, and the zero value is ready.
type Trace struct {
	mu    sync.Mutex
	steps []Step
}

// Port returns a port whose commands are traced. Closing it closes p.
func (t *Trace) Port(disk string, p inventory.Port) inventory.Port {
	return tapped{port: p, keeps: statusBytes, note: func(e Exchange) { t.add(Step{Disk: disk, Exchange: e}) }}
}

// statusBytes is how much of a command's data tells how a sanitize is going.
func statusBytes(c Command) int {
	const requestSense, sanitizeLog = 0x03, 0x81
	nvme, isNVMe := c.nvme()
	switch {
	case isNVMe && nvme.Opcode == diskcmd.NVMeGetLogPage && byte(nvme.CDW10) == sanitizeLog:
		return 8
	case c.SCSI != "" && c.SCSI[0] == requestSense:
		return 32
	}
	return 0
}

// Failed notes that something other than a command has failed, such as "write 4096 bytes at 0".
func (t *Trace) Failed(disk, what string, err error) {
	t.add(Step{Disk: disk, Exchange: newExchange(Command{IO: what}, nil, err)})
}

// Steps returns the commands, oldest first.
func (t *Trace) Steps() []Step {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.steps)
}

func (t *Trace) add(s Step) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := len(t.steps) - 1; i >= 0; i-- {
		last := t.steps[i]
		if last.Disk != s.Disk {
			continue
		}
		if last.Command == s.Command && fmt.Sprint(last.Err()) == fmt.Sprint(s.Err()) {
			s.Repeats = last.Repeats + 1
			t.drop(i)
		}
		break
	}
	t.steps = append(t.steps, s)
	if len(t.steps) > MaxSteps {
		t.drop(t.oldestOfBusiest())
	}
}

func (t *Trace) drop(i int) { t.steps = append(t.steps[:i], t.steps[i+1:]...) }

// oldestOfBusiest chooses the step to forget. A disk that fails early must not be crowded out by those that
// work on for hours.
func (t *Trace) oldestOfBusiest() int {
	counts := map[string]int{}
	for _, s := range t.steps {
		counts[s.Disk]++
	}
	oldest := 0
	for i, s := range t.steps {
		if counts[s.Disk] > counts[t.steps[oldest].Disk] {
			oldest = i
		}
	}
	return oldest
}

// tapped passes commands on, and tells note of each.
type tapped struct {
	port  inventory.Port
	keeps func(Command) int // how many bytes of the answer
	note  func(Exchange)
}

func (t tapped) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	result, err := t.port.Admin(c)
	command := NVMeCommand(c)
	var data []byte
	if err == nil {
		data = c.Data[:min(len(c.Data), t.keeps(command))]
	}
	e := newExchange(command, data, err)
	e.Result = result
	t.note(e)
	return result, err
}

func (t tapped) Send(c diskcmd.SCSICommand) (int, error) {
	n, err := t.port.Send(c)
	command := SCSICommand(c)
	// Some controllers fill the buffer and count nothing, so all of it is kept.
	e := newExchange(command, c.In[:min(len(c.In), t.keeps(command))], err)
	e.Length = n
	t.note(e)
	return n, err
}

func (t tapped) Close() error { return closePort(t.port) }

func closePort(p inventory.Port) error {
	if closer, ok := p.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}
