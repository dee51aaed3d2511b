package sim

import (
	"errors"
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
	var disks []wire.Disk
	m.hw.files = nil
	for i, v := range *volumes {
		disks = append(disks, wire.Disk{
			Name: fmt.Sprintf("sd%c", 'a'+i), Vendor: "SIM", Model: "SIMRAID", Firmware: "1.0", Transport: "scsi",
			Serial: v.WWN, WWN: "naa." + v.WWN, Path: fmt.Sprintf("pci-%s-scsi-0:2:%d:0", raidController.Address, i),
			SizeBytes: v.Bytes, LogicalSector: 512, PhysicalSector: 4096, Rotational: v.Bays[0] >= RAIDSSDs,
			Erasing: &wire.EraseOffer{RAID: raidController.Driver},
		})
		path := filepath.Join(m.r.Dir, fmt.Sprintf(diskName, m.n)+"."+v.WWN) // FirstUnused reads its start
		m.takeOverDrives(v, path)
		m.hw.files = append(m.hw.files, diskFile{
			Disk: Disk{Bytes: v.Bytes},
			path: path,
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

// fastInitBytes is what a controller zeroes at each end of a new volume.
const fastInitBytes = 8 << 20

// takeOverDrives gives a new volume the bytes of a deleted one that had one of its drives.
func (m *machine) takeOverDrives(v bmcsim.Volume, path string) {
	if m.filesOfBays == nil {
		m.filesOfBays = map[int]string{}
	}
	for _, bay := range v.Bays {
		old := m.filesOfBays[bay]
		m.filesOfBays[bay] = path
		if old != "" && old != path && os.Rename(old, path) == nil { // it may never have been opened
			_ = zeroEnds(path, int64(v.Bytes)) // otherwise the agent finds the old partition table, as on some controllers
		}
	}
}

func zeroEnds(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	zeros := make([]byte, fastInitBytes)
	_, startErr := f.WriteAt(zeros, 0)
	_, endErr := f.WriteAt(zeros, size-fastInitBytes)
	return errors.Join(startErr, endErr, f.Close())
}
