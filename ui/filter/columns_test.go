package filter

import "testing"

func TestEveryFieldHasAColumn(t *testing.T) {
	t.Parallel()
	m := &Machine{Addresses: []string{"10.0.0.9", "", "10.0.0.1", "10.0.0.9"}, NeedsYou: true, Protected: true, Booted: true,
		Hardware: &Hardware{MemoryBytes: 1536 << 30, GPUs: []GPUs{{Count: 8, ID: "10de:2330"}, {Count: 1, ID: "1002:740f"}},
			Parts: []HardwareParts{{KindNVMe, 2, 3840e9}, {KindSSD, 1, 480_103_981_056}, {KindLink, 1, 25000}, {KindLink, 1, 2500}}}}
	cells := map[string]string{}
	for _, column := range Columns() {
		cells[column.Name] = column.Value(m)
		if got := column.Value(&Machine{}); got != "" {
			t.Errorf("%s is %q for a machine of which nothing is known", column.Name, got)
		}
	}
	for _, name := range fieldNames() {
		if _, found := cells[name]; !found {
			t.Errorf("field %s has no column", name)
		}
	}
	for name, want := range map[string]string{
		"ip": "10.0.0.1, 10.0.0.9", "needs": "attention", "is": "booted, protected", "threads": "", "gpus": "9",
		"memory-mib": "1572864", "nvme": "2", "nvme-gb": "7680", "ssd": "3", "disks-gb": "8160", "hdd": "0", "hdd-gb": "0",
		"links": "2", "speed": "2.5G", "speed-mbps": "2500",
	} {
		if cells[name] != want {
			t.Errorf("%s is %q, want %q", name, cells[name], want)
		}
	}
}
