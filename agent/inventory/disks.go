package inventory

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// notDisks are virtual, RAM-backed and removable-media devices, which cannot be installed on.
var notDisks = []string{"loop", "ram", "zram", "sr", "fd", "dm-", "md", "nbd", "mtdblock", "drbd", "bcache", "zd", "rbd"}

// disks lists whole block devices with what is on them, and returns what they and their controllers have said.
func (m machine) disks(drives *Drives) ([]wire.Disk, map[string]answer) {
	names := slices.DeleteFunc(m.list("sys/block"), func(name string) bool { return !m.isDisk(name) })
	slices.SortFunc(names, naturally)
	answers := drives.ask(m, names)
	list := []wire.Disk{}
	for _, name := range names {
		hasMedium := m.sectors(name) > 0 || answers[name].sizeBytes > 0
		if hasMedium {
			list = append(list, m.disk(name, answers[name]))
		}
	}
	m.tellNamespacesApart(list)
	return list, answers
}

// unusable names the fixed disks that are not listed because they have no size, as with sectors of 520
// bytes or a motor that does not start. Unlike an empty card reader, they may be full of data.
func (m machine) unusable(listed []wire.Disk) (found []string) {
	for _, name := range m.list("sys/block") {
		dir := "sys/block/" + name + "/"
		isListed := slices.ContainsFunc(listed, func(d wire.Disk) bool { return d.Name == clean(name) })
		isSlot := m.text(dir+"removable") == "1" || m.transport(name) == "usb"
		if isListed || isSlot || !m.isDisk(name) || m.remote(name) {
			continue
		}
		found = append(found, strings.TrimSpace(m.text(dir+"device/model")+" "+m.serial(dir)))
	}
	slices.Sort(found)
	return found
}

// tellNamespacesApart names NVMe namespaces by their number if nothing else differs. They share their
// device's serial, and Linux discards the ids of devices that it does not trust, QEMU's among them. All
// other disks keep the identity that earlier agents gave them.
func (m machine) tellNamespacesApart(disks []wire.Disk) {
	names := make([]string, len(disks))
	for i, d := range disks {
		number := m.number("sys/block/" + d.Name + "/nsid")
		isTwin := func(other wire.Disk) bool { return other.Name != d.Name && other.ID() == d.ID() }
		if number > 0 && d.WWN == "" && d.Serial != "" && slices.ContainsFunc(disks, isTwin) {
			names[i] = "nvme." + d.Serial + "-" + strconv.Itoa(number)
		}
	}
	for i, name := range names {
		// The same number twice means two devices. With one WWN they would pass for two paths to one.
		unique := slices.Index(names, name) == i && !slices.Contains(names[i+1:], name)
		if name != "" && unique {
			disks[i].WWN = name
		}
	}
}

// isDisk excludes other block devices.
func (m machine) isDisk(name string) bool {
	for _, p := range notDisks {
		if strings.HasPrefix(name, p) {
			return false
		}
	}
	// Boot areas and keys of eMMC, and the paths of a multipath NVMe, which appear next to the disk
	// itself.
	if strings.HasPrefix(name, "mmcblk") && (strings.Contains(name, "boot") || strings.Contains(name, "rpmb")) {
		return false
	}
	return m.text("sys/block/"+name+"/hidden") != "1"
}

// sectors is the size in units of 512 bytes, whatever the disk's own sectors.
func (m machine) sectors(name string) uint64 {
	n, err := strconv.ParseUint(m.text("sys/block/"+name+"/size"), 10, 54)
	if err != nil {
		return 0
	}
	return n
}

func (m machine) disk(name string, said answer) wire.Disk {
	dir := "sys/block/" + name + "/"
	d := wire.Disk{
		Name:           clean(name),
		Model:          m.text(dir + "device/model"),
		Vendor:         m.text(dir + "device/vendor"),
		Firmware:       m.firstText(dir+"device/firmware_rev", dir+"device/rev"),
		Transport:      m.transport(name),
		Path:           m.diskPath(name),
		SizeBytes:      m.sectors(name) * 512,
		LogicalSector:  m.number(dir + "queue/logical_block_size"),
		PhysicalSector: m.number(dir + "queue/physical_block_size"),
		Rotational:     m.text(dir+"queue/rotational") == "1",
		Removable:      m.text(dir+"removable") == "1",
		ReadOnly:       m.text(dir+"ro") == "1",
	}
	d.Serial = m.serial(dir)
	d.WWN = m.wwn(dir)
	// libata and virtio put fixed words where the maker's name would be.
	if d.Vendor == "ATA" || strings.HasPrefix(d.Vendor, "0x") {
		d.Vendor = ""
	}
	d.Erasing = m.erasing(name, said.offer)
	if d.SizeBytes == 0 {
		d.SizeBytes, d.LogicalSector = said.sizeBytes, said.sector
		d.Contents.Unreadable = sanitizedAtStart
		return d
	}
	if said.sanitizing { // every read would fail, and on SATA each costs a reset
		d.Contents.Unreadable = sanitizing
		return d
	}
	stored := m.probe.Stored(d)
	d.Contents, d.Seeds, d.Arrays, d.UUIDs = stored.Contents, stored.Seeds, stored.Arrays, stored.UUIDs
	d.Groups = stored.Groups
	d.RevokedBootloaders = revokedAmong(stored.Bootloaders, m.level)
	if said.statusAborted && d.Contents.Unreadable == "" { // so no sanitize has failed, and the command is blocked
		said.offer.Commands = nil
		d.Erasing = m.erasing(name, said.offer)
	}
	return d
}

func (m machine) firstText(names ...string) string {
	for _, n := range names {
		if s := m.text(n); s != "" {
			return s
		}
	}
	return ""
}

// serial looks where each kind of disk keeps it: NVMe beside its controller,
// virtio at the disk, SCSI and SATA in a page of vital product data.
func (m machine) serial(dir string) string {
	if s := m.firstText(dir+"device/serial", dir+"serial"); s != "" {
		return s
	}
	return parseVPD80(m.bytes(dir+"device/vpd_pg80", 1024))
}

// wwn is the name the disk's maker gave it. NVMe and SCSI know it by names like
// "eui.…", "naa.…"; a name made up of vendor and serial is not a WWN.
func (m machine) wwn(dir string) string {
	id := m.firstText(dir+"wwid", dir+"device/wwid")
	for _, prefix := range []string{"naa.", "eui.", "uuid."} {
		if rest, ok := strings.CutPrefix(strings.ToLower(id), prefix); ok && strings.Trim(rest, "0-") != "" {
			return prefix + rest
		}
	}
	return parseVPD83(m.bytes(dir+"device/vpd_pg83", 4096))
}

// transport is derived from the device's position in the sysfs tree.
func (m machine) transport(name string) string {
	if strings.HasPrefix(name, "nvme") {
		return "nvme"
	}
	target := m.target("sys/block/" + name)
	for _, t := range []struct{ part, name string }{
		{"/usb", "usb"}, {"/virtio", "virtio"}, {"/ata", "sata"}, {"/end_device-", "sas"}, {"/expander-", "sas"},
		{"/mmc_host/", "mmc"}, {"/session", "iscsi"}, {"/rport-", "fc"}, {"/vmbus", "hyperv"}, {"/xen", "xen"}, {"/host", "scsi"},
	} {
		if strings.Contains(target, t.part) {
			return t.name
		}
	}
	return ""
}

// naturally orders sda, sdb, sdaa and nvme2n1, nvme10n1 as people do.
func naturally(a, b string) int {
	if c := strings.Compare(prefix(a), prefix(b)); c != 0 {
		return c
	}
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

// prefix is the driver's part of a name.
func prefix(s string) string {
	for _, p := range []string{"nvme", "sd", "vd", "xvd", "hd", "mmcblk"} {
		if strings.HasPrefix(s, p) {
			return p
		}
	}
	return s
}
