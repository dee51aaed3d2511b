package install

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// brokenDisk fails reads or writes from a given offset.
type brokenDisk struct {
	*memDisk
	from        int64
	read, write error
}

func (d brokenDisk) ReadAt(p []byte, off int64) (int, error) {
	if d.read != nil && off+int64(len(p)) > d.from {
		return 0, d.read
	}
	return d.memDisk.ReadAt(p, off)
}

func (d brokenDisk) WriteAt(p []byte, off int64) (int, error) {
	if d.write != nil && off+int64(len(p)) > d.from && off < d.from+chunkBytes && !allZero(p) {
		return 0, d.write
	}
	return d.memDisk.WriteAt(p, off)
}

// People read which disk it is and what to do before they press Retry.
func TestADiskThatFailsIsNamed(t *testing.T) {
	t.Parallel()
	src := newSource(t, gptImage(t, 17*mib), 512)
	const size = 32 * mib
	g := grantFor(src.man, size, wire.Contents{})
	failing := func(e syscall.Errno) error { return &fs.PathError{Op: "io", Path: "/dev/sdb", Err: e} }
	for _, c := range []struct {
		name    string
		disk    brokenDisk
		want    string
		replace bool
	}{
		{"a bad sector", brokenDisk{from: 3 * chunkBytes, write: failing(syscall.EIO)}, "it cannot be written at byte 12582912; replace it, then retry", true},
		{"it cannot be read at all", brokenDisk{read: failing(syscall.ENODATA)}, "it cannot be read at byte 0; replace it, then retry", true},
		{"its cable is loose", brokenDisk{from: 3 * chunkBytes, write: failing(syscall.ENODEV)}, "it cannot be written at byte 12582912; check its cable and slot, or replace it, then retry", true},
		{"a thin volume", brokenDisk{from: 3 * chunkBytes, write: failing(syscall.ENOSPC)}, "free up space in its backing storage", false},
	} {
		c.disk.memDisk = newMemDisk(size, 512)
		err := installTo(t.Context(), g, src.again(), c.disk, nil)
		var told *wire.TaskError
		if !errors.As(err, &told) || told.Code != wire.CodeDiskError || !strings.HasPrefix(told.Message, "disk sdb (serial SN1) is failing: ") ||
			!strings.Contains(told.Message, c.want) || !strings.Contains(told.Details, "/dev/sdb") {
			t.Errorf("%s: %v, want %q", c.name, told, c.want)
		} else if told.Replace != c.replace {
			t.Errorf("%s: Replace is %t, want %t", c.name, told.Replace, c.replace)
		} else if blamed := len(told.Failing) == 1 && told.Failing[0] == g.Plan.Erase.DiskID; blamed != c.replace {
			t.Errorf("%s: the failing disks are %v", c.name, told.Failing)
		}
	}
}

func TestDisksAreNamedByWhatIsOnTheirLabel(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]wire.Disk{
		"disk sda (serial S1)":           {Name: "sda", Serial: "S1", WWN: "w1"},
		"disk sda (WWN w1)":              {Name: "sda", WWN: "w1"},
		"disk vda (at pci-0000:00:05.0)": {Name: "vda", Path: "pci-0000:00:05.0"},
		"disk vda":                       {Name: "vda"},
	} {
		if got := diskName(Candidate{Disk: d}); got != want {
			t.Errorf("%+v is %q, want %q", d, got, want)
		}
	}
	if got := fmt.Sprint(&ioError{cannotRead, 512, errors.New("x")}); got != "byte 512 cannot be read: x" {
		t.Error(got)
	}
}
