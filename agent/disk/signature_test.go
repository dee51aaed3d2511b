package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFilesystemsMadeByTheirOwnTools(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		want, label string
		mib         int64
		cmd         []string
	}{
		{"ext2", "L-EXT", 8, []string{"mkfs.ext2", "-q", "-F", "-L", "L-EXT"}},
		{"ext3", "L-EXT", 8, []string{"mkfs.ext3", "-q", "-F", "-L", "L-EXT"}},
		{"ext4", "L-EXT", 8, []string{"mkfs.ext4", "-q", "-F", "-L", "L-EXT"}},
		{"vfat", "L-FAT", 64, []string{"mkfs.vfat", "-F", "32", "-n", "L-FAT"}},
		{"vfat", "L-FAT", 8, []string{"mkfs.vfat", "-F", "32", "-n", "L-FAT"}},
		{"vfat", "L-FAT", 16, []string{"mkfs.vfat", "-F", "16", "-n", "L-FAT"}},
		{"vfat", "L-FAT", 1, []string{"mkfs.vfat", "-F", "12", "-n", "L-FAT"}},
		{"swap", "L-SWAP", 8, []string{"mkswap", "-L", "L-SWAP"}},
		{"xfs", "L-XFS", 320, []string{"mkfs.xfs", "-q", "-L", "L-XFS"}},
		{"btrfs", "L-BTRFS", 128, []string{"mkfs.btrfs", "-q", "-L", "L-BTRFS"}},
		{"f2fs", "L-F2FS", 64, []string{"mkfs.f2fs", "-q", "-l", "L-F2FS"}},
		{"jfs", "L-JFS", 32, []string{"mkfs.jfs", "-q", "-L", "L-JFS"}},
		{"ntfs", "", 8, []string{"mkntfs", "-q", "-F", "-Q", "-L", "L-NTFS"}},
		{"exfat", "", 8, []string{"mkfs.exfat", "-n", "L-EXFAT"}},
		{"luks", "L-LUKS", 32, []string{"cryptsetup", "luksFormat", "-q", "--type=luks2", "--label=L-LUKS", "--pbkdf=pbkdf2", "--pbkdf-force-iterations=1000", "--key-file=/proc/version"}},
	} {
		t.Run(strings.Join(tc.cmd[:1], " ")+tc.want, func(t *testing.T) {
			name := file(t, tc.mib*mib)
			run(t, tc.cmd[0], append(tc.cmd[1:], name)...)
			disk := bytes.NewReader(read(t, name))
			kind, label, err := Identify(disk, 0, disk.Size())
			if kind != tc.want || label != tc.label || err != nil {
				t.Errorf("%q %q, %v", kind, label, err)
			}
			if all := Open(disk, 0, disk.Size()).Signatures(); !slices.Equal(all, []string{tc.want}) {
				t.Errorf("signatures %q", all)
			}
			want := uint64(0)
			if slices.Contains([]string{"ext2", "ext3", "ext4", "vfat", "xfs", "btrfs"}, kind) {
				want = uint64(disk.Size())
			}
			if size := Open(disk, 0, disk.Size()).FilesystemBytes(); size != want {
				t.Errorf("it has %d bytes, want %d", size, want)
			}
			tab, err := ReadTable(disk, disk.Size(), 512)
			if len(tab.Partitions) != 0 || err != nil {
				t.Errorf("%+v, %v", tab, err)
			}
		})
	}
}

// sparse is a disk of zeros with a few bytes on it.
type sparse map[int64]string

func (s sparse) ReadAt(p []byte, off int64) (int, error) {
	clear(p)
	for at, data := range s {
		for i := range len(data) {
			if x := at + int64(i) - off; x >= 0 && x < int64(len(p)) {
				p[x] = data[i]
			}
		}
	}
	return len(p), nil
}

func le32(n uint32) string { return string(binary.LittleEndian.AppendUint32(nil, n)) }

func TestSignaturesByTheirPlace(t *testing.T) {
	t.Parallel()
	const size = 64 * mib
	end := func(sectors int64) int64 { return size - sectors*512 }
	silicon := strings.Repeat("\x00", 0x60) + "\x00\x00\x00\x2f" + strings.Repeat("\x00", 0x13e-0x64) + "\x00\xd1"
	via := "\x55\xaa\x02" + strings.Repeat("\x00", 47) + "\x01"
	jmicron := "JM\x00\x00\xb6\xb2"
	for _, tc := range []struct {
		want  string
		off   int64
		data  string
		whole bool // on whole disks only
	}{
		{"luks", 0, "LUKS\xba\xbe\x00\x02", false},
		{"lvm2", 512, "LABELONE" + strings.Repeat("\x00", 16) + "LVM2 001", false},
		{"lvm2", 1536, "LABELONE" + strings.Repeat("\x00", 16) + "LVM2 001", false},
		{"xfs", 0, "XFSB", false},
		{"btrfs", 65536 + 64, "_BHRfS_M", false},
		{"ntfs", 0, "\xeb\x52\x90NTFS    ", false},
		{"refs", 0, "\x00\x00\x00ReFS\x00\x00\x00\x00", false},
		{"bitlocker", 0, "\xeb\x58\x90-FVE-FS-", false},
		{"exfat", 0, "\xeb\x76\x90EXFAT   ", false},
		{"iso9660", 32768, "\x01CD001", false},
		{"apfs", 32, "NXSB", false},
		{"hfsplus", 1024, "H+\x00\x04", false},
		{"ceph", 0, "bluestore block device\n", false},
		{"bcache", 4096 + 24, "\xc6\x85\x73\xf6\x4e\x1a\x45\xca\x82\x65\xf5\x7f\x48\xba\x6d\x81", false},
		{"bcachefs", 4096 + 24, "\xc6\x85\x73\xf6\x66\xce\x90\xa9\xd9\x6a\x60\xcf\x80\x3d\xf7\xef", false},
		{"vmfs", 0x100000, "\x0d\xd0\x01\xc0", false},
		{"ufs", 65536 + 1372, le32(0x19540119), false},
		{"ufs", 8192 + 1372, le32(0x00011954), false},
		{"hibernated swap", 4086, "S1SUSPEND\x00", false},
		{"swap", 65526, "SWAPSPACE2", false},
		{"md", 4096, le32(0xa92b4efc), false},
		{"md", 0, le32(0xa92b4efc), false},
		{"md", size - 64<<10, le32(0xa92b4efc), false},          // 0.90
		{"md", size - 8<<10, le32(0xa92b4efc) + le32(1), false}, // 1.0
		{"zfs", 128<<10 + 4096, le32(0x00bab10c) + le32(0), false},
		{"zfs", 128<<10 + 1024, "\x00\x00\x00\x00\x00\xba\xb1\x0c", false}, // big-endian
		{"zfs", size - 128<<10, le32(0x00bab10c) + le32(0), false},         // the last label
		{"zfs", size - 384<<10, le32(0x00bab10c) + le32(0), false},         // the one before it
		{"isw-raid", end(2), "Intel Raid ISM Cfg Sig. 1.3.00", true},
		{"isw-raid", end(16), "Intel Raid ISM Cfg Sig. 1.3.00", true}, // sectors of 4096 bytes
		{"ddf-raid", end(1), "\xde\x11\xde\x11", true},
		{"ddf-raid", end(257), "\x11\xde\x11\xde", true},
		{"lsi-raid", end(1), "$XIDE$", true},
		{"nvidia-raid", end(2), "NVIDIA", true},
		{"promise-raid", end(255), "Promise Technology, Inc.", true},
		{"highpoint-raid", end(11), "\xf3\x16\x78\x5a", true},
		{"highpoint-raid", 9*512 + 32, "\xf0\x16\x78\x5a", true},
		{"adaptec-raid", end(1), "\x37\xfc\x4d\x1e" + strings.Repeat("\x00", 252) + "DPTM", true},
		{"silicon-raid", end(1), silicon, true},
		{"via-raid", end(1), via, true},
		{"jmicron-raid", end(1), jmicron, true},
		{"geom-raid", end(1), "GEOM::MIRROR\x00", true},
	} {
		v := Open(sparse{tc.off: tc.data}, 0, size)
		if all := v.Signatures(); !slices.Equal(all, []string{tc.want}) {
			t.Errorf("%s at %d: signatures %q", tc.want, tc.off, all)
		}
		want := tc.want
		if tc.whole {
			want = ""
		}
		if kind, _ := v.Identify(); kind != want {
			t.Errorf("%s at %d: as a partition %q", tc.want, tc.off, kind)
		}
	}
}

func TestRAIDAsBlkidSeesIt(t *testing.T) {
	t.Parallel()
	name := file(t, 64*mib)
	write(t, name, 64*mib-1024, []byte("Intel Raid ISM Cfg Sig. 1.3.00"))
	if out := run(t, "blkid", "-p", name); !strings.Contains(out, "isw_raid_member") {
		t.Errorf("blkid says %s", out)
	}
}

// A failing disk's readable parts are reported, as is the bad spot.
func TestTolerant(t *testing.T) {
	t.Parallel()
	disk := make([]byte, 4*mib)
	copy(disk[512+24:], "LVM2 001")
	r := &Tolerant{R: failing{bytes.NewReader(disk), []int64{100, 8191}}}
	if all := Open(r, 0, 4*mib).Signatures(); !slices.Equal(all, []string{"lvm2"}) {
		t.Errorf("signatures %q", all)
	}
	if at, err := r.Failed(); at != 100*512 || !errors.Is(err, errMedium) {
		t.Errorf("%d, %v", at, err)
	}
	// The error is reported even without it.
	if kind, _, err := Identify(failing{bytes.NewReader(disk), []int64{8191 - 15}}, 0, 4*mib); kind != "lvm2" || !errors.Is(err, errMedium) {
		t.Errorf("%q, %v", kind, err)
	}
	// A dead disk is not read forever.
	asked := &counting{}
	dead := &Tolerant{R: asked}
	if all := Open(dead, 0, 4*mib).Signatures(); len(all) != 0 || asked.n > maxFailed {
		t.Errorf("%q after %d reads", all, asked.n)
	}
	// Nor is one that takes half a minute for each answer.
	asked.n = 0
	clock := time.Unix(0, 0)
	slow := &Tolerant{R: asked, Now: func() time.Time { clock = clock.Add(15 * time.Second); return clock }}
	Open(slow, 0, 4*mib).Signatures()
	if _, err := slow.Failed(); asked.n > 5 || !errors.Is(err, errMedium) {
		t.Errorf("%d reads, %v", asked.n, err)
	}
}

// counting is dead and counts.
type counting struct{ n int }

func (c *counting) ReadAt([]byte, int64) (int, error) { c.n++; return 0, errMedium }

func FuzzVolume(f *testing.F) {
	boot := make([]byte, 512)
	copy(boot, "\xeb\x3c\x90MSDOS5.0\x00\x02\x04\x01\x00\x02\x00\x02\x00\x40\xf8\x10")
	boot[510], boot[511] = 0x55, 0xaa
	f.Add(boot, uint32(0))
	sb := make([]byte, 2048)
	sb[1024+56], sb[1024+57], sb[1024+40] = 0x53, 0xef, 1
	f.Add(sb, uint32(1<<20))
	f.Fuzz(func(t *testing.T, data []byte, extra uint32) {
		size := int64(len(data)) + int64(extra%(300<<10))
		disk := append(bytes.Clone(data), make([]byte, size-int64(len(data)))...)
		v := Open(bytes.NewReader(disk), 0, size)
		v.Signatures()
		if _, label := v.Identify(); len(label) > MaxString {
			t.Errorf("a label of %d bytes", len(label))
		}
		if fat, err := v.FAT(); err == nil {
			list, _ := fat.List("")
			for _, e := range list {
				if b, _ := fat.ReadFile(e.Name, 4096); len(b) > 4096 {
					t.Errorf("%d bytes", len(b))
				}
			}
		}
		if ext, err := v.Ext(); err == nil {
			list, _ := ext.List("/")
			for _, e := range list {
				if b, _ := ext.ReadFile(e.Name, 4096); len(b) > 4096 {
					t.Errorf("%d bytes", len(b))
				}
			}
		}
	})
}
