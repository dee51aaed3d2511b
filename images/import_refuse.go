package images

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// lookBytes is how much of a file is looked at to tell what it is: btrfs has its magic
// at 64 KiB.
const lookBytes = 72 << 10

const bootISO = "an ISO (%s), not a disk image; to boot machines from it, run lpmos profile add NAME --from-iso FILE"

// foreign are files people mistake for a disk image, recognised by bytes at an offset. The reasons
// complete "it is …".
var foreign = []struct {
	offset int
	magic  string
	reason string
}{
	{0, "QED\x00", "a QED file; convert it first: qemu-img convert -O qcow2 IN OUT"},
	{0, "WithoutFreeSpace", "a Parallels disk; convert it first: qemu-img convert -O qcow2 IN OUT"},
	{0, "WithouFreSpacExt", "a Parallels disk; convert it first: qemu-img convert -O qcow2 IN OUT"},
	{0, "7z\xbc\xaf\x27\x1c", "a 7z archive; extract the disk image and import it"},
	{0, "Rar!", "a rar archive; extract the disk image and import it"},
	{0, "MSWIM\x00\x00\x00", "a Windows image (WIM), not a disk image; install Windows in a virtual machine and import its disk"},
	{0, "LUKS\xba\xbe", "an encrypted filesystem without a partition table; import a whole-disk image"},
	{0, "hsqs", "a squashfs filesystem, as used by live systems, not a disk image; import the vendor's disk (cloud) image"},
	{0, "070701", "an initramfs, not a disk image; to boot machines with it, use lpmos profile add"},
	{0x202, "HdrS", "a Linux kernel, not a disk image; to boot machines with it, use lpmos profile add"},
	{56, "ARMd", "a Linux kernel, not a disk image; to boot machines with it, use lpmos profile add"},
	{4, "zimg", "a Linux kernel, not a disk image; to boot machines with it, use lpmos profile add"},
	{0, "\x7fELF", "an executable, not a disk image"},
	{0, "MZ", "a Windows or UEFI executable, not a disk image"},
	{0, "!<arch>\n", "a Debian package, not a disk image"},
	{0, "\xed\xab\xee\xdb", "an RPM package, not a disk image"},
	{0, "%PDF-", "a PDF document, not a disk image"},
	{0, "#!", "a script, not a disk image"},
}

// fileSystems are recognised by their magic if there is no partition table.
var fileSystems = []struct {
	offset int
	magic  string
	name   string
}{
	{0x438, "\x53\xef", "an ext4 filesystem"},
	{0, "XFSB", "an XFS filesystem"},
	{0x10040, "_BHRfS_M", "a btrfs filesystem"},
	{3, "NTFS    ", "an NTFS filesystem"},
	{3, "EXFAT   ", "an exFAT filesystem"},
	{82, "FAT32   ", "a FAT filesystem"},
	{54, "FAT1", "a FAT filesystem"},
	{0x218, "LVM2 001", "an LVM volume"},
	{4086, "SWAPSPACE2", "swap space"},
}

// refuseForeign refuses what is known not to be a disk, by its first bytes. whole says
// that head is all there is.
func refuseForeign(head []byte, whole bool) error {
	has := func(offset int, magic string) bool {
		return len(head) >= offset && bytes.HasPrefix(head[offset:], []byte(magic))
	}
	if len(head) == 0 {
		return refuse("the file is empty; check that the download finished")
	}
	// An ISO may begin with a partition table, so that it boots from a USB stick as well.
	// Its volume descriptors begin at 32 KiB (ECMA-119 §6.2.1); UDF has others there.
	if has(32769, "CD001") {
		return refuse("the file is "+bootISO, volumeName(head))
	}
	if has(32769, "BEA01") {
		return refuse("the file is "+bootISO, "UDF")
	}
	for _, f := range foreign {
		if has(f.offset, f.magic) && !(f.magic == "MZ" && has(510, "\x55\xaa") && hasPartition(head)) {
			return refuse("the file is %s", f.reason)
		}
	}
	if reason := textKind(head); reason != "" {
		return refuse("the file is %s", reason)
	}
	if has(510, "\x55\xaa") && hasPartition(head) {
		return nil
	}
	for _, f := range fileSystems {
		if has(f.offset, f.magic) {
			return refuse("the file is %s without a partition table; import a whole-disk image", f.name)
		}
	}
	if whole && len(head) < 512 {
		return refuse("the file has only %d bytes and no partition table, so it is not a disk image", len(head))
	}
	return nil
}

// hasPartition reports whether the first sector can be a partition table.
func hasPartition(head []byte) bool {
	t, err := disk.ReadTable(bytes.NewReader(head), int64(len(head)), 0)
	return errors.Is(err, disk.ErrDamaged) || len(t.Partitions) > 0 && !t.NoHead
}

// volumeName is the name of an ISO's volume (ECMA-119 §8.4.7).
func volumeName(head []byte) string {
	const at = 32768 + 40
	if len(head) < at+32 {
		return "no volume label"
	}
	name := strings.TrimSpace(strings.Map(printable, strings.ToValidUTF8(string(head[at:at+32]), "")))
	if name == "" {
		return "no volume label"
	}
	return name
}

func printable(r rune) rune {
	if r < ' ' || r == 0x7f {
		return -1
	}
	return r
}

// checksumLine is a line of a list as sha256sum writes it, plainly or in BSD's manner.
var checksumLine = lazyregexp.New(`(?mi)^(?:[0-9a-f]{32,128}(?:\s+\*?\S.*)?|(?:MD5|SHA\d+)\s*\(.+\)\s*=\s*[0-9a-f]{32,128})\s*$`)

// torrent is how a BitTorrent metainfo file begins: a dictionary with one of its keys.
var torrent = lazyregexp.New(`^d\d+:(?:announce|comment|created by|creation date|encoding|info|url-list)`)

// textKind describes a text file, completing "it is …". It is empty for other files.
func textKind(head []byte) string {
	start := head[:min(len(head), 1024)]
	text := strings.TrimPrefix(string(start), "\ufeff")
	trimmed := strings.ToLower(strings.TrimSpace(text))
	switch {
	case strings.HasPrefix(trimmed, "<!doctype html"), strings.HasPrefix(trimmed, "<html"):
		return "a web page, not a disk image; check the download URL"
	case torrent.Match(start):
		return "a torrent, not a disk image; download the image with a torrent client and import it"
	case !isText(text):
		return ""
	case strings.HasPrefix(text, "version https://git-lfs"):
		return "a Git LFS pointer, not a disk image; run git lfs pull to download the image"
	case strings.HasPrefix(trimmed, "<?xml"), strings.HasPrefix(trimmed, "<"):
		return "an XML document, not a disk image; import the image that it describes"
	case checksumLine.MatchString(text):
		return "a checksum list, not a disk image; import the image that it refers to"
	}
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return "plain text, not a disk image; it starts with " + quote(first)
}

// isText reports whether s, which may end in the middle of a character, is text.
func isText(s string) bool {
	for i, r := range s {
		switch {
		case r == utf8.RuneError && len(s)-i >= utf8.UTFMax:
			return false
		case r < ' ' && r != '\n' && r != '\r' && r != '\t':
			return false
		}
	}
	return len(strings.TrimSpace(s)) > 0
}

// quote is a piece out of a file, short and harmless enough for a message.
func quote(s string) string {
	s = strings.Map(printable, strings.ToValidUTF8(s, "?"))
	if r := []rune(s); len(r) > 60 {
		s = string(r[:60]) + "…"
	}
	return `"` + s + `"`
}
