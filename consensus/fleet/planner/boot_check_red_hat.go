package planner

import (
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// refusedByRedHat are the devices that Red Hat's kernels refuse although they have a driver for them, from
// kernel/rh_messages.h of releases 9 and 10. Adapters that are listed only with a subsystem predate x86-64-v2.
var refusedByRedHat = []struct {
	since           int
	vendor, devices string
}{
	{9, "1000", "0060 0078 007c 0411 0413"},                                                             // MegaRAID
	{9, "1028", "0015"},                                                                                 // PERC 5
	{9, "1000", "0064 0065 0070 0072 0074 0076 0077 007e"},                                              // SAS2004 to SAS2116
	{9, "9005", "0285 0286 0288"},                                                                       // Adaptec
	{9, "1077", "2422 2432 5422 5432 8001 8021 8022 8032 8042 8044 8432 f000"},                          // QLogic
	{9, "19a2", "0211 0212 0221 0222 0700 0702 0703 0704 0710 0712 0714 e220"},                          // Emulex BladeEngine
	{9, "10df", "1ae5 e100 e131 e180 e260 f095 f098 f0a1 f0a5 f0d1 f0d5 f0e1 f0e5 f0f5 f0f6 f0f7 f180"}, // Emulex LightPulse
	{9, "10df", "f700 f800 f900 f980 fa00 fb00 fc00 fc10 fc20 fc50 fd00 fd11 fd12 fe00 fe05 fe11 fe12"},
	{10, "10df", "e208 e268"},
	{9, "15b3", "1002 6340 634a 6354 6368 6372 6732 673c 6746 6750 675a 6764 676e"},       // ConnectX and ConnectX-2
	{10, "15b3", "1003 1004 1005 1006 1007 1008 1009 100a 100b 100c 100d 100e 100f 1010"}, // ConnectX-3
}

// enterpriseRelease is the release of the Red Hat family that a kernel was built for, or 0.
func enterpriseRelease(kernel string) int {
	_, tag, _ := strings.Cut(kernel, ".el")
	rest := strings.TrimLeft(tag, "0123456789")
	release, _ := strconv.Atoi(strings.TrimSuffix(tag, rest))
	return release
}

// kernelRefuses reports whether the image's kernel has the device on that list. AlmaLinux has switched these devices
// on again, and the kernels of Oracle and ELRepo are not Red Hat's.
func kernelRefuses(f *wire.ImageFacts, dev wire.PCIDevice) bool {
	if strings.HasPrefix(f.OS, "AlmaLinux") || strings.Contains(f.Kernel, "uek") || strings.Contains(f.Kernel, "elrepo") || len(dev.Device) != 4 {
		return false
	}
	for _, row := range refusedByRedHat {
		if row.vendor == dev.Vendor && strings.Contains(row.devices, dev.Device) {
			return enterpriseRelease(f.Kernel) >= row.since
		}
	}
	return false
}
