package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
)

// Limits of a machine's disks. The files are sparse.
const (
	minDiskBytes = 16 << 20
	maxDiskBytes = 8 << 40
	maxDisks     = 26 // sda to sdz
)

// diskName is the file of a machine's first disk, by the machine's number.
const diskName = "sim%d.raw"

// Disk describes a disk that every machine has.
type Disk struct {
	Kind  string `json:"kind"` // "ssd" (SATA), "hdd" (SAS) or "nvme"
	Bytes uint64 `json:"bytes"`
	Used  bool   `json:"used"` // it has a file system's signature and some data
}

var defaultDisk = Disk{Kind: "ssd", Bytes: soldAs(5)}

// soldAs returns the bytes of a disk with so many gigabytes on its label (IDEMA's standard LBA1-03). It has a
// little more, and no whole number of megabytes.
func soldAs(gigabytes uint64) uint64 { return (21_168 + 1_953_504*gigabytes) * 512 }

// ParseDisks reads a number of disks, or a list such as "nvme:480GB,hdd:64M:used,hdd".
func ParseDisks(text string) ([]Disk, error) {
	words := strings.Split(text, ",")
	count, err := strconv.Atoi(text)
	isCount := err == nil
	if !isCount {
		count = len(words)
	}
	if count < 1 || count > maxDisks {
		return nil, fmt.Errorf("a machine must have 1 to %d disks", maxDisks)
	}
	disks := make([]Disk, count)
	for i := range disks {
		disks[i] = defaultDisk
		if isCount {
			continue
		}
		for word := range strings.SplitSeq(words[i], ":") {
			if err := disks[i].set(strings.ToLower(strings.TrimSpace(word))); err != nil {
				return nil, err
			}
		}
	}
	return disks, nil
}

// set takes one word of a disk's description.
func (d *Disk) set(word string) error {
	switch word {
	case "ssd", "hdd", "nvme":
		d.Kind = word
		return nil
	case "used":
		d.Used = true
		return nil
	}
	units := map[string]uint64{"m": 1 << 20, "mib": 1 << 20, "g": 1 << 30, "gib": 1 << 30, "t": 1 << 40, "tib": 1 << 40}
	labels := map[string]uint64{"gb": 1, "tb": 1000}
	digits := strings.TrimRight(word, "mgtib")
	unit, label := units[word[len(digits):]], labels[word[len(digits):]]
	number, err := strconv.ParseUint(digits, 10, 23)
	if err != nil || unit == 0 && label == 0 {
		return fmt.Errorf("invalid disk attribute %q; use ssd, hdd, nvme, used or a size such as 64M, 2G or 480GB", word)
	}
	d.Bytes = number * unit
	if label > 0 && number > 0 {
		d.Bytes = soldAs(number * label)
	}
	if d.Bytes < minDiskBytes || d.Bytes > maxDiskBytes {
		return fmt.Errorf("%q: disk size must be between 16M and 8T", word)
	}
	return nil
}

// FirstUnused returns the number after the last machine that has a disk in dir, of those that are numbered
// from first to last. Nodes send an installed machine to its disk and not to the agent, so a later fleet has
// to leave those out.
func FirstUnused(dir string, first, last int) int {
	files, _ := os.ReadDir(dir) // it does not exist before the first install
	for _, f := range files {
		var n int
		if _, err := fmt.Sscanf(f.Name(), diskName, &n); err == nil && n <= last {
			first = max(first, n+1)
		}
	}
	return first
}

// describeDisks is how the agent of machine n sees its disks, apart from their contents.
func describeDisks(n int, disks []Disk) []wire.Disk {
	var all []wire.Disk
	var nvmes, others int
	for i, disk := range disks {
		d := wire.Disk{Model: "SIMDISK", Firmware: "1.0", Serial: fmt.Sprintf("SIMD%05d", n), WWN: fmt.Sprintf("naa.5000c5%02x%08x", i+1, n),
			Transport: "sata", Path: fmt.Sprintf("pci-0000:00:1f.2-ata-%d", i+1), SizeBytes: disk.Bytes, LogicalSector: 512, PhysicalSector: 4096}
		if i > 0 {
			d.Serial += string(rune('A' + i))
		}
		if disk.Kind == "hdd" {
			d.Model, d.Transport, d.Rotational = "SIMHDD", "sas", true
			d.Vendor = "SIM" // only SCSI disks name one, in up to eight letters
			d.Path = fmt.Sprintf("pci-0000:20:00.0-sas-phy%d-lun-0", i)
		}
		if disk.Kind == "nvme" {
			d.Name, d.Model, d.Transport = fmt.Sprintf("nvme%dn1", nvmes), "SIMNVME", "nvme"
			d.Path = fmt.Sprintf("pci-0000:%02x:00.0-nvme-1", 0x40+i)
			d.WWN = fmt.Sprintf("eui.002538%02x%08x", i+1, n)
			nvmes++
		} else {
			d.Name = "sd" + string(rune('a'+others))
			others++
		}
		all = append(all, d)
	}
	return all
}

// virtualCD is the image of a CD that somebody has left in the BMC, which offers it as a USB disk.
func virtualCD(others []wire.Disk, controller string) wire.Disk {
	name := "sdaa"
	for letter := 'z'; letter >= 'a'; letter-- {
		if !slices.ContainsFunc(others, func(d wire.Disk) bool { return d.Name == "sd"+string(letter) }) {
			name = "sd" + string(letter)
		}
	}
	return wire.Disk{Name: name, Vendor: "SIM", Model: "Virtual CD", Serial: "VIRTUALCD", Transport: "usb", Path: "pci-" + controller + "-usb-0:1:1.0-scsi-0:0:0:0",
		SizeBytes: 631 << 20, LogicalSector: 512, PhysicalSector: 512, Removable: true, ReadOnly: true,
		Contents: wire.Contents{Signatures: []string{"iso9660"}}, Erasing: &wire.EraseOffer{Remote: true}}
}

// diskFile is the file behind a disk.
type diskFile struct {
	Disk
	path      string
	isDeleted func() bool // nil unless the disk is a RAID volume
}

// diskFiles names the files of machine n: sim7.raw, sim7-2.raw and so on.
func diskFiles(dir string, n int, disks []Disk) []diskFile {
	var files []diskFile
	for i, disk := range disks {
		name := fmt.Sprintf(diskName, n)
		if i > 0 {
			name = fmt.Sprintf("sim%d-%d.raw", n, i+1)
		}
		files = append(files, diskFile{Disk: disk, path: filepath.Join(dir, name)})
	}
	return files
}

// inspect fills in what the agent finds on the disk now.
func (d diskFile) inspect(described *wire.Disk) {
	f, err := d.open()
	if err != nil {
		described.Contents = wire.Contents{Unreadable: err.Error()}
		return
	}
	defer func() { _ = f.Close() }()
	described.Contents = inventory.Contents(f, int64(d.Bytes), described.LogicalSector)
	described.Residue = inventory.Residue(f, *described)
	described.Seeds = inventory.Seeds(f, int64(d.Bytes), described.Contents)
	described.Arrays = inventory.Arrays(f, *described)
	described.Groups = inventory.Groups(f, *described)
	described.UUIDs = inventory.UUIDs(f, *described)
}

// open creates the disk on first use.
func (d diskFile) open() (*os.File, error) {
	if d.isDeleted != nil && d.isDeleted() {
		return nil, syscall.ENODEV
	}
	_, err := os.Stat(d.path)
	isNew := errors.Is(err, fs.ErrNotExist)
	f, err := os.OpenFile(d.path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	err = f.Truncate(int64(d.Bytes))
	if err == nil && isNew && d.Used {
		err = d.writeOldData(f)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

const oldSignature = "XFSB"

// writeOldData writes the signature of XFS and, where a quick erase leaves them, lines that grep can look for.
func (d diskFile) writeOldData(f *os.File) error {
	if _, err := f.WriteAt([]byte(oldSignature), 0); err != nil {
		return err
	}
	_, err := f.WriteAt(bytes.Repeat([]byte("the last owner's data\n"), 1000), int64(d.Bytes/2))
	return err
}
