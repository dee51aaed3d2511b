package prepare

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/examine"
)

func threeMounts() *layout {
	at := func(path, kind, uuid string, of disk.GUID) *placed {
		return &placed{Volume: examine.Volume{Partition: disk.Partition{Kind: of}, Mount: path, FS: examine.Filesystem{Kind: kind, UUID: uuid}}}
	}
	v := at("/var", "xfs", "v", disk.TypeLinux)
	v.options = []string{"x-systemd.growfs"}
	return &layout{parts: []*placed{at("/boot/efi", "vfat", "E-E", disk.TypeESP), at("/", "xfs", "r", disk.TypeLinux), v}}
}

func TestFstabNamesFileSystemsByUUID(t *testing.T) {
	t.Parallel()
	got := rewriteFstab("# mine\nPARTUUID=1\t/  xfs rw,discard 0 1\nLABEL=UEFI /boot/efi vfat defaults\n/swapfile none swap sw 0 0", threeMounts())
	want := "# mine\nUUID=r / xfs rw,discard 0 1\nUUID=E-E /boot/efi vfat defaults,nofail\n/swapfile none swap sw 0 0\n" +
		"UUID=v /var xfs defaults,x-systemd.growfs 0 2\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestFstabsWaysToNameAPartition(t *testing.T) {
	t.Parallel()
	p := &examine.Volume{Partition: disk.Partition{Number: 15, Label: "EFI System", Unique: disk.TypeESP}, FS: examine.Filesystem{Label: "UEFI", UUID: "0A1B-2C3D"}}
	for source, want := range map[string]bool{
		"UUID=0A1B-2C3D": true, `LABEL="UEFI"`: true, "PARTUUID=" + disk.TypeESP.String(): true, `PARTLABEL=EFI\040System`: true,
		"/dev/disk/by-label/UEFI": true, "/dev/vda15": true, "/dev/nvme0n1p15": true,
		"/dev/vdb15": false, "/dev/vda1": false, "UUID=UEFI": false, "ID=": false,
	} {
		if (examine.Mount{Source: source}).Names(p) != want {
			t.Errorf("%s: want %v", source, want)
		}
	}
}

func FuzzRewriteFstab(f *testing.F) {
	f.Add("PARTUUID=1 / ext4 rw 0 1\n#\nLABEL=a /boot/efi vfat\nx /var")
	f.Fuzz(func(t *testing.T, fstab string) {
		once := rewriteFstab(fstab, threeMounts())
		if !strings.Contains(once, "UUID=r / ") || rewriteFstab(once, threeMounts()) != once {
			t.Errorf("got %q", once)
		}
	})
}
