package inventory

import (
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// hidesDisks reports whether the firmware of a PCI function decides which of its disks Linux is shown. Without
// a volume such a controller shows nothing at all, so its disks cannot be what gives it away.
func (m machine) hidesDisks(d wire.PCIDevice) bool {
	switch d.Driver {
	case "": // it is named for having none
		return false
	case "megaraid_sas", "aacraid", "hpsa", "smartpqi", "3w-9xxx", "3w-sas", "3w-xxxx", "arcmsr":
		return true
	case "ahci", "nvme": // in Intel's and AMD's "RAID" modes, Linux sees each disk
		return m.isBootMirror(d)
	case "vmd", "isci", "mvsas", "ata_piix": // the same
		return false
	}
	isFakeRAID := strings.HasPrefix(d.Driver, "sata_") || strings.HasPrefix(d.Driver, "pata_")
	return strings.HasPrefix(d.Class, "0104") && !isFakeRAID
}

const marvell = "1b4b"

// isBootMirror recognises controllers that mirror two M.2 disks, such as BOSS and NS204i. Ordinary adapters use the same
// SATA chip, so that chip counts only if the subsystem vendor is Dell, Lenovo, Cisco or HPE.
func (m machine) isBootMirror(d wire.PCIDevice) bool {
	if d.Vendor != marvell {
		return false
	}
	maker := m.text("sys/bus/pci/devices/" + d.Address + "/subsystem_vendor")
	isServers := slices.Contains([]string{"0x1028", "0x1d49", "0x17aa", "0x1137", "0x1590", "0x103c"}, maker)
	return d.Device == "2241" || (d.Device == "9230" && isServers)
}

// raidDriver names the driver of the controller if the disk is one of its volumes, and not a disk that it
// passes through. Most drivers keep the two on different SCSI channels.
func (m machine) raidDriver(name string) string {
	device := "sys/block/" + name + "/device"
	model := m.text(device + "/model")
	if m.transport(name) == "nvme" {
		if namesVolume(model) {
			return "nvme"
		}
		return ""
	}
	address := strings.Split(m.link(device), ":") // host, channel, target, unit
	if len(address) != 4 {
		return ""
	}
	controller, _, _ := strings.Cut(m.target("sys/block/"+name), "/host"+address[0]+"/")
	controller, _, _ = strings.Cut(controller, "/ata")
	controller = path.Join("sys/block", controller)
	driver := m.link(controller + "/driver")
	channel, vendor := address[1], m.text(device+"/vendor")
	if m.transport(name) == "sata" {
		// Whatever a volume of Marvell's is called, its firmware is "MV.R00-0", of which the kernel keeps the end.
		isMarvells := m.text(controller+"/vendor") == "0x"+marvell && m.text(device+"/rev") == "00-0"
		if isMarvells || namesVolume(model) {
			return driver
		}
		return ""
	}
	volume := false
	switch driver {
	case "megaraid_sas":
		volume = channel != "0" && channel != "1"
	case "aacraid":
		volume = channel == "0"
	case "mpt3sas", "mpt2sas", "mptsas":
		volume = channel == "1"
	case "mpi3mr": // a controller that can do multipath has everything on channel 0
		volume = channel == "1" || strings.HasPrefix(model, "MR") || namesVolume(model)
	case "hpsa", "smartpqi":
		volume = m.text(device+"/raid_level") != "N/A"
	case "3w-9xxx", "3w-sas", "3w-xxxx", "arcmsr":
		volume = true
	case "usb-storage": // Dell's two mirrored SD cards
		volume = model == "IDSDM" || model == "Internal Dual SD"
	}
	if !volume || vendor == "ATA" || vendor == "NVMe" {
		return ""
	}
	return driver
}

// namesVolume recognises the models under which controllers show a volume that passes for a plain disk.
func namesVolume(model string) bool {
	model = strings.ToUpper(model)
	for _, part := range []string{"DELLBOSS", "BOSS-", "NS204I", "THINKSYSTEM M.2", "PERC "} {
		if strings.Contains(model, part) {
			return true
		}
	}
	for _, word := range strings.Fields(model) {
		if word == "VD" || strings.TrimRight(word, "0123456789") == "RAID" {
			return true
		}
	}
	return false
}
