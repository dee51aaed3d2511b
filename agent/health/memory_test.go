package health

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func modules(count int, gibEach float64, kind string) []wire.DIMM {
	return slices.Repeat([]wire.DIMM{{SizeBytes: uint64(gibEach * gib), Type: kind}}, count)
}

func TestMissingMemory(t *testing.T) {
	const good, bad, unknown = wire.GradeGood, wire.GradeBad, wire.GradeUnknown
	for name, c := range map[string]struct {
		modules []wire.DIMM
		total   float64
		grade   wire.Grade
		missing uint64
	}{
		"a small guest":          {modules(1, 0.5, "RAM"), 0.42, good, 0},
		"a server":               {modules(16, 16, "DDR4"), 251.5, good, 0},
		"a large server":         {modules(32, 128, "DDR5"), 4029, good, 0},
		"many small modules":     {modules(48, 8, "DDR4"), 375, good, 0},
		"graphics take 2 GiB":    {modules(2, 4, "DDR4"), 5.7, good, 0},
		"a flash chip is listed": {append(modules(2, 16, "DDR4"), modules(1, 0.01, "")...), 31.1, good, 0},
		"one of 16 is out":       {modules(16, 16, "DDR4"), 235.7, bad, 16},
		"one of 48 is out":       {modules(48, 32, "DDR5"), 1479, bad, 32},
		"three of 16 are out":    {modules(16, 16, "DDR4"), 204, bad, 48},
		"one of 2 is out":        {modules(2, 16, "DDR4"), 15.4, bad, 16},
		"one of 4 is out":        {modules(4, 16, "DDR4"), 46.8, bad, 16},
		"mirroring":              {modules(16, 16, "DDR4"), 125.5, unknown, 128},
		"sparing":                {modules(24, 16, "DDR4"), 282.5, unknown, 96},
		"persistent memory":      {append(modules(12, 16, "DDR4"), modules(2, 128, "")...), 187.5, unknown, 256},
		"no modules listed":      {nil, 16, unknown, 0},
		"too few listed":         {modules(1, 16, "DDR4"), 31, unknown, 0},
	} {
		got := gradeMemory(wire.Memory{TotalBytes: uint64(c.total * gib), DIMMs: c.modules}, nil, MemoryErrors{})
		if got.Grade != c.grade || got.MissingBytes != c.missing*gib {
			t.Errorf("%s: %s (%s) with %d GiB missing", name, got.Grade, got.Reason, got.MissingBytes/gib)
		}
	}
}

func TestMemoryThatGraphicsReserveIsNoFault(t *testing.T) {
	display := func(address, vendor string) wire.PCIDevice {
		return wire.PCIDevice{Address: address, Vendor: vendor, Class: "030000"}
	}
	usb := wire.PCIDevice{Address: "0000:05:00.3", Vendor: "1022", Class: "0c0330"}
	for name, c := range map[string]struct {
		modules []wire.DIMM
		total   float64
		pci     []wire.PCIDevice
		grade   wire.Grade
	}{
		"soldered":              {modules(4, 4, "LPDDR5"), 11.5, nil, wire.GradeUnknown},
		"a Ryzen":               {modules(2, 8, "DDR4"), 7.6, []wire.PCIDevice{display("0000:05:00.0", "1002"), usb}, wire.GradeUnknown},
		"an older AMD":          {modules(2, 2, "DDR3"), 1.9, []wire.PCIDevice{display("0000:00:01.0", "1002")}, wire.GradeUnknown},
		"Intel takes 2 GiB":     {modules(4, 2, "DDR4"), 5.8, []wire.PCIDevice{display("0000:00:02.0", "8086")}, wire.GradeUnknown},
		"Intel takes no 16 GiB": {modules(4, 16, "DDR4"), 46.8, []wire.PCIDevice{display("0000:00:02.0", "8086")}, wire.GradeBad},
		"a card has its own":    {modules(4, 16, "DDR4"), 46.8, []wire.PCIDevice{display("0000:03:00.0", "1002"), usb}, wire.GradeBad},
		"so has a BMC":          {modules(4, 16, "DDR4"), 46.8, []wire.PCIDevice{display("0000:00:03.0", "1a03")}, wire.GradeBad},
	} {
		got := gradeMemory(wire.Memory{TotalBytes: uint64(c.total * gib), DIMMs: c.modules}, c.pci, MemoryErrors{})
		if got.Grade != c.grade || strings.Contains(got.Reason, "graphics") != (c.grade == wire.GradeUnknown) {
			t.Errorf("%s: %s (%s)", name, got.Grade, got.Reason)
		}
	}
}

func TestErrorsOfMemoryNameTheirModule(t *testing.T) {
	r := readerOf(t, nil)
	inv := wire.Inventory{Memory: wire.Memory{TotalBytes: 15 * gib, DIMMs: modules(1, 16, "DDR4")}}
	if got := r.Read(t.Context(), inv).Memory; got != (wire.MemoryHealth{Grade: wire.GradeGood}) {
		t.Errorf("without counters: %+v", got)
	}
	writeFiles(t, filepath.Join(r.root, "sys/devices/system/edac/mc"), map[string]string{
		"mc0/ce_count": "2", "mc0/dimm0/dimm_label": "A1", "mc0/dimm0/dimm_ce_count": "0",
		"mc1/ce_count": "3", "mc1/ue_count": "1", "mc1/rank2/dimm_label": "B2", "mc1/rank2/dimm_ce_count": "3",
	})
	got := r.Read(t.Context(), inv).Memory
	if got.Grade != wire.GradeBad || !got.Counted || !strings.HasSuffix(got.Reason, "1 uncorrected error and 5 corrected errors in B2") {
		t.Errorf("got %+v", got)
	}
}
