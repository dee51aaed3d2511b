package checkup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// server is a healthy machine with 16 DIMMs, two disks and two cables.
func server(n int, changes ...func(*fleet.Machine)) *fleet.Machine {
	inv := &wire.Inventory{System: wire.System{Vendor: "ACME", Product: "R1"}, Firmware: wire.Firmware{Version: "2.1"}, BMC: &wire.BMC{Firmware: "6.1"},
		CPU:    wire.CPU{Model: "Fast", Sockets: 2, Cores: 32, Threads: 64},
		Memory: wire.Memory{DIMMs: slices.Repeat([]wire.DIMM{{SizeBytes: 16 << 30, SpeedMTs: 3200}}, 16)}}
	readings := &fleet.DatedReadings{Readings: wire.Readings{Memory: wire.MemoryHealth{Grade: wire.GradeGood}}}
	for _, part := range []string{"a", "b"} {
		disk := wire.Disk{Serial: part, Model: "P5", Firmware: "1A", Transport: "nvme", SizeBytes: 960e9}
		inv.Disks, inv.NICs = append(inv.Disks, disk), append(inv.NICs, wire.NIC{MAC: part, Driver: "ice", Firmware: "4.4"})
		readings.Disks = append(readings.Disks, wire.DiskHealth{Disk: disk.ID(), Grade: wire.GradeGood, Celsius: new(n)})
		readings.Ports = append(readings.Ports, wire.Port{MAC: part, Link: true, SpeedMbps: 25000, Grade: wire.GradeGood,
			Neighbour: &wire.Neighbour{Switch: "leaf-1", Chassis: "1", Port: part}})
	}
	m := &fleet.Machine{ID: fmt.Sprint(n), Name: fmt.Sprint("web-", n), Inventory: inv, Readings: readings}
	for _, change := range changes {
		change(m)
	}
	return m
}

func dimms(n int) func(*fleet.Machine) {
	return func(m *fleet.Machine) { m.Inventory.Memory.DIMMs = m.Inventory.Memory.DIMMs[:n] }
}
func usual(*fleet.Machine)      {}
func oneDisk(m *fleet.Machine)  { m.Inventory.Disks = m.Inventory.Disks[:1] }
func oldBIOS(m *fleet.Machine)  { m.Inventory.Firmware.Version = "2.0" }
func noCable(m *fleet.Machine)  { m.Readings.Ports[1] = wire.Port{MAC: "b"} }
func slowLink(m *fleet.Machine) { m.Readings.Ports[1].SpeedMbps = 10000 }
func storage(m *fleet.Machine) {
	m.Inventory.Disks = append(m.Inventory.Disks, slices.Repeat([]wire.Disk{{Rotational: true, SizeBytes: 8e12}}, 12)...)
}

// some are so many machines with one change.
type some struct {
	n      int
	change func(*fleet.Machine)
}

func differencesOf(groups ...some) string {
	var machines []*fleet.Machine
	for _, group := range groups {
		for range group.n {
			machines = append(machines, server(len(machines)+1, group.change))
		}
	}
	found := Differences(machines)
	var all []string
	for _, m := range machines {
		all = append(all, found[m.ID]...)
	}
	return strings.Join(all, "\n")
}

func gpus(n int) func(*fleet.Machine) {
	return func(m *fleet.Machine) {
		m.Inventory.PCI = slices.Repeat([]wire.PCIDevice{{Vendor: "10de", Device: "2330", Class: "030200"}}, n)
	}
}

func TestAMissingGPUIsNamed(t *testing.T) {
	t.Parallel()
	for have, want := range map[int]string{7: "7", 1: "1", 0: "no GPU"} {
		if got := differencesOf(some{11, gpus(8)}, some{1, gpus(have)}); got != "11 of 12 have 8 GPUs of type NVIDIA 10de:2330; web-12 has "+want {
			t.Errorf("with %d: %q", have, got)
		}
	}
}

func TestWhatABMCAndTheFirmwareAddIsNoDifference(t *testing.T) {
	t.Parallel()
	clutter := func(m *fleet.Machine) {
		inv := m.Inventory
		inv.NICs = append(inv.NICs, wire.NIC{MAC: "c", Driver: "cdc_ether", Firmware: "CDC", Link: true})
		inv.PCI = []wire.PCIDevice{{Vendor: "1a03", Device: "2000", Class: "030000"}}
		inv.Memory.DIMMs = append(inv.Memory.DIMMs, wire.DIMM{SizeBytes: 16 << 20, SpeedMTs: 33})
	}
	if got := differencesOf(some{11, usual}, some{1, clutter}); got != "" {
		t.Error(got)
	}
	if got, want := fmt.Sprint(Hardware(server(1, clutter))), fmt.Sprint(Hardware(server(1))); got != want {
		t.Errorf("a filter sees %s, want %s", got, want)
	}
}

func TestOneOfTwelveIsNamed(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*fleet.Machine){
		"16 DIMMs of 16 GiB; web-12 has 15":                                            dimms(15),
		"2 NVMe disks of 960 GB; web-12 has 1":                                         oneDisk,
		"BIOS 2.1; web-12 has 2.0":                                                     oldBIOS,
		"2 links of 25 Gbit/s; web-12 has 1":                                           noCable,
		"2 links of 25 Gbit/s; web-12 has 1 link of 25 Gbit/s and 1 link of 10 Gbit/s": slowLink,
		"BMC firmware 6.1; web-12 has 5":                                               func(m *fleet.Machine) { m.Inventory.BMC.Firmware = "5" },
		"P5 disks with firmware 1A; web-12 has 0B and 1A":                              func(m *fleet.Machine) { m.Inventory.Disks[1].Firmware = "0B" },
		"ice NICs with firmware 4.4; web-12 has 3 and 4.4":                             func(m *fleet.Machine) { m.Inventory.NICs[0].Firmware = "3" },
		"2 threads per core; web-12 has 1 thread per core":                             func(m *fleet.Machine) { m.Inventory.CPU.Threads = 32 },
		"2 × Fast with 32 cores; web-12 has 2 × Slow with 32 cores":                    func(m *fleet.Machine) { m.Inventory.CPU.Model = "Slow" },
	} {
		if got := differencesOf(some{11, usual}, some{1, change}); got != "11 of 12 have "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNobodyIsNamedWithoutCause(t *testing.T) {
	t.Parallel()
	for name, groups := range map[string][]some{
		"two machines":               {{1, usual}, {1, dimms(15)}},
		"three that are all unlike":  {{1, usual}, {1, dimms(8)}, {1, storage}},
		"two configurations":         {{30, usual}, {10, dimms(12)}},
		"a pair with more disks":     {{38, usual}, {2, storage}},
		"a pair with half the DIMMs": {{38, usual}, {2, dimms(8)}},
		"four with one disk":         {{36, usual}, {4, oneDisk}},
		"another delivery":           {{500, usual}, {12, oldBIOS}},
		"half and half":              {{6, usual}, {6, slowLink}},
		"another model":              {{11, usual}, {1, func(m *fleet.Machine) { oneDisk(m); m.Inventory.System.Product = "R2" }}},
		"no readings yet":            {{11, usual}, {1, func(m *fleet.Machine) { m.Readings = nil }}},
		"not reported yet":           {{11, usual}, {1, func(m *fleet.Machine) { m.Inventory = nil }}},
		"disks of a second source":   {{11, usual}, {1, func(m *fleet.Machine) { m.Inventory.Disks[0].Model, m.Inventory.Disks[0].Firmware = "Q6", "7" }}},
		"virtual media": {{11, usual}, {1, func(m *fleet.Machine) {
			m.Inventory.Disks = append(m.Inventory.Disks, wire.Disk{Transport: "usb", SizeBytes: 1e9})
		}}},
	} {
		if got := differencesOf(groups...); got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAMachineIsHeldAgainstItsOwnConfiguration(t *testing.T) {
	t.Parallel()
	got := differencesOf(some{30, usual}, some{2, dimms(15)}, some{4, storage}, some{1, func(m *fleet.Machine) { storage(m); m.Inventory.Disks = m.Inventory.Disks[:13] }})
	want := "30 of 32 have 16 DIMMs of 16 GiB; web-31 has 15\n30 of 32 have 16 DIMMs of 16 GiB; web-32 has 15\n" +
		"4 of 5 have 12 hard disks of 8 TB and 2 NVMe disks of 960 GB; web-37 has 11 hard disks of 8 TB and 2 NVMe disks of 960 GB"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := differencesOf(some{2, usual}, some{1, oneDisk}); !strings.HasPrefix(got, "2 of 3 have") {
		t.Errorf("of three machines: %q", got)
	}
}

func BenchmarkDifferencesOf10000(b *testing.B) {
	var machines []*fleet.Machine
	for n := range 10_000 {
		machines = append(machines, server(n))
	}
	for b.Loop() {
		Differences(machines)
	}
}

func TestHealth(t *testing.T) {
	t.Parallel()
	bad := wire.Trial{Grade: wire.GradeBad, Reason: "it fails"}
	for _, c := range []struct {
		name   string
		change func(*fleet.Machine)
		want   wire.Grade
	}{
		{"all is well", usual, wire.GradeGood},
		{"no cable", noCable, wire.GradeGood},
		{"no readings", func(m *fleet.Machine) { m.Readings = nil }, wire.GradeUnknown},
		{"a disk behind a RAID controller", func(m *fleet.Machine) { m.Readings.Disks[1].Grade = wire.GradeUnknown }, wire.GradeUnknown},
		{"a bad disk", func(m *fleet.Machine) { m.Readings.Disks[1].Grade = wire.GradeBad }, wire.GradeBad},
		{"a bad disk that was taken out", func(m *fleet.Machine) { m.Readings.Disks[1].Grade = wire.GradeBad; oneDisk(m) }, wire.GradeGood},
		{"a bad link", func(m *fleet.Machine) { m.Readings.Ports[1].Grade = wire.GradeBad }, wire.GradeBad},
		{"a failed test", func(m *fleet.Machine) { m.Checked = &fleet.DatedCheck{CheckResult: wire.CheckResult{Memory: bad}} }, wire.GradeBad},
		{"a critical BMC", func(m *fleet.Machine) { m.Readings, m.Power.Critical = nil, true }, wire.GradeBad},
	} {
		m := server(1, c.change)
		if got := Health(m); got != c.want || (len(Faults(m)) == 1) != (got == wire.GradeBad) {
			t.Errorf("%s: %s, with faults %q", c.name, got, Faults(m))
		}
	}
}

func TestBondsThatDoNotFit(t *testing.T) {
	t.Parallel()
	second := func(n wire.Neighbour) func(*fleet.Machine) {
		return func(m *fleet.Machine) { m.Readings.Ports[0].Neighbour.VLAN, m.Readings.Ports[1].Neighbour = 10, &n }
	}
	single, elsewhere := second(wire.Neighbour{Switch: "leaf-1", Chassis: "1", Port: "b", Aggregated: new(false)}), second(wire.Neighbour{Switch: "leaf-2", Chassis: "2"})
	for _, c := range []struct {
		mode   string
		change func(*fleet.Machine)
		want   string
	}{
		{lacp, usual, ""},
		{lacp, func(m *fleet.Machine) { m.Readings.Ports[1].Neighbour, m.Readings.Ports[1].SpeedMbps = nil, 0 }, ""},
		{lacp, noCable, "has a cabling problem: NIC b has no link"},
		{"active-backup", slowLink, "has a cabling problem: the link speeds differ (25 Gbit/s and 10 Gbit/s)"},
		{lacp, single, "may not work: it uses LACP, but the switch reports no link aggregation on leaf-1 port b"},
		{"active-backup", single, ""},
		{lacp, second(wire.Neighbour{Chassis: "1", VLAN: 20}), "has a cabling problem: the switch ports are in different VLANs (10 and 20)"},
		{lacp, elsewhere, "may not work: its NICs connect to different switches (leaf-1 and leaf-2), and LACP across switches requires MLAG"},
		{"active-backup", elsewhere, ""},
	} {
		got := strings.Join(Bond{"bond0", c.mode, []string{"a", "b"}}.Misfits(server(1, c.change)), "\n")
		if strings.TrimPrefix(got, "bond bond0 ") != c.want {
			t.Errorf("%s: got %q, want %q", c.mode, got, c.want)
		}
	}
}
