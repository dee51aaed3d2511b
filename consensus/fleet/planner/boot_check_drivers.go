package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// grade says how well a kernel drives a device. The lowest is best.
type grade int

const (
	supported grade = iota
	limited
	uncertain
	unsupported
)

// support is a grade, and the reason for any but the best.
type support struct {
	grade grade
	why   *wire.Finding
}

func byGrade(a, b support) int { return int(a.grade - b.grade) }

// supportOf grades a route by its worst part.
func (o *bootCheck) supportOf(r route, device string) support {
	c := driverCheck{o.img, device, r.beforeRoot}
	parts := []support{{}}
	for _, dev := range r.controllers {
		parts = append(parts, c.byID(dev))
	}
	for _, name := range r.drivers {
		parts = append(parts, c.byName(name))
	}
	if r.incomplete && len(o.img.Facts.Drivers) > 0 {
		parts = append(parts, support{uncertain, found("driver_unknown", "device", c.device)})
	}
	return slices.MaxFunc(parts, byGrade)
}

// driverCheck searches an image for the drivers of one disk or NIC.
type driverCheck struct {
	img        *planning.Image
	device     string // as findings call it
	beforeRoot bool
}

// byID asks as udev does, since a driver's name and its list of devices both change between kernels.
func (c driverCheck) byID(dev wire.PCIDevice) support {
	f := c.img.Facts
	if kernelRefuses(f, dev) {
		return support{unsupported, found("kernel_refuses_device", "image", c.img.Name, "kernel", c.img.Facts.Kernel, "device", c.device, "id", pciID(dev))}.with(found("use_other_kernel"))
	}
	if len(f.Drivers) == 0 {
		return c.byName(dev.Driver)
	}
	agents := f.Driver(moduleOf(dev.Driver))
	if agents != nil {
		takes, _ := agents.Takes(dev)
		// Most kernels do not list the devices of what is built in.
		if takes || agents.BuiltIn && len(agents.PCI) == 0 {
			return c.usable(*agents)
		}
	}
	var others []support
	for _, d := range f.Drivers {
		surely, perhaps := d.Takes(dev)
		if surely {
			others = append(others, c.usable(d))
		} else if perhaps {
			others = append(others, support{uncertain, found("subsystem_unknown", "image", c.img.Name, "device", c.device, "driver", d.Name, "id", pciID(dev))})
		}
	}
	switch {
	case len(others) > 0:
		return slices.MinFunc(others, byGrade)
	case agents != nil:
		return support{unsupported, found("driver_too_old", "image", c.img.Name, "kernel", c.img.Facts.Kernel, "device", c.device, "driver", agents.Name, "id", pciID(dev))}.with(found("use_newer_kernel"))
	}
	return c.noDriver(dev.Driver, pciID(dev))
}

func (c driverCheck) noDriver(name, id string) support {
	s := support{unsupported, found("no_driver", "image", c.img.Name, "kernel", c.img.Facts.Kernel, "device", c.device, "driver", name, "id", id)}
	if name == "vmd" {
		s = s.with(found("switch_vmd_off"))
	}
	return s.with(cure(c.img))
}

// moduleOf is the module behind a driver of the PCI bus.
func moduleOf(driver string) string {
	if driver == "xhci_hcd" {
		return "xhci_pci"
	}
	return driver
}

func (c driverCheck) byName(name string) support {
	f := c.img.Facts
	d := f.Driver(name)
	switch {
	case d != nil:
		return c.usable(*d)
	case len(f.Drivers) > 0 || slices.Contains(f.Lacks, wire.ModuleName(name)):
		return c.noDriver(name, "")
	}
	return support{} // another finding already says that drivers are not checked
}

// usable grades a driver that takes the device.
func (c driverCheck) usable(d wire.Driver) support {
	needsInitramfs := c.beforeRoot && !d.BuiltIn
	switch {
	case d.LacksFirmware != "" && d.Name == "ice":
		return support{limited, found("safe_mode", "image", c.img.Name, "device", c.device, "driver", d.Name, "file", d.LacksFirmware)}.with(cure(c.img))
	case d.LacksFirmware != "" && d.Name == "nfp", d.FirmwareUnchecked: // an nfp NIC may have firmware in flash
		return support{uncertain, found("firmware_unchecked", "image", c.img.Name, "device", c.device, "driver", d.Name)}
	case d.LacksFirmware != "":
		return support{unsupported, found("no_firmware", "image", c.img.Name, "device", c.device, "driver", d.Name, "file", d.LacksFirmware)}.with(cure(c.img))
	case needsInitramfs && c.img.Facts.Initramfs == nil:
		return support{uncertain, found("initramfs_unchecked", "image", c.img.Name, "device", c.device, "driver", d.Name)}
	case needsInitramfs && !d.InInitramfs:
		return support{unsupported, found("not_in_initramfs", "image", c.img.Name, "device", c.device, "driver", d.Name)}.with(cure(c.img))
	}
	return support{}
}

func (s support) with(hint *wire.Finding) support {
	s.why.Hints = append(s.why.Hints, *hint)
	return s
}

// cure is the way to a driver or a firmware file. It names a command only if that takes the image.
func cure(img *planning.Image) *wire.Finding {
	can := img.Facts.Preparation
	switch {
	case can == nil || can.NoMetal != "":
		return found("use_metal_image")
	case can.ForMetal:
		return found("add_package", "image", img.Name)
	}
	return found("prepare_for_metal", "image", img.Name)
}
