package bmc

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// storagePart has the properties of Storage, StorageController, Volume and Drive, and of their SmartStorage forms.
type storagePart struct {
	path string // at which it was read

	Name, Model, SerialNumber  string
	Status                     struct{ State, Health, HealthRollup string }
	CapacityBytes, CapacityMiB uint64
	Location                   json.RawMessage // an object, a list or a string
	Links                      struct {
		Drives, DedicatedSpareDrives, Volumes                       []link
		ArrayControllers, LogicalDrives, PhysicalDrives, DataDrives link
	}
	Oem struct {
		Dell   struct{ DellPhysicalDisk struct{ RaidStatus string } }
		Lenovo struct{ RaidLevel, DriveStatus string }
	}

	// Storage and StorageController
	Controllers, Volumes link
	Drives               []link
	StorageControllers   json.RawMessage // only the first is decoded, because a long list would take gigabytes
	SupportedRAIDTypes   []string
	FirmwareVersion      json.RawMessage // a string, or an object in SmartStorage

	// Volume
	RAIDType, VolumeType, Raid    string
	DisplayName, LogicalDriveName string
	Identifiers                   []struct{ DurableName string }
	VolumeUniqueIdentifier        string
	LogicalDriveStatusReasons     []string

	// Drive
	PhysicalLocation                             partLocation
	MediaType, Protocol, InterfaceType           string
	HotspareType, EncryptionStatus, DiskDriveUse string
	FailurePredicted                             bool
	DiskDriveStatusReasons                       []string
}

type partLocation struct {
	PartLocation struct {
		ServiceLabel, LocationType string
		LocationOrdinalValue       *uint16
	}
}

// decodedAs returns the zero value if a property has another type.
func decodedAs[T any](raw json.RawMessage) (value T) {
	_ = json.Unmarshal(raw, &value)
	return value
}

// maxStorageText keeps a reading small, because every node stores it.
const maxStorageText = 80

func (w *storageWalk) text(raw string) string {
	runes := []rune(w.target.clean(raw))
	return strings.TrimSpace(string(runes[:min(len(runes), maxStorageText)]))
}

// healthOf returns the worst health of some parts. A degraded BOSS shows it only in HealthRollup.
func healthOf(parts ...storagePart) hwraid.Health {
	var all []string
	for _, part := range parts {
		all = append(all, part.Status.Health, part.Status.HealthRollup)
	}
	switch {
	case slices.Contains(all, "Critical"):
		return hwraid.Failed
	case slices.Contains(all, "Warning"):
		return hwraid.Warning
	case slices.Contains(all, "OK"):
		return hwraid.OK
	}
	return ""
}

func (w *storageWalk) controllerOf(storage, adapter storagePart) hwraid.Controller {
	type smartFirmware struct {
		Current struct{ VersionString string }
	}
	firmware := cmp.Or(decodedAs[string](adapter.FirmwareVersion), decodedAs[smartFirmware](adapter.FirmwareVersion).Current.VersionString)
	c := hwraid.Controller{
		Model:    w.text(cmp.Or(adapter.Model, storage.Name)),
		Location: w.text(strings.ToLower(decodedAs[string](adapter.Location))),
		Firmware: w.text(firmware),
		Health:   healthOf(adapter),
	}
	// The rollup of Storage includes the drives, and one dead drive does not make a failed controller.
	if rollup := healthOf(storage); c.Health != hwraid.Failed && (rollup == hwraid.Failed || rollup == hwraid.Warning) {
		c.Health = hwraid.Warning
	}
	c.Health = cmp.Or(c.Health, healthOf(storage))
	if at := decodedAs[partLocation](adapter.Location).PartLocation; at.LocationType == "Slot" && at.LocationOrdinalValue != nil {
		c.Location = fmt.Sprintf("slot %d", *at.LocationOrdinalValue)
	}
	for _, raidType := range adapter.SupportedRAIDTypes {
		if level := raidLevel(raidType); level != "" {
			c.Levels = append(c.Levels, level)
		}
	}
	slices.SortFunc(c.Levels, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	c.Levels = slices.Compact(c.Levels)
	return c
}

var raidLevelPattern = lazyregexp.New(`^(?:RAID ?)?(\d\d?(?:E|TP|Triple|ADM)?)$`)

// raidLevel turns RAID10 into 10. It returns "" for None.
func raidLevel(raidType string) string {
	if match := raidLevelPattern.FindStringSubmatch(raidType); match != nil {
		return match[1]
	}
	return ""
}

// levelsByVolumeType has the older names of the levels.
func levelsByVolumeType() map[string]string {
	return map[string]string{
		"NonRedundant": "0", "Mirrored": "1", "StripedWithParity": "5", "SpannedMirrors": "10", "SpannedStripesWithParity": "50",
	}
}

func (p storagePart) level() string {
	return cmp.Or(raidLevel(p.RAIDType), raidLevel(p.Raid), raidLevel(p.Oem.Lenovo.RaidLevel), levelsByVolumeType()[p.VolumeType])
}

// isRAID tells a RAID volume from a drive that is passed through, and from an NVMe namespace.
func (p storagePart) isRAID(c hwraid.Controller) bool {
	if p.VolumeType == "RawDevice" || p.RAIDType == "None" {
		return false
	}
	return p.level() != "" || len(p.Links.Drives) > 1 || len(c.Levels) > 0
}

func (p storagePart) sizeBytes() uint64 { return cmp.Or(p.CapacityBytes, p.CapacityMiB<<20) }

func (w *storageWalk) volumeOf(p storagePart) hwraid.Volume {
	v := hwraid.Volume{Name: w.text(cmp.Or(p.DisplayName, p.LogicalDriveName, p.Name)), Level: p.level(),
		SizeBytes: p.sizeBytes(), Health: healthOf(p), WWN: hwraid.BareWWN(p.VolumeUniqueIdentifier)}
	// SmartStorage also warns of an intact volume, for example if a drive's carrier is not HPE's.
	if v.Health == hwraid.Warning && !slices.Equal(p.LogicalDriveStatusReasons, []string{"Ok"}) {
		v.Health = hwraid.Degraded
	}
	for _, id := range p.Identifiers { // DurableNameFormat is unreliable: iLO 5 calls an NAA number a UUID
		v.WWN = cmp.Or(v.WWN, hwraid.BareWWN(id.DurableName))
	}
	return v
}

// usesOfDrives returns what the volumes say about their drives, by linkKey.
func usesOfDrives(volumes []storagePart, c hwraid.Controller) map[string]hwraid.Use {
	uses := map[string]hwraid.Use{}
	for _, volume := range volumes {
		for _, spare := range volume.Links.DedicatedSpareDrives {
			uses[linkKey(spare.Path)] = cmp.Or(uses[linkKey(spare.Path)], hwraid.Spare)
		}
		for _, drive := range volume.Links.Drives {
			key := linkKey(drive.Path)
			uses[key] = cmp.Or(uses[key], hwraid.NonRAID)
			if volume.isRAID(c) {
				uses[key] = hwraid.Member
			}
		}
	}
	return uses
}

func (w *storageWalk) driveOf(p storagePart, byVolumes hwraid.Use) hwraid.Drive {
	d := hwraid.Drive{Bay: w.text(p.bay()), Serial: w.text(p.SerialNumber), Model: w.text(p.Model),
		SizeBytes: p.sizeBytes(), Health: healthOf(p), Use: p.use(byVolumes)}
	d.Media = map[string]string{"SSD": "ssd", "HDD": "hdd", "SMR": "hdd"}[p.MediaType]
	d.Protocol = map[string]string{"SATA": "sata", "SAS": "sas", "NVMe": "nvme", "PCIe": "nvme"}[cmp.Or(p.Protocol, p.InterfaceType)]
	predictsFailure := p.FailurePredicted || slices.Contains(p.DiskDriveStatusReasons, "PredictiveFailure")
	if predictsFailure && d.Health != hwraid.Failed {
		d.Health = hwraid.Failing
	}
	return d
}

// use says Unused only if nothing suggests that the drive is in use.
func (p storagePart) use(byVolumes hwraid.Use) hwraid.Use {
	dell, lenovo := p.Oem.Dell.DellPhysicalDisk.RaidStatus, p.Oem.Lenovo.DriveStatus
	isSpare := (p.HotspareType != "" && p.HotspareType != "None") || p.Status.State == "StandbySpare" || p.DiskDriveUse == "Spare"
	switch {
	case byVolumes == hwraid.Member:
		return hwraid.Member
	case p.EncryptionStatus == "Locked", dell == "Blocked":
		return hwraid.Locked
	case p.EncryptionStatus == "Foreign", dell == "Foreign", strings.Contains(lenovo, "Foreign"):
		return hwraid.Foreign
	case isSpare:
		return hwraid.Spare
	case dell == "NonRAID", lenovo == "JBOD", p.DiskDriveUse == "Raw":
		return hwraid.NonRAID
	case dell == "Ready":
		return hwraid.Unused
	case byVolumes != "":
		return byVolumes
	case dell == "Online", p.DiskDriveUse == "Data", len(p.Links.Volumes) > 0: // its volume does not list it
		return hwraid.Member
	}
	return hwraid.Unused
}

var (
	boxAndBay = lazyregexp.New(`(?:Box=|^\w+:)(\d+):(?:Bay=)?(\d+)$`) // Slot=1:Port=1:Box=3:Bay=4, or 1I:3:4
	bayOnly   = lazyregexp.New(`Bay[=.](\d+)`)                        // Slot=29:Bay=1, or Disk.Bay.1
)

func (p storagePart) bay() string {
	at := p.PhysicalLocation.PartLocation
	label := cmp.Or(at.ServiceLabel, decodedAs[string](p.Location))
	if match := boxAndBay.FindStringSubmatch(label); match != nil {
		return "box " + match[1] + " bay " + match[2]
	}
	if match := bayOnly.FindStringSubmatch(cmp.Or(label, p.path)); match != nil {
		return "bay " + match[1]
	}
	switch {
	case strings.Contains(label, "Bay=Unknown"): // the ordinal of such a dead drive is not its bay
		return ""
	case label == "" && at.LocationOrdinalValue != nil:
		return fmt.Sprintf("bay %d", *at.LocationOrdinalValue)
	}
	return label
}
