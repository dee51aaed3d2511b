package bmcsim

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
)

// RAID describes a machine's RAID controller. Config.Vendor decides how it is shown, and must be one of RAIDVendors.
type RAID struct {
	Drives  []Drive       // by bay
	Volumes []Volume      // that exist from the start; only Level and Bays are read
	Staged  bool          // a Dell controller that runs its jobs only in a POST, like a BOSS
	JobTime time.Duration // how long a Dell job runs
	Onboard bool          // the BMC also lists an onboard controller without drives
	// BMCModel and BMCVersion replace those of an iDRAC 9 7.00, an iLO 6 or an XCC2.
	BMCModel, BMCVersion string
	// OnChange, if set, gets all volumes at the start and after every change. It must not call the BMC.
	OnChange func([]Volume)
	// OnStart, if set, gets the function to call when the host reboots by itself. That returns how long the POST takes.
	OnStart func(reboot func() time.Duration)
}

// RAIDVendors lists the vendors whose RAID controllers are simulated.
func RAIDVendors() []string { return []string{Dell, HPE, Lenovo} }

// Drive is a physical drive. The zero value is an empty bay.
type Drive struct {
	Serial  string `json:"serial,omitempty"`
	Bytes   uint64 `json:"bytes,omitempty"`
	HDD     bool   `json:"hdd,omitempty"` // a SAS HDD instead of a SATA SSD
	Failed  bool   `json:"failed,omitempty"`
	Failing bool   `json:"failing,omitempty"`
}

// Volume is a RAID volume.
type Volume struct {
	ID    string `json:"id,omitempty"` // a later volume gets the same
	Name  string `json:"name,omitempty"`
	Level string `json:"level,omitempty"` // such as 1 or 10
	Bays  []int  `json:"bays,omitempty"`
	Bytes uint64 `json:"bytes,omitempty"`
	WWN   string `json:"wwn,omitempty"` // hex digits that no other volume gets; only an iLO shows them
}

// VolumeRequest is a POST or DELETE that the controller has received, whatever became of it.
type VolumeRequest struct {
	Method string `json:"method,omitempty"`
	// Touched has the serial numbers of the drives in the volume's bays when the request took effect.
	// It is empty until then.
	Touched []string `json:"touched,omitempty"`
}

// StorageState is the truth about the controller.
type StorageState struct {
	Drives   []Drive         `json:"drives,omitempty"`
	Volumes  []Volume        `json:"volumes,omitempty"`
	Requests []VolumeRequest `json:"requests,omitempty"`
	OpenJobs int             `json:"open_jobs,omitempty"` // scheduled or running
}

type storage struct {
	drives   []Drive
	volumes  []Volume
	requests []VolumeRequest
	jobs     []*raidJob
	created  int

	controller ControllerState
}

// ControllerState is the condition of the RAID controller itself.
type ControllerState string

// The states.
const (
	ControllerHealthy ControllerState = ""
	ControllerFailed  ControllerState = "failed"  // its health is Critical, and it takes no changes
	ControllerMissing ControllerState = "missing" // the BMC lists neither the controller nor its drives and volumes
)

// SetController breaks or repairs the RAID controller. Its volumes are kept.
func (b *BMC) SetController(state ControllerState) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settleRAIDJob()
	b.storage.controller = state
}

// Storage returns the zero value if the machine has no RAID controller.
func (b *BMC) Storage() StorageState {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settleRAIDJob()
	state := StorageState{Volumes: slices.Clone(b.storage.volumes), Requests: slices.Clone(b.storage.requests)}
	for bay := range b.storage.drives {
		state.Drives = append(state.Drives, b.drive(bay))
	}
	if b.openRAIDJob() != nil {
		state.OpenJobs = 1
	}
	return state
}

// SetDrive replaces the drive in a bay.
func (b *BMC) SetDrive(bay int, drive Drive) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settleRAIDJob()
	b.storage.drives[bay] = drive
}

// The callers of the methods below hold b.mu.

func (b *BMC) initStorage() {
	if b.config.RAID == nil {
		return
	}
	b.storage.drives = slices.Clone(b.config.RAID.Drives)
	for _, v := range b.config.RAID.Volumes {
		b.addVolume(v)
	}
	b.announceVolumes()
}

func (b *BMC) announceVolumes() {
	if b.config.RAID.OnChange != nil {
		b.config.RAID.OnChange(slices.Clone(b.storage.volumes))
	}
}

// drive returns the drive in a bay, as the faults have changed it.
func (b *BMC) drive(bay int) Drive {
	d := b.storage.drives[bay]
	if bay == 0 && b.has("drive-swapped") {
		d.Serial += "X"
	}
	if bay == 1 {
		d.Failed = d.Failed || b.has("drive-failed")
		d.Failing = d.Failing || b.has("drive-failing")
	}
	return d
}

func (d Drive) works() bool { return d.Bytes > 0 && !d.Failed }

func (b *BMC) volumeInBay(bay int) int {
	return slices.IndexFunc(b.storage.volumes, func(v Volume) bool { return slices.Contains(v.Bays, bay) })
}

func (b *BMC) volumeWithID(id string) int {
	return slices.IndexFunc(b.storage.volumes, func(v Volume) bool { return v.ID == id })
}

// dataDrives returns how many drives' worth of space a volume has, or 0 if the level cannot have that many drives.
func dataDrives(level string, drives int) int {
	switch {
	case level == "0":
		return drives
	case level == "1" && drives == 2, level == "10" && drives >= 4 && drives%2 == 0:
		return drives / 2
	case level == "5" && drives >= 3:
		return drives - 1
	case level == "6" && drives >= 4:
		return drives - 2
	}
	return 0
}

// addVolume gives the volume the first free ID, as real controllers do.
func (b *BMC) addVolume(v Volume) {
	for n := 0; ; n++ {
		v.ID = b.storageModel().volumeID(n)
		if b.volumeWithID(v.ID) < 0 {
			break
		}
	}
	smallest := b.drive(v.Bays[0]).Bytes
	for _, bay := range v.Bays {
		smallest = min(smallest, b.drive(bay).Bytes)
	}
	const mib = 1 << 20 // the controller keeps the last one for its metadata
	v.Bytes = (smallest/mib - 1) * mib * uint64(dataDrives(v.Level, len(v.Bays)))
	b.storage.created++
	sum := sha256.Sum256(fmt.Append(nil, b.config.Serial, b.config.UUID, b.storage.created))
	v.WWN = fmt.Sprintf("600062b2%x", sum[:12])
	b.storage.volumes = append(b.storage.volumes, v)
}

// volumeChange is an accepted request. Like a real one, it names bays or a volume ID, and no serial numbers.
type volumeChange struct {
	request int // its index in storage.requests
	create  Volume
	delete  string
}

func (b *BMC) applyVolumeChange(c volumeChange) {
	s := &b.storage
	bays := c.create.Bays
	if c.delete == "" {
		b.addVolume(c.create)
	} else {
		i := b.volumeWithID(c.delete)
		bays = s.volumes[i].Bays
		s.volumes = slices.Delete(s.volumes, i, i+1)
	}
	for _, bay := range bays {
		s.requests[c.request].Touched = append(s.requests[c.request].Touched, b.drive(bay).Serial)
	}
	b.announceVolumes()
}

// controllerIsUp reports whether the controller takes requests in real time.
func (b *BMC) controllerIsUp() bool {
	return b.config.Host.IsOn() && b.bios.taken == nil && !b.has("raid-starting")
}
