package osimage

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestGPTIsAsSgdiskWantsIt(t *testing.T) {
	testkit.Need(t, "sgdisk")
	const size = 64 * mib
	b := &builder{name: "test", sector: 512}
	path := filepath.Join(t.TempDir(), "disk")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
	err = disk.WriteGPT(f, size, 512, b.guid("disk"), make([]byte, 440), []disk.Partition{
		{Kind: disk.TypeBIOSBoot, Unique: b.guid("a"), Label: "BIOS boot", Start: align, Size: align},
		{Kind: disk.TypeESP, Unique: b.guid("b"), Label: "EFI system", Start: 2 * align, Size: 8 * mib},
		{Kind: disk.TypeLinux, Unique: b.guid("c"), Label: "root", Start: 16 * mib, Size: 44 * mib},
	})
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("sgdisk", "-v", "-i", "3", path).CombinedOutput()
	for _, want := range []string{"No problems found", strings.ToUpper(b.uuid("c")), strings.ToUpper(disk.TypeLinux.String()), "First sector: 32768", "Partition name: 'root'"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("sgdisk does not say %q: %v\n%s", want, err, out)
		}
	}
}

func TestGPTForLargeSectors(t *testing.T) {
	const size = 64 * mib
	b := &builder{name: "test", sector: 4096}
	image := make(bytesAt, size)
	root := disk.Partition{Kind: disk.TypeLinux, Unique: b.guid("root"), Label: "root", Start: 4 * align, Size: 44 * mib}
	if err := disk.WriteGPT(image, size, 4096, b.guid("disk"), nil, []disk.Partition{{Kind: disk.TypeESP, Unique: b.guid("esp"), Label: "EFI system", Start: 2 * align, Size: 8 * mib}, root}); err != nil {
		t.Fatal(err)
	}
	table, err := disk.ReadTable(bytes.NewReader(image), size, 0)
	if err != nil || table.Sector != 4096 || table.Primary != nil || len(table.Partitions) != 2 {
		t.Fatalf("it reads as %+v, %v", table, err)
	}
	if p := table.Partitions[1]; p.Start != root.Start || p.Size != root.Size || p.Unique != root.Unique {
		t.Errorf("the root partition reads as %+v", p)
	}
	clear(image[4096:8192]) // the backup serves without its first header
	if table, err = disk.ReadTable(bytes.NewReader(image), size, 4096); err != nil || len(table.Partitions) != 2 {
		t.Errorf("the backup reads as %+v, %v", table, err)
	}
}

// bytesAt is a file in memory.
type bytesAt []byte

func (b bytesAt) WriteAt(p []byte, off int64) (int, error) { return copy(b[off:], p), nil }

func TestGPTRefusesWhatDoesNotFit(t *testing.T) {
	b := &builder{name: "test", sector: 512}
	for name, p := range map[string]disk.Partition{
		"not aligned":       {Kind: disk.TypeLinux, Unique: b.guid("x"), Label: "x", Start: align + 100, Size: align},
		"over the backup":   {Kind: disk.TypeLinux, Unique: b.guid("x"), Label: "x", Start: align, Size: 60 * mib},
		"half a sector":     {Kind: disk.TypeLinux, Unique: b.guid("x"), Label: "x", Start: align, Size: 1000},
		"no partition type": {Start: align, Size: align},
	} {
		f, err := os.Create(filepath.Join(t.TempDir(), "disk"))
		if err != nil {
			t.Fatal(err)
		}
		if err := disk.WriteGPT(f, 64*mib, 512, b.guid("disk"), nil, []disk.Partition{p}); err == nil {
			t.Errorf("%s: accepted", name)
		}
		f.Close()
	}
}

func TestBuildRefusesAnUnknownName(t *testing.T) {
	err := Build(t.Context(), "windows", 512, filepath.Join(t.TempDir(), "x"), nil)
	if err == nil || !strings.Contains(err.Error(), "debian-12 and tiny") {
		t.Errorf("got %v", err)
	}
	if err := Build(t.Context(), Tiny, 520, filepath.Join(t.TempDir(), "x"), nil); err == nil || !strings.Contains(err.Error(), "512 or 4096") {
		t.Errorf("sectors of 520 bytes: %v", err)
	}
}

func TestShellScriptsParse(t *testing.T) {
	for _, name := range []string{"tiny_init.sh", "tiny_dhcp.sh", "tiny_login.sh"} {
		if out, err := exec.Command("sh", "-n", name).CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
}

func TestGUIDTextRoundTrip(t *testing.T) {
	g, err := disk.ParseGUID(disk.TypeESP.String())
	if err != nil || g != disk.TypeESP {
		t.Errorf("%s became %s: %v", disk.TypeESP, g, err)
	}
	if g[0] != 0x28 || g[8] != 0xba {
		t.Errorf("bytes %x: the first groups are little endian, the last are not", g)
	}
}
