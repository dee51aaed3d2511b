package boot

import (
	"maps"
	"syscall"
	"testing"
)

// spcrOf builds a table for an I/O port (space 1) or memory (0), with the given speed code.
func spcrOf(space byte, port uint16, speed byte) []byte {
	b := make([]byte, 80)
	copy(b, "SPCR")
	b[40], b[41], b[44], b[45], b[58] = space, 8, byte(port), byte(port>>8), speed
	return b
}

func TestTheLineThatFirmwareShows(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		about string
		table []byte
		name  string
		speed uint32
	}{
		{"COM2, as a BMC's serial over LAN often is", spcrOf(1, 0x2f8, 7), "ttyS1", syscall.B115200},
		{"COM3 at a speed of its own", spcrOf(1, 0x3e8, 4), "ttyS2", syscall.B19200},
		{"a speed that is not told", spcrOf(1, 0x3f8, 0), "ttyS0", syscall.B115200},
		{"a port in memory, as on arm64", spcrOf(0, 0x2f8, 7), "", 0},
		{"a port that no PC has", spcrOf(1, 0x1234, 7), "", syscall.B115200},
		{"no table", nil, "", 0},
		{"half a table", spcrOf(1, 0x2f8, 7)[:58], "", 0},
	} {
		if name, speed := firmwareLine(c.table); name != c.name || speed != c.speed {
			t.Errorf("%s: %q at %d, want %q at %d", c.about, name, speed, c.name, c.speed)
		}
	}
}

func TestBothSerialPortsOfAPCAreWritten(t *testing.T) {
	t.Parallel()
	if got := bmcLines(nil, "amd64"); !maps.Equal(got, map[string]uint32{"ttyS0": syscall.B115200, "ttyS1": syscall.B115200}) {
		t.Errorf("without a table: %v", got)
	}
	if got := bmcLines(spcrOf(1, 0x2f8, 4), "amd64"); got["ttyS1"] != syscall.B19200 {
		t.Errorf("the firmware's speed is not used: %v", got)
	}
	if got := bmcLines(nil, "arm64"); len(got) > 0 {
		t.Errorf("on arm64, where other devices hang on such lines: %v", got)
	}
}

func FuzzSPCR(f *testing.F) {
	f.Add(spcrOf(1, 0x2f8, 7))
	f.Fuzz(func(t *testing.T, table []byte) {
		if name, speed := firmwareLine(table); name != "" && speed == 0 {
			t.Errorf("%s has no speed", name)
		}
	})
}
