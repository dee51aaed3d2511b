package sim

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// The drives of a machine with Options.RAID. The SSDs are in the first bays.
const (
	RAIDSSDs = 2
	RAIDHDDs = 4
)

const raidJobTime = 2 * time.Second

var raidController = wire.PCIDevice{
	Address: "0000:18:00.0", Vendor: "1000", Device: "10e2", Class: "010400", Driver: "megaraid_sas",
}

// RAIDVendor returns the vendor of the machine with this number, and whether its volume changes wait for a reboot.
func RAIDVendor(number int) (vendor string, staged bool) {
	vendors := bmcsim.RAIDVendors()
	vendor = vendors[number%len(vendors)]
	return vendor, vendor == bmcsim.Dell && number%2 == 1
}

// RAIDSerial returns the serial number of the drive in a machine's bay.
func RAIDSerial(number, bay int) string { return fmt.Sprintf("SIMR%05d%c", number, 'A'+bay) }

// addRAID gives the machine a RAID controller without volumes, and its BMC the drives.
func (m *machine) addRAID(config *bmcsim.Config) {
	raid := &bmcsim.RAID{JobTime: raidJobTime, OnChange: func(volumes []bmcsim.Volume) { m.volumes.Store(&volumes) }}
	raid.OnStart = func(reboot func() time.Duration) { m.rebootRAID = reboot }
	for bay := range RAIDSSDs + RAIDHDDs {
		drive := bmcsim.Drive{Serial: RAIDSerial(m.n, bay), Bytes: soldAs(8)}
		if bay >= RAIDSSDs {
			drive.HDD = true
			drive.Bytes = soldAs(16)
		}
		raid.Drives = append(raid.Drives, drive)
	}
	config.RAID = raid
	config.Vendor, raid.Staged = RAIDVendor(m.n)

	inv := &m.hw.inv
	inv.PCI = append(inv.PCI, raidController)
	hidden := wire.HiddenStorage{Kind: wire.HiddenRAID, Name: raidController.Name(), Driver: raidController.Driver}
	inv.Hidden = append(inv.Hidden, hidden)
	inv.RepeatHidden()
}

// attachVolumes is part of every boot. It makes the controller's volumes the machine's disks.
func (m *machine) attachVolumes() {
	volumes := m.volumes.Load()
	if volumes == nil {
		return
	}
	for _, file := range m.hw.files {
		if file.isDeleted() {
			_ = os.Remove(file.path) // it may never have been opened
		}
	}
	var disks []wire.Disk
	m.hw.files = nil
	for i, v := range *volumes {
		disks = append(disks, wire.Disk{
			Name: fmt.Sprintf("sd%c", 'a'+i), Vendor: "SIM", Model: "SIMRAID", Firmware: "1.0", Transport: "scsi",
			Serial: v.WWN, WWN: "naa." + v.WWN, Path: fmt.Sprintf("pci-%s-scsi-0:2:%d:0", raidController.Address, i),
			SizeBytes: v.Bytes, LogicalSector: 512, PhysicalSector: 4096, Rotational: v.Bays[0] >= RAIDSSDs,
			Erasing: &wire.EraseOffer{RAID: raidController.Driver},
		})
		m.hw.files = append(m.hw.files, diskFile{
			Disk: Disk{Bytes: v.Bytes},
			path: filepath.Join(m.r.Dir, fmt.Sprintf(diskName, m.n)+"."+v.WWN), // FirstUnused reads its start
			isDeleted: func() bool {
				return !slices.ContainsFunc(*m.volumes.Load(), func(now bmcsim.Volume) bool { return now.WWN == v.WWN })
			},
		})
	}
	m.hw.inv.Disks = append(disks, virtualCD(disks, usbController))

	m.mu.Lock()
	defer m.mu.Unlock()
	hasOSDisk := slices.ContainsFunc(disks, func(d wire.Disk) bool { return d.ID() == m.plan.Erase.DiskID })
	if !hasOSDisk {
		m.forgetOS()
	}
}
