package wire

import (
	"cmp"
	"slices"
	"strings"
)

// Driver is a module of an image's kernel.
type Driver struct {
	Name string `json:"name"` // with underscores
	// PCI are the devices that it takes, as vendor:device:subvendor:subdevice:class in lower case. A question mark
	// stands for any digit, and those at the end are left out.
	PCI         []string `json:"pci,omitempty"`
	BuiltIn     bool     `json:"built_in,omitempty"`
	InInitramfs bool     `json:"in_initramfs,omitempty"`
	// LacksFirmware is one of the files that it asks for, if it depends on them and the image has none.
	LacksFirmware string `json:"lacks_firmware,omitempty"`
	// FirmwareUnchecked says that it depends on such files, and that their names could not be read.
	FirmwareUnchecked bool `json:"firmware_unchecked,omitempty"`
}

// ModuleName spells the name of a driver as Driver.Name does.
func ModuleName(driver string) string { return strings.ReplaceAll(driver, "-", "_") }

// Takes reports whether the driver is loaded for a device. If the device's subsystem is not known, it may be
// that this cannot be told.
func (d Driver) Takes(dev PCIDevice) (surely, perhaps bool) {
	id := dev.Vendor + ":" + dev.Device + ":" + cmp.Or(dev.Subsystem, "????:????") + ":" + dev.Class
	for _, pattern := range d.PCI {
		sure, possible := matchPCI(pattern, id)
		if sure {
			return true, true
		}
		perhaps = perhaps || possible
	}
	return false, perhaps
}

func matchPCI(pattern, id string) (surely, perhaps bool) {
	surely = true
	for i := range len(pattern) {
		switch {
		case pattern[i] == '?':
		case i >= len(id) || id[i] == '?':
			surely = false
		case pattern[i] != id[i]:
			return false, false
		}
	}
	return surely, true
}

// Driver returns the driver of that name, or nil.
func (f *ImageFacts) Driver(name string) *Driver {
	at, found := slices.BinarySearchFunc(f.Drivers, ModuleName(name), func(d Driver, name string) int { return strings.Compare(d.Name, name) })
	if !found {
		return nil
	}
	return &f.Drivers[at]
}
