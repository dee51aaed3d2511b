package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// This file determines which disks and NICs an OS needs to boot and reach the network, and which kernel support each of
// them requires.

// checkDisks asks for one disk with the root, since a mirror starts from either half.
func (o *bootCheck) checkDisks(disks []diskInUse) {
	var ofRoot []support
	for _, d := range disks {
		s := o.supportOf(o.routeToDisk(d), "the controller of disk "+d.Name)
		if s.grade == unsupported {
			s.why = hintsLast(found("disk_not_found", "holds", d.holds, "because", s.why))
		}
		needsBIOSSupport := !d.isData && d.Transport == "nvme" && o.m.Inventory.Firmware.Mode == "bios"
		if needsBIOSSupport && s.grade != unsupported {
			s = support{uncertain, found("bios_with_nvme", "disk", d.Name)}
		}
		if d.isData {
			o.warnOf(s)
		} else {
			ofRoot = append(ofRoot, s)
		}
	}
	o.needOneOf(ofRoot)
}

// checkCards requires one supported NIC on the OS's first network. With a network configuration file, it is not known
// which NICs belong to that network.
func (o *bootCheck) checkCards(set settings.Settings) {
	cards, first := quirks.NICs(o.m.Inventory), o.firstCards(set)
	var needed []support
	for _, card := range cards {
		s := o.supportOf(o.routeToCard(card), "NIC "+card.Name)
		// In safe mode, the driver cannot subscribe to LACP's multicast address.
		if s.grade == limited && s.why.Kind == "safe_mode" && o.mayUseLACP(set, card) {
			s = support{unsupported, hintsLast(found("safe_mode_with_lacp", "because", s.why))}
		}
		switch {
		case slices.Contains(first, card), len(first) == 0 && card.Link:
			needed = append(needed, s)
		default:
			o.warnOf(s)
		}
	}
	before := len(o.obstacles)
	o.needOneOf(needed)
	switch {
	case len(o.obstacles) > before:
		last := len(o.obstacles) - 1
		o.obstacles[last] = hintsLast(found("no_network", "because", o.obstacles[last]))
	case len(needed) == 0, len(first) == 0 && slices.ContainsFunc(needed, func(s support) bool { return s.grade > limited }):
		o.unknown(found("cards_unknown"))
	}
}

// hintsLast puts the hints of a finding's one reason behind its consequence.
func hintsLast(f *wire.Finding) *wire.Finding {
	f.Hints, f.Because[0].Hints = f.Because[0].Hints, nil
	return f
}

// firstCards are those of the system's first network, or none if they are not known.
func (o *bootCheck) firstCards(set settings.Settings) []wire.NIC {
	rules := []string{"boot"}
	switch {
	case set.NetworkConfig != "":
		return nil
	case set.Network != nil && len(set.Network.Cards) > 0:
		rules = set.Network.Cards
	case set.Network != nil && o.m.AddressCard != "":
		rules = []string{o.m.AddressCard}
	}
	cards, _ := findCards(o.m, rules)
	return cards
}

// needOneOf lets the best of several devices decide.
func (o *bootCheck) needOneOf(devices []support) {
	best := unsupported
	for _, s := range devices {
		best = min(best, s.grade)
	}
	for _, s := range devices {
		switch {
		case best == unsupported:
			o.obstacle(s.why)
		case best == uncertain && s.grade == uncertain:
			o.unknown(s.why)
		default:
			o.warnOf(s)
		}
	}
}

func (o *bootCheck) warnOf(s support) {
	if s.grade == limited || s.grade == unsupported {
		o.warnings = append(o.warnings, s.why)
	}
}

// route lists the controllers and drivers that the kernel needs to reach a disk or a NIC.
type route struct {
	controllers []wire.PCIDevice
	drivers     []string // beyond those of the controllers
	beforeRoot  bool
	incomplete  bool
}

// virtioDisks are the drivers behind virtio's PCI devices (Virtio 1.2, section 4.1.2).
var virtioDisks = map[string]string{"1af4:1001": "virtio_blk", "1af4:1042": "virtio_blk", "1af4:1004": "virtio_scsi", "1af4:1048": "virtio_scsi"}

func (o *bootCheck) routeToDisk(d diskInUse) route {
	r := route{beforeRoot: !d.isData}
	inv := o.m.Inventory
	path := inv.Disks[slices.IndexFunc(inv.Disks, func(other wire.Disk) bool { return other.ID() == d.DiskID })].Path
	// "pci-0000:00:1f.2-ata-1" names the controller by its address. Behind Intel's VMD there are two.
	for part := range strings.SplitSeq(path, "-") {
		r.controllers = append(r.controllers, o.devicesAt(part)...)
	}
	for _, dev := range r.controllers {
		if virtioDisks[pciID(dev)] != "" {
			r.drivers = append(r.drivers, virtioDisks[pciID(dev)])
		}
	}
	for _, kind := range [][2]string{{"sd", "sd_mod"}, {"nvme", "nvme"}, {"mmcblk", "mmc_block"}} {
		if strings.HasPrefix(d.Name, kind[0]) && len(r.controllers) > 0 {
			r.drivers = append(r.drivers, kind[1])
		}
	}
	if strings.Contains(path, "-usb-") {
		r.drivers = append(r.drivers, "usb_storage")
	}
	r.incomplete = len(r.controllers) == 0
	return r
}

func (o *bootCheck) routeToCard(card wire.NIC) route {
	r := route{controllers: o.devicesAt(card.Bus)}
	driver, f := wire.ModuleName(card.Driver), o.img.Facts
	switch {
	case driver == "mlx4_core":
		r.drivers = []string{"mlx4_en"}
	case len(r.controllers) > 0 && r.controllers[0].Driver == card.Driver:
	case f.Driver(driver) != nil || slices.Contains(f.Lacks, driver):
		r.drivers = []string{driver}
	default: // a driver's name need not be that of its module
		r.incomplete = true
	}
	return r
}

func (o *bootCheck) devicesAt(address string) (devices []wire.PCIDevice) {
	for _, dev := range o.m.Inventory.PCI {
		if dev.Address == address {
			devices = append(devices, dev)
		}
	}
	return devices
}

func pciID(dev wire.PCIDevice) string { return dev.Vendor + ":" + dev.Device }
