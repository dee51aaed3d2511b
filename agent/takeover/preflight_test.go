package takeover

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/recording/recordingtest"
	"github.com/lpmos/lpmos/agent/wire"
)

const uplinkMAC = "02:00:00:00:00:01"

// hypervisor has an uplink, a Wi-Fi NIC, a SATA disk and an NVMe drive.
func hypervisor(t *testing.T) *recordingtest.Machine {
	m := recordingtest.New(t)
	uplink := m.PCI("0000:01:00.0", "10ec:8125", "020000", "r8125")
	m.Write(uplink, "modalias", "pci:v000010ECd00008125sv0\n")
	m.Interface("eno1", uplink, uplinkMAC)
	m.Interface("wlan0", m.PCI("0000:02:00.0", "8086:2723", "028000", "iwlwifi"), "02:00:00:00:00:02")
	sata := m.PCI("0000:00:17.0", "8086:a182", "010601", "ahci")
	m.Write(sata, "modalias", "pci:v00008086d0000A182sv0\n")
	m.SATA("sda", sata, &recordingtest.Disk{Serial: "SATA1", Sectors: 1 << 20})
	m.Symlink(m.Resolve("sys/block/sda/device")+"/driver", "sys/bus/scsi/drivers/sd")
	m.NVMe("nvme0", m.PCI("0000:03:00.0", "144d:a808", "010802", "nvme"), &recordingtest.Disk{Serial: "NVME1", Sectors: 1 << 20})
	return m
}

func TestDriversAreCheckedAgainstTheBootImage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(wire.BootDrivers)
		refusal string
	}{
		"the kernel's driver has another name": {func(wire.BootDrivers) {}, ""},
		"no driver for the uplink":             {func(d wire.BootDrivers) { delete(d, "r8169") }, "no connectivity on NIC eno1"},
		"no driver for a SATA controller":      {func(d wire.BootDrivers) { delete(d, "ahci") }, "--module ahci"},
		"no driver for an NVMe drive":          {func(d wire.BootDrivers) { delete(d, "nvme") }, "would not detect disk nvme0n1"},
		"a driver that is built in":            {func(d wire.BootDrivers) { d["ahci"] = nil }, ""},
		"a device newer than its driver":       {func(d wire.BootDrivers) { d["ahci"] = []string{"pci:v00001022*"} }, "ahci driver in the boot image does not support this device"},
	} {
		image := wire.BootDrivers{"r8169": {"pci:v000010ECd00008125sv*"}, "ahci": {"pci:v00008086d*"}, "nvme": {"pci:*bc01sc08*"}}
		c.change(image)
		host := linux{probe: hypervisor(t)}
		answer := wire.TakeoverAnswer{Inventory: host.Inventory()}
		answer.Inventory.Uplink = &wire.Uplink{Cards: []string{uplinkMAC}}

		err := checkDrivers(&answer, host.Devices(answer.Inventory), image)
		if c.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: got %v, want a refusal with %q", name, err, c.refusal)
			}
			continue
		}
		macs := quirks.MACs(&answer.Inventory)
		if err != nil || !slices.Equal(macs, []string{uplinkMAC}) || len(answer.Notes) != 1 {
			t.Errorf("%s: got error %v, NICs %v and notes %q; want only the uplink, and a note about wlan0", name, err, macs, answer.Notes)
		}
	}
}

func TestAConfiguredNICNeedsADriverEvenIfItIsNotTheUplink(t *testing.T) {
	t.Parallel()
	host := linux{probe: hypervisor(t)}
	answer := wire.TakeoverAnswer{Inventory: host.Inventory()}
	answer.Inventory.Uplink = &wire.Uplink{Cards: []string{"02:00:00:00:00:02"}}
	answer.Inventory.Host = &wire.Host{Network: &wire.HostNetwork{Links: []wire.HostLink{{Cards: []string{uplinkMAC}}}}}
	err := checkDrivers(&answer, host.Devices(answer.Inventory), wire.BootDrivers{"ahci": nil, "nvme": nil, "iwlwifi": nil})
	if err == nil || !strings.Contains(err.Error(), "would not detect NIC eno1") {
		t.Errorf("got %v, want a refusal that names eno1", err)
	}
}

func TestTheBootedAgentSkipsWhatTheRunningOSCannotSee(t *testing.T) {
	t.Parallel()
	m := hypervisor(t)
	m.PCI("0000:10:00.0", "8086:1521", "020000", "vfio-pci")
	m.PCI("0000:11:00.0", "1000:005d", "010400", "pci-stub")
	m.PCI("0000:12:00.0", "8086:a12f", "0c0330", "pciback")
	m.PCI("0000:13:00.0", "1000:0097", "010700", "")
	m.PCI("0000:14:00.0", "8086:1234", "088000", "")
	m.Symlink(m.PCI("0000:15:00.0", "8086:1521", "020000", "igb")+"/net", "sys/empty")
	host := linux{probe: m}
	inv := host.Inventory()
	if len(inv.Hidden) != 0 {
		t.Errorf("got hidden storage %+v, want none, as the booted agent reports for a controller without a driver", inv.Hidden)
	}

	hidden := host.Devices(inv).Hidden
	notes := strings.Join(hiddenNotes(hidden), "\n")
	for _, want := range []string{"0000:10:00.0 is passed through", "(pci_stub); its disks are not in the review", "0000:15:00.0 is in another network"} {
		if !strings.Contains(notes, want) {
			t.Errorf("got the notes\n%s\nwant %q", notes, want)
		}
	}

	boot.SkipPCI(m.Path("sys"), boot.ParseCmdline(withSkipped("quiet", hidden)).SkipPCI, t.Logf)
	var got []string
	for _, function := range inv.PCI {
		if host.text(pciDir+function.Address+"/driver_override") == "none" {
			got = append(got, function.Address)
		}
	}
	want := []string{"0000:10:00.0", "0000:11:00.0", "0000:12:00.0", "0000:13:00.0", "0000:15:00.0"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v skipped, want %v", got, want)
	}
}

func TestAShutdownThatNeedsKexecToolsIsRefusedWithoutThem(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		systemd int
		files   []string
		refused bool
	}{
		{245, nil, true},
		{245, []string{"sbin/kexec"}, false},
		{246, nil, false},
		{0, nil, false},
		{252, []string{"run/initramfs/.need_shutdown"}, true},
		{252, []string{"run/initramfs/.need_shutdown", "usr/sbin/kexec"}, false},
	} {
		m := recordingtest.New(t)
		for _, file := range c.files {
			m.Write("", file, "")
		}
		err := linux{probe: m}.checkKexecTools(c.systemd)
		if (err != nil) != c.refused {
			t.Errorf("systemd %d with %v: got %v, want refused = %t", c.systemd, c.files, err, c.refused)
		}
	}
}
