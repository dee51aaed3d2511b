package health

import (
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

// places finds where disks sit, from files that the kernel answers without asking any hardware.
type places struct {
	files sysfs.Files
	slots map[string]string // PCI address without its function → name
}

func placesOf(files sysfs.Files) places {
	const dir = "sys/bus/pci/slots"
	p := places{files: files, slots: map[string]string{}}
	for _, name := range files.List(dir) {
		// Ports that the firmware has not numbered all have slot 0, which Linux calls 0, 0-1, 0-2 and so on.
		number, _, _ := strings.Cut(name, "-")
		address := text(folder{files, dir + "/" + name}, "address")
		if number != "0" && address != "" {
			p.slots[address] = disk.Clean(name)
		}
	}
	return p
}

func (p places) of(d wire.Disk) wire.DiskPlace {
	device := "sys/block/" + d.Name + "/device"
	if d.Transport == "nvme" {
		return wire.DiskPlace{Slot: p.slotOf(device)}
	}
	if place := p.byEnclosure(device); place.Bay != "" {
		return place
	}
	return p.bySASController(device)
}

// byEnclosure follows the link that the driver ses puts beside a disk (drivers/misc/enclosure.c).
func (p places) byEnclosure(device string) wire.DiskPlace {
	for _, name := range p.files.List(device) {
		if !strings.HasPrefix(name, "enclosure_device:") {
			continue
		}
		bay := p.files.Resolve(device + "/" + name)
		enclosure := bay[:max(strings.LastIndexByte(bay, '/'), 0)]
		place := wire.DiskPlace{Bay: p.text(bay, "slot"), Enclosure: p.text(enclosure, "id")}
		if isZero(place.Enclosure) {
			place.Enclosure = ""
		}
		return place
	}
	return wire.DiskPlace{}
}

// bySASController takes what the controller knows, also of backplanes that have no processor to ask
// (drivers/scsi/scsi_transport_sas.c).
func (p places) bySASController(device string) wire.DiskPlace {
	for part := range strings.SplitSeq(p.files.Resolve(device), "/") {
		if !strings.HasPrefix(part, "end_device-") {
			continue
		}
		dir := "sys/class/sas_device/" + part
		place := wire.DiskPlace{Bay: p.text(dir, "bay_identifier"), Enclosure: p.text(dir, "enclosure_identifier")}
		// For a disk outside any enclosure, mpt3sas says bay 0 of enclosure 0. All ones are no bay either.
		if isZero(place.Enclosure) || place.Bay == "" || place.Bay == "255" || place.Bay == "65535" {
			break
		}
		return place
	}
	return wire.DiskPlace{}
}

// slotOf finds the slot of an NVMe disk's controller. With native multipath, the disk's device is a
// subsystem, which links to its controllers.
func (p places) slotOf(device string) string {
	if len(p.slots) == 0 {
		return ""
	}
	controllers := []string{device}
	for _, name := range p.files.List(device) {
		if strings.HasPrefix(name, "nvme") {
			controllers = append(controllers, device+"/"+name)
		}
	}
	for _, controller := range controllers {
		address, _, _ := strings.Cut(p.text(controller, "address"), ".")
		if slot := p.slots[address]; slot != "" {
			return slot
		}
	}
	return ""
}

func (p places) text(dir, name string) string { return disk.Clean(text(folder{p.files, dir}, name)) }

func isZero(id string) bool { return id == "0" || id == "0x0" }
