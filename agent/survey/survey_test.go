package survey

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/kmsg"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/recording/recordingtest"
	"github.com/lpmos/lpmos/agent/wire"
)

// inProduction has a bond with a VLAN and a bridge on it, a virtual function, and md, dm and network disks.
func inProduction(t *testing.T) (*recordingtest.Machine, Survey) {
	m := recordingtest.New(t)
	m.SMBIOS("7XK4Q93", "0123456789abcdef", "36B1C9E7")
	m.SATA("sda", m.PCI("0000:00:17.0", "8086:a182", "010601", "ahci"),
		&recordingtest.Disk{Model: "EXAMPLE SSD", Serial: "S45PNC0T612873", WWN: "5002538e41c7d2a9", Sectors: 937703088, PercentUsed: 104})
	m.Symlink("sys/bus/pci/drivers/ahci/module", "sys/module/ahci")
	m.SCSI("sdb", "sys/devices/platform/host9/session1/target9:0:0", "9:0:0:0", "SAN", &recordingtest.Disk{Sectors: 4096})
	m.NVMe("nvme0", "sys/devices/virtual/nvme-fabrics", &recordingtest.Disk{Model: "Remote", Sectors: 4096})
	m.Write("sys/devices/virtual/nvme-fabrics/nvme/nvme0", "transport", "tcp\n")
	for _, name := range []string{"md127", "dm-0", "ublkb0"} {
		m.Write("sys/devices/virtual/block/"+name, "size", "4096\n")
		m.Symlink("sys/block/"+name, "sys/devices/virtual/block/"+name)
	}

	const shared = "b4:96:91:d3:a7:c4"
	first := m.PCI("0000:3b:00.0", "8086:159b", "020000", "ice")
	m.Interface("eno1", first, shared)
	second := m.Interface("eno2", m.PCI("0000:3b:00.1", "8086:159b", "020000", "out-of-tree"), shared)
	m.Write(second, "bonding_slave/perm_hwaddr", "b4:96:91:d3:a7:c5\n")
	for _, name := range []string{"bond0", "bond0.42", "br-customer"} {
		m.Interface(name, "", shared)
	}
	virtual := m.PCI("0000:3b:01.0", "8086:1889", "020000", "iavf")
	m.Symlink(virtual+"/physfn", first)
	m.Interface("eno1v0", virtual, "02:11:22:33:44:55")
	m.Write(m.Interface("eno1r0", first, "02:11:22:33:44:56"), "phys_port_name", "pf0vf0\n")

	recorded := m.Recorded()
	recorded.Probe = unconfigured{Probe: m, permanentMAC: func(string) string { return "" }}
	return m, Survey{Machine: recorded, IsRoot: true}
}

func TestAServerInUseIsShownAsTheBootImageWouldFindIt(t *testing.T) {
	t.Parallel()
	m, s := inProduction(t)
	s.Preview = func(w io.Writer, _ wire.Inventory, _ wire.Readings, devices []Device) {
		_, _ = fmt.Fprintln(w, devices)
	}
	var out strings.Builder
	name := filepath.Join(t.TempDir(), "r.json")
	if err := s.Run(t.Context(), &out, name); err != nil {
		t.Fatal(err)
	}
	t.Log(out.String())
	for _, want := range []string{"serial S45PNC0T612873", "104% of rated endurance used", "health BAD: ", "eno2        b4:96:91:d3:a7:c5",
		"0000:00:17.0 ahci}", "0000:3b:00.1 out_of_tree}]", name} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not printed", want)
		}
	}
	file, _ := os.ReadFile(name)
	r, err := recording.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	inv, _ := r.Replay()
	if len(inv.Disks) != 1 || len(inv.Hidden) != 0 || len(quirks.MACs(&inv)) != 2 || len(inv.NICs) != 2 || len(inv.PCI) != 3 {
		t.Errorf("the replay gives %+v", inv)
	}
	if strings.Contains(string(file), "customer") || strings.Contains(string(file), "S45PNC0T612873") || strings.Contains(out.String(), "NOT ROOT") {
		t.Errorf("the file is %s", file)
	}
	if issued := m.Disks["sda"].Issued(); issued != nil {
		t.Errorf("the disk got %v", issued)
	}
}

func TestWhatIsMissingIsSaidAndNoFileIsOverwritten(t *testing.T) {
	t.Parallel()
	m, s := inProduction(t)
	s.IsRoot = false
	m.Write("dev", "sda", "data")
	var out strings.Builder
	err := s.Run(t.Context(), &out, m.Path("dev/sda"))
	if err == nil || CheckFile(m.Path("dev/sda")) == nil || CheckFile(m.Path("dev/new")) != nil || text(m, "dev/sda") != "data" {
		t.Errorf("a file that exists was taken: %v", err)
	}
	if !strings.HasPrefix(out.String(), "NOT ROOT") || !strings.Contains(out.String(), "does not include the planner") {
		t.Errorf("it prints %s", out.String())
	}
}

func TestTheLogOfAServersWorkIsLeftOut(t *testing.T) {
	t.Parallel()
	kept := aboutHardware([]kmsg.Record{
		{Text: "audit: user=ann"}, {Text: "[UFW BLOCK] IN=eno1"}, {Text: "ata1: SATA link down"}, {Text: "ice 0000:3b:00.0: link up", OfDevice: true},
	})
	if len(kept) != 2 || kept[0].Text != "ata1: SATA link down" {
		t.Errorf("%+v is kept", kept)
	}
}
