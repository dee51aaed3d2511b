package inventory

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// A machine with implausibly many of everything yields a report that a node accepts, marked
// incomplete.
func TestAFloodOfHardware(t *testing.T) {
	files := map[string]string{}
	for i := range 2 * maxNICs {
		d := fmt.Sprintf("sys/class/net/e%d%s/", i, strings.Repeat("x", 200))
		files[d+"address"] = fmt.Sprintf("52:54:00:00:%02x:%02x", i>>8, i&255)
		files[d+"device/vendor"] = "0x8086"
	}
	for i := range maxDisks + 50 {
		d := fmt.Sprintf("sys/block/sd%d/", i)
		files[d+"size"] = "2048"
		files[d+"device/model"] = strings.Repeat("M\x1b[2J\u202e", 2000)
		files[d+"device/vendor"] = strings.Repeat("V", 4000)
		files[d+"removable"] = "0"
	}
	inv := Collect(Options{Root: tree(t, files)})
	if len(inv.NICs) != maxNICs || len(inv.Disks) > maxDisks || len(inv.Disks) == 0 || !inv.Truncated {
		t.Errorf("%d NICs and %d disks, truncated %v", len(inv.NICs), len(inv.Disks), inv.Truncated)
	}
	b, err := json.Marshal(inv)
	if err != nil || len(b) > 256<<10 {
		t.Errorf("a report of %d bytes (%v)", len(b), err)
	}
	if strings.ContainsAny(string(b), "\x1b\u202e") || strings.Contains(string(b), strings.Repeat("V", maxString+1)) {
		t.Error("strings were passed on as they are")
	}
}

func TestAControllerWithoutADriverOutlastsTooManyFunctions(t *testing.T) {
	files := map[string]string{"sys/bus/pci/devices/0000:ff:00.0/class": "0x010400"}
	for i := range maxPCI {
		files[fmt.Sprintf("sys/bus/pci/devices/0000:%02x:%02x.0/class", i/32, i%32)] = "0x088000"
	}
	inv := Collect(Options{Root: tree(t, files)})
	if len(inv.WithoutDriver()) != 1 || inv.Truncated {
		t.Errorf("among too many functions: %v, truncated %v", inv.WithoutDriver(), inv.Truncated)
	}
	inv.Disks = make([]wire.Disk, maxReport/diskCost+1)
	fit(&inv)
	if len(inv.WithoutDriver()) != 1 {
		t.Errorf("in too large a report: %v", inv.PCI)
	}
}
