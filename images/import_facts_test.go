package images

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// part is a partition of an image that a test makes.
type part struct {
	kind        string // GUID of its type
	label       string
	first, last uint64 // sectors
	data        []byte
}

const (
	typeESP       = "c12a7328-f81f-11d2-ba4b-00a0c93ec93b"
	typeData      = "0fc63daf-8483-4772-8e79-3d69d8477de4"
	typeBIOS      = "21686148-6449-6e6f-744e-656564454649"
	typeSwap      = "0657fd6d-a4ab-43c4-84e5-0933c84b4f4f"
	typeRootAMD64 = "4f68bce3-e8cd-4db1-96e7-fbcaf984b709"
	typeRootARM64 = "b921b045-1df0-41c3-af44-4c6f280d3fae"
)

// partitioned is a disk with a GPT of the given size and these partitions, numbered from 1.
func partitioned(size, sector, entries int, alternate uint64, parts ...part) []byte {
	raw := make([]byte, size)
	raw[450], raw[510], raw[511] = 0xee, 0x55, 0xaa
	le := binary.LittleEndian
	le.PutUint32(raw[454:], 1)
	le.PutUint32(raw[458:], uint32(size/sector-1))
	table := raw[2*sector:][:entries*128]
	for i, p := range parts {
		e := table[128*i:]
		kind, err := disk.ParseGUID(p.kind)
		if err != nil {
			panic(err)
		}
		copy(e, kind[:])
		e[16] = byte(i + 1)
		le.PutUint64(e[32:], p.first)
		le.PutUint64(e[40:], p.last)
		for j, c := range utf16.Encode([]rune(p.label)) {
			le.PutUint16(e[56+2*j:], c)
		}
		copy(raw[p.first*uint64(sector):], p.data)
	}
	h := raw[sector:]
	copy(h, "EFI PART\x00\x00\x01\x00")
	for at, v := range map[int]uint32{12: 92, 80: uint32(entries), 84: 128, 88: crc32.ChecksumIEEE(table)} {
		le.PutUint32(h[at:], v)
	}
	for at, v := range map[int]uint64{24: 1, 32: alternate, 40: 34, 48: uint64(size/sector) - 34, 72: 2} {
		le.PutUint64(h[at:], v)
	}
	le.PutUint32(h[16:], crc32.ChecksumIEEE(h[:92]))
	return raw
}

// gptImage is a disk of sectors with a protective MBR and a GPT of one partition.
func gptImage(size, sector int, alternate uint64) []byte {
	return partitioned(size, sector, 4, alternate, part{kind: typeData, first: uint64(size/sector) / 2, last: uint64(size/sector)/2 + 1})
}

func TestAnImageSaysWhichProcessorItIsFor(t *testing.T) {
	s := openStore(t, t.TempDir())
	const size = 2 * wire.ChunkBytes
	of := func(sector int, types ...string) []byte {
		var parts []part
		for i, kind := range types {
			parts = append(parts, part{kind: kind, first: uint64(100 + 10*i), last: uint64(105 + 10*i)})
		}
		return partitioned(size, sector, 128, uint64(size/sector-1), parts...)
	}
	for _, c := range []struct {
		name string
		raw  []byte
		want string
	}{
		{"a root of x86-64", of(512, typeESP, typeRootAMD64), "amd64"},
		{"GRUB for a BIOS", of(512, typeData, typeBIOS, typeESP), "amd64"},
		{"a root of arm64", of(512, typeRootARM64, typeESP), "arm64"},
		{"a root of arm64 in sectors of 4096 bytes", of(4096, typeRootARM64), "arm64"},
		{"both", of(512, typeRootARM64, typeRootAMD64), ""},
		{"partitions for any", of(512, typeESP, typeData), ""},
		{"no GPT", diskImage(size, 1), ""},
	} {
		_, digest := mustImport(t, s, c.raw)
		if _, got, err := s.Facts(digest); got != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", c.name, got, err, c.want)
		}
	}
	if _, _, err := s.Facts(strings.Repeat("ab", 32)); !errors.Is(err, ErrNotFound) {
		t.Errorf("an image that is not here: %v", err)
	}
}

// filesystem is what a tool makes of a directory, as large as a partition.
func filesystem(t *testing.T, mib int, files map[string]string, tool string, args ...string) []byte {
	t.Helper()
	testkit.Need(t, tool)
	dir := t.TempDir()
	tree, image := filepath.Join(dir, "tree"), filepath.Join(dir, "image")
	for name, text := range files {
		path := filepath.Join(tree, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.MkdirAll(tree, 0o755), os.WriteFile(image, nil, 0o644), os.Truncate(image, int64(mib)<<20)); err != nil {
		t.Fatal(err)
	}
	for i, a := range args {
		args[i] = strings.ReplaceAll(a, "TREE", tree)
	}
	if out, err := exec.Command(tool, append(args, image)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", tool, err, out)
	}
	b, err := os.ReadFile(image)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestWhatGrowsAndWhatAnImageLacks(t *testing.T) {
	s := openStore(t, t.TempDir())
	const size, mib = 40 << 20, 2048
	root := filesystem(t, 16, map[string]string{
		"usr/lib/os-release":                          "ID=x\nPRETTY_NAME=\"Example OS 9\"\n",
		"lib/modules/6.1.0-9-cloud/modules.dep":       "kernel/drivers/net/virtio_net.ko:\n",
		"lib/modules/6.1.0-9-cloud/modules.builtin":   "",
		"lib/modules/6.1.0-59-cloud/modules.dep":      "kernel/drivers/nvme/host/nvme.ko.xz: kernel/drivers/nvme/host/nvme-core.ko.xz\nkernel/drivers/ata/ata_piix.ko:\n",
		"lib/modules/6.1.0-59-cloud/modules.builtin":  "kernel/drivers/block/virtio_blk.ko\n",
		"lib/modules/6.1.0-59-cloud/modules.order":    "",
		"lib/modules/6.1.0-59-cloud/kernel/README.ko": "",
	}, "mkfs.ext4", "-q", "-F", "-L", "cloudimg-rootfs", "-d", "TREE")
	data := filesystem(t, 8, map[string]string{"photo.jpg": "x"}, "mkfs.ext4", "-q", "-F", "-L", "data", "-d", "TREE")
	boot := filesystem(t, 8, map[string]string{"ignition.firstboot": ""}, "mkfs.ext4", "-q", "-F", "-L", "boot", "-d", "TREE")
	esp := part{kind: typeESP, label: "ESP", first: mib, last: 2*mib - 1}
	for _, c := range []struct {
		name  string
		parts []part
		root  int
		why   string
	}{
		{"a system, last", []part{{kind: typeData, first: 2 * mib, last: 18*mib - 1, data: root}, esp}, 1, ""},
		{"swap behind it", []part{esp, {kind: typeRootAMD64, first: 2 * mib, last: 3*mib - 1}, {kind: typeSwap, label: "swap", first: 4 * mib, last: 5*mib - 1}}, 0, "root partition 2 keeps its original size because it is followed by partition 3 (swap)"},
		{"data behind it", []part{{kind: typeData, first: 2 * mib, last: 18*mib - 1, data: root}, {kind: typeData, first: 20 * mib, last: 28*mib - 1, data: data}}, 0, "root partition 1 keeps its original size because it is followed by partition 2 (data)"},
		{"one partition of a system unknown here", []part{{kind: typeData, first: 2 * mib, last: 3*mib - 1}}, 1, ""},
		{"Talos from 1.8 on", []part{esp, {kind: typeBIOS, first: 2 * mib, last: 3*mib - 1}, {kind: typeData, label: "BOOT", first: 3 * mib, last: 4*mib - 1}, {kind: typeData, label: "META", first: 4 * mib, last: 5*mib - 1}}, 0, "at first boot (Talos)"},
		{"Ignition", []part{{kind: typeData, label: "boot", first: 2 * mib, last: 10*mib - 1, data: boot}, {kind: typeData, label: "root", first: 20 * mib, last: 28*mib - 1}}, 0, "at first boot (Ignition)"},
	} {
		_, digest := mustImport(t, s, partitioned(size, 512, 128, size/512-1, c.parts...))
		f, _, err := s.Facts(digest)
		if err != nil || f.Root != c.root || !strings.Contains(f.Fixed, c.why) || (f.Fixed == "") != (c.root > 0) {
			t.Errorf("%s: %v, partition %d grows (%q), want %d (%q)", c.name, err, f.Root, f.Fixed, c.root, c.why)
		}
		if c.name != "a system, last" {
			continue
		}
		if f.OS != "Example OS 9" || f.Kernel != "6.1.0-59-cloud" || !f.UEFI || f.Partitions[0].FSLabel != "cloudimg-rootfs" {
			t.Errorf("%+v", f)
		}
		if !slices.Contains(f.Lacks, "megaraid_sas") || !slices.Contains(f.Lacks, "virtio_net") || slices.Contains(f.Lacks, "nvme") || slices.Contains(f.Lacks, "virtio_blk") {
			t.Errorf("its kernel lacks %v", f.Lacks)
		}
	}
}

// An image's metadata is stored on all nodes and shown on terminals.
func TestWhatAnImageSaysOfItselfIsBounded(t *testing.T) {
	s := openStore(t, t.TempDir())
	const size, mib = 20 << 20, 2048
	root := filesystem(t, 16, map[string]string{"etc/os-release": "PRETTY_NAME=\"\x1b[2JOS " + strings.Repeat("9", 5000) + "\"\n"}, "mkfs.ext4", "-q", "-F", "-d", "TREE")
	_, digest := mustImport(t, s, partitioned(size, 512, 128, size/512-1, part{kind: typeData, label: "\x1b[2Jroot", first: 2 * mib, last: 18*mib - 1, data: root}))
	f, _, err := s.Facts(digest)
	if err != nil || f.Partitions[0].Label != "[2Jroot" || len(f.OS) > disk.MaxString || !strings.HasPrefix(f.OS, "[2JOS 9") {
		t.Errorf("%v, label %q, system %q", err, f.Partitions[0].Label, f.OS)
	}
	many := make([]part, 200)
	for i := range many {
		many[i] = part{kind: typeData, first: uint64(100 + 10*i), last: uint64(105 + 10*i)}
	}
	if _, _, err := s.Import(t.Context(), bytes.NewReader(partitioned(size, 512, 256, size/512-1, many...)), ImportOptions{}); err == nil || !strings.Contains(err.Error(), "200 partitions") {
		t.Errorf("200 partitions: %v", err)
	}
}

func TestAFullTableIsNoReasonToRefuse(t *testing.T) {
	s := openStore(t, t.TempDir())
	const size = 2 * wire.ChunkBytes
	var four []part
	for i := range 4 {
		four = append(four, part{kind: typeData, first: uint64(100 + 100*i), last: uint64(150 + 100*i)})
	}
	mbr := diskImage(size, 3)
	for i := range 4 {
		mbr[450+16*i] = 0x83
		binary.LittleEndian.PutUint32(mbr[454+16*i:], uint32(100+100*i))
		binary.LittleEndian.PutUint32(mbr[458+16*i:], 50)
	}
	for name, raw := range map[string][]byte{"a GPT of four entries": partitioned(size, 512, 4, size/512-1, four...), "four primary partitions": mbr} {
		_, digest := mustImport(t, s, raw)
		if f, _, err := s.Facts(digest); err != nil || f.NoSeed == "" || len(f.Partitions) != 4 {
			t.Errorf("%s: %v, %+v", name, err, f)
		}
	}
}
