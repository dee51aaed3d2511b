package recording

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/diskcmd"
)

// counting takes every command, and fills its buffer.
type counting struct{ commands int }

func (c *counting) Admin(diskcmd.NVMeCommand) (uint32, error) {
	c.commands++
	return 0, nil
}

func (c *counting) Send(command diskcmd.SCSICommand) (int, error) {
	c.commands++
	return copy(command.In, "sector"), nil
}

// passed lists the numbers for which a command gets through.
func passed(send func(port readOnly, n byte)) string {
	var numbers []byte
	for n := range 256 {
		var disk counting
		send(readOnly{&disk}, byte(n))
		if disk.commands > 0 {
			numbers = append(numbers, byte(n))
		}
	}
	return fmt.Sprintf("% x", numbers)
}

func TestOnlyQuestionsReachADisk(t *testing.T) {
	t.Parallel()
	scsi := func(port readOnly, cdb ...byte) {
		_, _ = port.Send(diskcmd.SCSICommand{CDB: append(cdb, make([]byte, 16-len(cdb))...)})
	}
	ata := func(port readOnly, c diskcmd.ATACommand) { _, _ = diskcmd.SendATA(port, c) }
	for name, tc := range map[string]struct {
		send func(readOnly, byte)
		want string
	}{
		"NVMe":      {func(p readOnly, n byte) { _, _ = p.Admin(diskcmd.NVMeCommand{Opcode: n, CDW10: 2}) }, "02 06"},
		"NVMe logs": {func(p readOnly, n byte) { _, _ = diskcmd.LogPage(p, n, 512) }, "02 06 81"},
		"SCSI":      {func(p readOnly, n byte) { scsi(p, n) }, "00 03 12 1a 25 37 4d 5a b7"},
		"LOG SENSE": {func(p readOnly, n byte) { scsi(p, 0x4d, n) }, "00"},
		"SCSI with data": {func(p readOnly, n byte) {
			_, _ = p.Send(diskcmd.SCSICommand{CDB: []byte{n, 0, 0, 0, 0, 0}, Out: []byte{1}})
		}, ""},
		"ATA":              {func(p readOnly, n byte) { ata(p, diskcmd.ATACommand{Command: n}) }, "27 2f 78 b4 ec f8"},
		"SMART":            {func(p readOnly, n byte) { ata(p, diskcmd.ATACommand{Command: 0xb0, Feature: uint16(n)}) }, "d0 d1 d5 da"},
		"the overlay":      {func(p readOnly, n byte) { ata(p, diskcmd.ATACommand{Command: 0xb1, Feature: uint16(n)}) }, "c2"},
		"the size":         {func(p readOnly, n byte) { ata(p, diskcmd.ATACommand{Command: 0x78, Feature: uint16(n)}) }, "00"},
		"sanitize":         {func(p readOnly, n byte) { ata(p, diskcmd.ATACommand{Command: 0xb4, Feature: uint16(n)}) }, "00"},
		"sanitize's count": {func(p readOnly, n byte) { ata(p, diskcmd.ATACommand{Command: 0xb4, Count: uint16(n)}) }, "00"},
		"ATA's protocols":  {func(p readOnly, n byte) { scsi(p, 0x85, min(n, 15)<<1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xec) }, "03 04"},
	} {
		if got := passed(tc.send); got != tc.want {
			t.Errorf("%s: %q get through, want %q", name, got, tc.want)
		}
	}
}

func TestATraceKeepsStatusAndNoSector(t *testing.T) {
	t.Parallel()
	var trace Trace
	trace.Failed("sda", "write 512 bytes at 0", diskcmd.NVMeStatus(0x4286))
	port := trace.Port("sdb", new(counting))
	for i := range 2 * MaxSteps {
		_, _ = port.Send(diskcmd.SCSICommand{CDB: []byte{0x28, 0, 0, 0, byte(i >> 8), byte(i)}, In: make([]byte, 512)})
	}
	for range 1000 {
		_, _ = diskcmd.RequestSense(port)
	}
	steps := trace.Steps()
	first, read, last := steps[0], steps[len(steps)-2], steps[len(steps)-1]
	if len(steps) != MaxSteps || !strings.Contains(first.String(), "sda: write 512 bytes at 0: NVMe status 0x4286") {
		t.Errorf("%d steps, of which the first is %s", len(steps), first)
	}
	if len(read.Data) > 0 || len(last.Data) == 0 || last.Repeats != 999 {
		t.Errorf("the last steps are %s, and %s", read, last)
	}
}
