package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/efikeys"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// bootCheck returns the verdict for a server with this firmware, an NVMe disk and an Intel NIC.
func bootCheck(inv wire.Inventory, facts wire.ImageFacts) wire.Finding {
	const mac = "52:54:00:00:00:01"
	inv.CPU.Arch = "amd64"
	inv.Disks = []wire.Disk{{Name: "nvme0n1", Serial: "ONE", SizeBytes: 100e9, LogicalSector: 512, Path: "pci-0000:01:00.0-nvme-1"}}
	inv.NICs = []wire.NIC{{Name: "eth0", MAC: mac, Driver: "igb", Bus: "0000:02:00.0", Link: true}}
	inv.PCI = []wire.PCIDevice{
		{Address: "0000:01:00.0", Vendor: "1b36", Device: "0010", Class: "010802", Driver: "nvme"},
		{Address: "0000:02:00.0", Vendor: "8086", Device: "1521", Class: "020000", Driver: "igb"},
	}
	img := &planning.Image{Name: "os", SizeBytes: 1 << 30, Sector: 512, Arch: "amd64", Facts: &facts}
	return *planner.Fits(&planning.Machine{Name: "web1", AgentMAC: mac, Inventory: &inv}, img)
}

func TestRealSignaturesAreComparedWithTheMachinesKeys(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	testkit.Need(t, "openssl", "sbsign", "/usr/lib/shim/shimx64.efi", "/usr/lib/shim/fbx64.efi.signed")
	dir := t.TempDir()
	script := exec.Command("sh", "-ec", `
		for ca in ca twin; do
			openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=Acme -keyout $ca.key -outform DER -out $ca
		done
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=Signer -CA ca -CAkey ca.key -keyout key -out cert
		sbsign --key key --cert cert --output shim /usr/lib/shim/shimx64.efi
		cp /usr/lib/shim/fbx64.efi.signed debian
		cp /usr/lib/shim/fbx64.efi unsigned
		cp debian modified
		printf changed | dd of=modified bs=1 seek=30000 conv=notrunc`)
	script.Dir = dir
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		check(t, err)
		return b
	}
	for _, c := range []struct{ db, secondStage, want string }{
		{"ca", "debian", "could not be traced to a kernel"}, // so both signatures are trusted
		{"twin", "debian", "BOOTX64.EFI in image os: it is signed by Acme, whose key is not in the firmware's db"},
		{"ca", "modified", "grubx64.efi in image os: it was modified"},
		{"ca", "unsigned", "grubx64.efi in image os: it is not signed"},
		{"ca", "", "grubx64.efi, which is missing"},
	} {
		files := map[string]string{"BOOT/BOOTX64.EFI": string(read("shim"))}
		if c.secondStage != "" {
			files["BOOT/grubx64.efi"] = string(read(c.secondStage))
		}
		facts, _ := factsOfDisk(t, "", espWith(t, files))
		inv := wire.Inventory{Firmware: wire.Firmware{Mode: "uefi", SecureBoot: true},
			SecureBootKeys: &wire.SecureBootKeys{}, SBATLevel: &wire.SBATLevel{}}
		efikeys.Add(&inv.SecureBootKeys.DB, efikeys.TypeX509, read(c.db))
		if got := finding.Text(bootCheck(inv, facts)); !strings.Contains(got, c.want) {
			t.Errorf("db %q, second stage %q: got %q, want %q", c.db, c.secondStage, got, c.want)
		}
	}
}
