package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// Storage software asks libblkid whether a disk is in use, and Ceph looks for its own labels too.
func TestAfterAQuickEraseNoToolFindsAnything(t *testing.T) {
	t.Parallel()
	const gib, size = 1 << 30, 1002 << 30
	c := Candidate{Path: filepath.Join(t.TempDir(), "disk"), Disk: wire.Disk{Serial: "OSD", SizeBytes: size, LogicalSector: 512}}
	c.Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{
		{Number: 1, StartBytes: mib, SizeBytes: 32 * mib}, {Number: 2, StartBytes: 100 * mib, SizeBytes: 32 * mib},
	}}
	sh(t, "truncate", "--size", fmt.Sprint(int64(size)), c.Path)
	sh(t, tool(t, "sgdisk"), "-n1:1M:+32M", "-n2:100M:+32M", c.Path)
	for _, p := range c.Contents.Partitions {
		sh(t, tool(t, "mkfs.ext4"), "-qF", "-E", fmt.Sprint("nodiscard,offset=", p.StartBytes), c.Path, "32M")
	}
	f, err := os.OpenFile(c.Path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	const label = "bluestore block device"
	labels := []int64{gib, 10 * gib, 100 * gib, 1000 * gib}
	for _, at := range labels {
		if _, err := f.WriteAt([]byte(label), at); err != nil {
			t.Fatal(err)
		}
	}
	found := func() string {
		text := sh(t, tool(t, "wipefs"), "--no-act", c.Path)
		for _, p := range c.Contents.Partitions {
			text += sh(t, "sh", "-c", `"$0" --probe --offset "$1" --size 32M "$2" || test $? = 2`, tool(t, "blkid"), fmt.Sprint(p.StartBytes), c.Path)
		}
		for _, at := range labels {
			b := make([]byte, len(label))
			if _, err := f.ReadAt(b, at); err != nil {
				t.Fatal(err)
			}
			text += strings.Trim(string(b), "\x00")
		}
		return text
	}
	if before := found(); strings.Count(before, "gpt") != 2 || strings.Count(before, `TYPE="ext4"`) != 2 || strings.Count(before, label) != 4 {
		t.Fatalf("the tools do not see what was made: %s", before)
	}
	plan := wire.PlanDisk{DiskID: c.ID(), Contents: c.Contents, Emptied: true, Command: wire.CommandSignatures}
	if _, err := eraseOn(t.Context(), eraseGrant(plan), nil, c); err != nil {
		t.Fatal(err)
	}
	if after := found(); after != "" {
		t.Errorf("left: %s", after)
	}
}
