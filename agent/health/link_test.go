package health

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestGradesOfLinks(t *testing.T) {
	const good, bad, unknown = wire.GradeGood, wire.GradeBad, wire.GradeUnknown
	type files = map[string]string
	for name, c := range map[string]struct {
		files  files
		driver string
		common int
		speed  int
		grade  wire.Grade
		reason string
	}{
		"as fast as can be":  {nil, "igb", 1000, 1000, good, ""},
		"a silent other end": {nil, "ice", 0, 1000, good, ""},
		"a broken pair":      {files{"speed": "100"}, "igc", 2500, 100, bad, "at 100 Mbit/s, though both ends offer 2.5 Gbit/s"},
		"half duplex":        {files{"duplex": "half"}, "igb", 0, 1000, bad, "half duplex"},
		"damaged frames":     {files{"statistics/rx_crc_errors": "40"}, "igb", 0, 1000, bad, "40 damaged frames"},
		"a few of them":      {files{"statistics/rx_crc_errors": "3"}, "igb", 0, 1000, good, ""},
		"few among many":     {files{"statistics/rx_crc_errors": "40", "statistics/rx_packets": "90000000"}, "igb", 0, 1000, good, ""},
		"virtio":             {files{"speed": "-1", "duplex": "unknown"}, "virtio_net", 0, 0, unknown, "does not report its link speed"},
		"a USB adapter":      {files{"speed": "425", "duplex": "half"}, "cdc_ether", 0, 0, unknown, "USB"},
		"no cable":           {files{"carrier": "0"}, "igb", 0, 0, unknown, "no link"},
	} {
		r := readerOf(t, nil)
		r.commonSpeed = func(string) int { return c.common }
		dir := filepath.Join(r.root, "sys/class/net/eth0")
		writeFiles(t, dir, files{"carrier": "1", "speed": "1000", "duplex": "full", "statistics/rx_packets": "5000"})
		writeFiles(t, dir, c.files)
		got := r.Read(t.Context(), wire.Inventory{NICs: []wire.NIC{{Name: "eth0", MAC: "m", Driver: c.driver, Boot: true}}}).Ports[0]
		if got.MAC != "m" || got.SpeedMbps != c.speed || got.Grade != c.grade || !strings.Contains(got.Reason, c.reason) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
