package capture

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

// localSession runs its scripts on this host, as the user.
func localSession(t *testing.T) *Session {
	ctx, stop := context.WithCancel(t.Context())
	s, err := start(ctx, stop, exec.CommandContext(ctx, "sh"))
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func tempFile(t testing.TB, bytes int64) *os.File {
	f, err := os.Create(filepath.Join(t.TempDir(), "disk.raw"))
	must(t, err)
	t.Cleanup(func() { _ = f.Close() })
	must(t, f.Truncate(bytes))
	return f
}

const (
	rootUUID = "11111111-1111-1111-1111-111111111111"
	bootUUID = "22222222-2222-2222-2222-222222222222"
)

// source is what a machine says about its storage.
type source struct{ mounts, devices, tags, head, fstab string }

// lvmServer has an ESP, /boot, a BIOS boot partition at the end, and /, /home and swap on LVM. It also has a data disk.
func lvmServer(t testing.TB) source {
	const bytes = 500 * gib
	f := tempFile(t, bytes)
	must(t, disk.WriteGPT(f, bytes, 512, disk.MakeGUID("disk"), nil, []disk.Partition{
		{Kind: disk.TypeESP, Unique: disk.MakeGUID("1"), Start: mib, Size: 600 * mib},
		{Kind: disk.TypeLinux, Unique: disk.MakeGUID("2"), Start: gib, Size: gib},
		{Kind: disk.TypeLVM, Unique: disk.MakeGUID("3"), Start: 2 * gib, Size: 400 * gib},
		{Kind: disk.TypeBIOSBoot, Unique: disk.MakeGUID("4"), Start: 499 * gib, Size: mib},
	}))
	head := make([]byte, mib)
	_, err := f.ReadAt(head, 0)
	must(t, err)
	return source{head: string(head),
		mounts: `1 0 253:0 / / rw - xfs /dev/mapper/rl-root rw
2 1 0:5 / /dev rw - devtmpfs devtmpfs rw
3 1 8:2 / /boot rw - xfs /dev/sda2 rw
4 3 8:1 / /boot/efi rw - vfat /dev/sda1 rw
5 1 253:1 / /home rw,nodev shared:4 - ext4 /dev/mapper/rl-home rw
6 1 8:16 / /srv/big\040data rw - xfs /dev/sdb rw
7 1 253:0 /var/lib/docker /var/lib/docker rw - xfs /dev/mapper/rl-root rw
8 1 0:50 / /net rw - nfs4 files:/export rw
9 1 7:0 / /snap/core/1 ro - squashfs /dev/loop0 ro
`,
		devices: `/dev/loop0  /dev/loop0 loop 7:0 4096 512
/dev/sda  /dev/sda disk 8:0 536870912000 512
/dev/sda1 /dev/sda /dev/sda1 part 8:1 629145600 512
/dev/sda2 /dev/sda /dev/sda2 part 8:2 1073741824 512
/dev/sda3 /dev/sda /dev/sda3 part 8:3 429496729600 512
/dev/sda4 /dev/sda /dev/sda4 part 8:4 1048576 512
/dev/sdb  /dev/sdb disk 8:16 1000000000 512
/dev/dm-0 /dev/sda3 /dev/mapper/rl-root lvm 253:0 70000000000 512
/dev/dm-1 /dev/sda3 /dev/mapper/rl-home lvm 253:1 70000000000 512
/dev/dm-2 /dev/sda3 /dev/mapper/rl-swap lvm 253:2 4000000000 512
`,
		tags: "DEVNAME=/dev/sda1\nUUID=0A1B-2C3D\nTYPE=vfat\n\nDEVNAME=/dev/sda2\nUUID=" + bootUUID + "\nTYPE=xfs\n\n" +
			"DEVNAME=/dev/sda3\nTYPE=LVM2_member\n\nDEVNAME=/dev/mapper/rl-root\nLABEL=my\\ root\nUUID=" + rootUUID + "\nTYPE=xfs\n\n" +
			"DEVNAME=/dev/mapper/rl-home\nTYPE=ext4\n\nDEVNAME=/dev/mapper/rl-swap\nTYPE=swap\n"}
}

// with replaces texts in everything but the partition table.
func (s source) with(oldNew ...string) source {
	replace := strings.NewReplacer(oldNew...).Replace
	return source{replace(s.mounts), replace(s.devices), replace(s.tags), s.head, s.fstab}
}

func (s source) storage(selection Selection) (*storage, error) {
	m := &machine{mounts: parseMounts(s.mounts, s.fstab), devices: parseDevices(s.devices)}
	st, err := findOSDisk(m)
	if err != nil {
		return nil, err
	}
	addFilesystems(st.onDisk, s.tags)
	return st, st.choose(m, s.head, selection)
}

func lvmPlan(t testing.TB) *Plan {
	st, err := lvmServer(t).storage(Selection{})
	must(t, err)
	return &Plan{Sector: 512, Volumes: st.volumes, DataDirs: []string{"/data"}, Hostnames: []string{"pc-01"}}
}
