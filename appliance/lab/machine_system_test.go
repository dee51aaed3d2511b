//go:build system

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// With a real dnsmasq on the wire machines have an address from it, while the
// node runs beside it.
func TestExternalDHCP(t *testing.T) {
	testkit.Guests(t, 1)
	r := testRack(t, Options{MemoryMB: 128, DiskBytes: 1 << 20, ExternalDHCP: true})
	ctx := patience(t)
	m, err := r.Client().WaitSerial(ctx, "m1", `net0: 10\.77\.0\.\d+/255`, 0)
	if err != nil {
		t.Fatal(err)
	}
	leases, err := os.ReadFile(filepath.Join(r.dir, "dnsmasq.leases"))
	if err != nil || !strings.Contains(string(leases), "52:54:00:77:00:01") {
		t.Errorf("m1 says %q, but dnsmasq's leases (%v) are:\n%s", m.Text, err, leases)
	}
}

// QEMU takes every kind of machine there is.
func TestEveryKindOfMachineStarts(t *testing.T) {
	tests := map[string]Options{
		"nvme":   {DiskBus: "nvme", Disks: 3},
		"ahci":   {DiskBus: "ahci", Disks: 6, NIC: "e1000"},
		"scsi":   {DiskBus: "scsi", Disks: 2, NIC: "e1000e"},
		"server": {BMC: true, RTC: "1970-01-01", CPUs: 4, Firmware: []string{"uefi"}},
	}
	for name, o := range tests {
		t.Run(name, func(t *testing.T) {
			o.MemoryMB, o.DiskBytes = 128, 1<<20
			testkit.Guests(t, 1)
			r := testRack(t, o)
			answer, err := r.Client().QMP(patience(t), "m1", "query-status", nil)
			if err != nil || !strings.Contains(string(answer), `"running"`) {
				t.Errorf("machine is %s, %v; want it running", answer, err)
			}
			// Without a display adapter, the GRUB of Debian's cloud image hangs.
			devices, err := r.Client().QMP(patience(t), "m1", "query-pci", nil)
			if err != nil || !strings.Contains(string(devices), "VGA controller") {
				t.Errorf("its devices are %s, %v; want a display adapter", devices, err)
			}
		})
	}
}

// A BIOS machine on a wire with no DHCP server reaches iPXE, and all it says
// is on its console and in its logs. Then the plug is pulled.
func TestMachineReachesFirmware(t *testing.T) {
	testkit.Guests(t, 1)
	r := testRack(t, Options{MemoryMB: 128, DiskBytes: 1 << 20})
	ctx := patience(t)
	c := r.Client()
	banner, err := c.WaitSerial(ctx, "m1", `iPXE \(http`, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%.1fs: %s", banner.Elapsed, banner.Text)
	// The card in the machine is the one on the tap.
	if _, err := c.WaitSerial(ctx, "m1", `52:54:00:77:00:01`, 0); err != nil {
		t.Fatal(err)
	}
	m, err := c.Machine(ctx, "m1")
	if err != nil {
		t.Fatal(err)
	}
	if !m.Power || m.PID == 0 || m.Since.IsZero() {
		t.Errorf("machine is %+v, want it to have power", m)
	}
	timed, err := os.ReadFile(filepath.Join(m.Dir, "serial.timed.log"))
	if err != nil || !strings.Contains(string(timed), banner.Text) {
		t.Errorf("timed log (%v) lacks %q:\n%s", err, banner.Text, timed)
	}

	before := m.Lines
	if err := c.Reset(ctx, "m1"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.WaitSerial(ctx, "m1", `iPXE \(http`, before); err != nil {
		t.Fatal(err)
	}
	if err := c.PowerOff(ctx, "m1"); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(m.PID, 0); err != syscall.ESRCH {
		t.Errorf("QEMU %d after power off: %v, want no such process", m.PID, err)
	}
}

// A UEFI machine reaches the iPXE in its card's ROM, or OVMF's own PXE when
// told so.
func TestUEFIReachesNetworkBoot(t *testing.T) {
	tests := map[string]struct {
		native bool
		want   string
	}{
		"iPXE ROM":   {false, `iPXE \d`},
		"native PXE": {true, `Start PXE over IPv4`},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			testkit.Guests(t, 1)
			r := testRack(t, Options{Firmware: []string{"uefi"}, NativePXE: tt.native, MemoryMB: 256, DiskBytes: 1 << 20})
			ctx := patience(t)
			m, err := r.Client().WaitSerial(ctx, "m1", tt.want, 0)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%.1fs: %s", m.Elapsed, m.Text)
		})
	}
}
