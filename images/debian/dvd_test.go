package debian

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"testing"

	"github.com/cavaliergopher/cpio"

	"github.com/lpmos/lpmos/images/initramfs"
)

func packedInitrd(t testing.TB, files map[string]string) []byte {
	t.Helper()
	archive := initramfs.New()
	for name, content := range files {
		archive.File(name, 0o644, []byte(content))
	}
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	_, err := archive.WriteTo(packed)
	if err := errors.Join(err, packed.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func filesOfInitrd(t *testing.T, initrd io.Reader) map[string]string {
	t.Helper()
	unpacked, err := gzip.NewReader(initrd)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	archive := cpio.NewReader(unpacked)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		if header.Mode.IsRegular() {
			files[header.Name] = string(content)
		}
	}
}

func TestOnlyTheDriversOfADVDAreKept(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"lib/modules/6.1.0-50-amd64/kernel/drivers/ata/ahci.ko":                   "Debian 12",
		"usr/lib/modules/6.12.38+deb13-amd64/kernel/drivers/nvme/host/nvme.ko.xz": "Debian 13",
	}
	all := map[string]string{
		"lib/modules/6.1.0-50-amd64/modules.dep":  "lacks the NIC drivers",
		"var/lib/dpkg/info/cdrom-detect.postinst": "looks for a CD drive",
	}
	maps.Copy(all, want)
	var drivers bytes.Buffer
	if err := WriteDVDDrivers(&drivers, bytes.NewReader(packedInitrd(t, all))); err != nil {
		t.Fatal(err)
	}
	if got := filesOfInitrd(t, &drivers); !maps.Equal(got, want) {
		t.Errorf("the files are %q, want %q", got, want)
	}
}

func TestADamagedInitrdOfADVDIsRefused(t *testing.T) {
	t.Parallel()
	whole := packedInitrd(t, map[string]string{"lib/modules/ahci.ko": "driver"})
	for name, initrd := range map[string][]byte{"truncated": whole[:len(whole)/2], "not gzip": []byte("text")} {
		if err := WriteDVDDrivers(io.Discard, bytes.NewReader(initrd)); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}
