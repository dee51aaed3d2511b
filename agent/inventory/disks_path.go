package inventory

import (
	"fmt"
	"path"
	"strconv"
	"strings"
)

// diskPath is where a disk is attached, as udev names it below /dev/disk/by-path on the installed
// system (systemd, src/udev/udev-builtin-path_id.c). It is built from the disk upwards, and is
// empty for buses without stable addresses.
func (m machine) diskPath(name string) string {
	link := m.target("sys/block/" + name)
	if link == "" {
		return ""
	}
	dir := path.Join("sys/block", link)
	device := dir
	if strings.Contains(dir, "/virtual/nvme-subsystem/") {
		device = m.multipathController(name, path.Dir(dir))
	}
	if !strings.HasPrefix(device, "sys/devices/") || strings.Contains(device, "/virtual/") {
		return ""
	}
	var parts []string // from the disk upwards
	found := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	transport, parent := false, false // both have to be of a kind whose name is unique
	for at := device; at != "sys/devices" && at != "."; at = path.Dir(at) {
		name, bus := path.Base(at), m.link(at+"/subsystem")
		switch bus {
		case "scsi":
			if strings.Count(name, ":") != 3 {
				continue // its target or host
			}
			part, up, ok := m.scsiPath(at)
			if !ok {
				return ""
			}
			found("%s", part)
			at, transport = up, true
			parent = parent || strings.HasPrefix(part, "sas-") || strings.HasPrefix(part, "fc-")
			continue
		case "nvme":
			found("nvme-%s", m.text(dir+"/nsid"))
			transport, parent = true, true
		case "usb":
			if _, port, ok := strings.Cut(name, "-"); ok {
				found("usb-0:%s", port)
				transport = true
			}
		case "virtio":
			transport = true
		case "platform":
			found("platform-%s", name)
			transport, parent = true, true
		case "xen": // udev has this name too, but systemd's creates no link for it
			found("xen-%s", name)
			transport, parent = true, true
		case "pci", "acpi":
			found("%s-%s", bus, name)
			parent = true
		default:
			continue
		}
		// In a chain of devices on one bus, the one nearest to the disk provides the name.
		for m.link(path.Dir(at)+"/subsystem") == bus {
			at = path.Dir(at)
		}
	}
	if !transport || !parent {
		return ""
	}
	for i, j := 0, len(parts)-1; i < j; i, j = i+1, j-1 {
		parts[i], parts[j] = parts[j], parts[i]
	}
	return clean(strings.Join(parts, "-"))
}

// multipathController returns the controller of an NVMe namespace that belongs to a subsystem, or "". Like udev, it
// takes nvme3 for nvme3n1. If that controller is gone, it takes another of the subsystem.
func (m machine) multipathController(name, subsystem string) (controller string) {
	block := "sys/block/" + name + "/"
	if m.serial(block) == "" && m.wwn(block) == "" {
		return "" // the path would become the disk's identity, which must not depend on the controller that came up first
	}
	for _, entry := range m.list(subsystem) {
		if strings.TrimRight(entry, "0123456789") != "nvme" {
			continue
		}
		if controller == "" || strings.HasPrefix(name, entry+"n") {
			controller = m.resolve(subsystem + "/" + entry)
		}
	}
	return controller
}

// scsiPath names a SCSI device by its transport, and returns the ancestor to continue from.
func (m machine) scsiPath(at string) (part, up string, ok bool) {
	target := path.Dir(at) // ".../hostN/.../targetN:C:T/N:C:T:L"
	var address [4]int
	parts := strings.Split(path.Base(at), ":")
	if len(parts) != len(address) {
		return "", "", false
	}
	for i, p := range parts {
		n, err := strconv.Atoi(p)
		if err != nil {
			return "", "", false
		}
		address[i] = n
	}
	host, channel, id, lun := address[0], address[1], address[2], address[3]
	end := strings.Index(at, fmt.Sprintf("/host%d/", host))
	if end < 0 {
		return "", "", false
	}
	above, hostDir := at[:end], fmt.Sprintf("%s/host%d", at[:end], host)
	switch {
	case strings.Contains(at, "/rport-"):
		port := m.text("sys/class/fc_transport/" + path.Base(target) + "/port_name")
		return "fc-" + port + "-" + lunName(lun), at, port != ""
	case strings.Contains(at, "/end_device-"):
		part = m.sasPath(path.Dir(target), lun)
		return part, at, part != ""
	case strings.Contains(at, "/session"): // iSCSI
		return "", "", false
	case strings.Contains(at, "/ata"):
		port := m.text("sys/class/ata_port/" + path.Base(above) + "/port_no")
		part = "ata-" + port
		// Newer versions tell all disks of a port apart, older ones none of them. Where
		// there is but one, this name is good for both.
		if channel != 0 {
			part += fmt.Sprintf(".%d.0", channel)
		} else if id != 0 {
			part += fmt.Sprintf(".%d", id)
		}
		return part, hostDir, port != ""
	case strings.Contains(at, "/vmbus_"), strings.Contains(at, "/VMBUS"):
		guid := strings.ReplaceAll(strings.Trim(m.text(above+"/device_id"), "{}"), "-", "")
		return "vmbus-" + guid + "-" + lunName(lun), at, guid != ""
	}
	// Host numbers are machine-wide; only the index within one controller is stable.
	first := host
	for _, name := range m.list(above) {
		if n, err := strconv.Atoi(strings.TrimPrefix(name, "host")); err == nil && strings.HasPrefix(name, "host") {
			first = min(first, n)
		}
	}
	return fmt.Sprintf("scsi-%d:%d:%d:%d", host-first, channel, id, lun), hostDir, true
}

// sasPath names a disk by the connector of its controller or expander, and one with more
// than one lane by its own address.
func (m machine) sasPath(end string, lun int) string {
	port := path.Dir(end)
	device := "sys/class/sas_device/" + path.Base(end)
	if m.text("sys/class/sas_port/"+path.Base(port)+"/num_phys") != "1" {
		if address := m.text(device + "/sas_address"); address != "" {
			return "sas-" + address + "-" + lunName(lun)
		}
		return ""
	}
	phy := m.text(device + "/phy_identifier")
	if phy == "" {
		return ""
	}
	if expander := m.text("sys/class/sas_device/" + path.Base(path.Dir(port)) + "/sas_address"); expander != "" {
		return "sas-exp" + expander + "-phy" + phy + "-" + lunName(lun)
	}
	return "sas-phy" + phy + "-" + lunName(lun)
}

func lunName(lun int) string {
	if lun < 256 {
		return fmt.Sprintf("lun-%d", lun)
	}
	return fmt.Sprintf("lun-0x%04x%04x00000000", lun&0xffff, lun>>16&0xffff)
}
