package wire

// EraseMethod is how thoroughly disks are emptied.
type EraseMethod string

// The methods, weakest first. Clear and purge are those of NIST SP 800-88.
const (
	EraseQuick EraseMethod = "quick" // signatures and tables; the data stays readable
	EraseClear EraseMethod = "clear" // every sector that the host can address
	ErasePurge EraseMethod = "purge" // also what only the disk itself can reach
)

// EraseCommand is what is done to one disk. A plan names it and any fallback, and the agent does nothing else.
type EraseCommand string

// The commands. Sanitize is that of NVMe, ATA or SCSI, and format is NVMe's.
const (
	CommandSignatures        EraseCommand = "signatures"
	CommandOverwrite         EraseCommand = "overwrite"
	CommandFormat            EraseCommand = "format"
	CommandFormatCrypto      EraseCommand = "format_crypto"
	CommandSanitizeOverwrite EraseCommand = "sanitize_overwrite"
	CommandSanitizeBlock     EraseCommand = "sanitize_block"
	CommandSanitizeCrypto    EraseCommand = "sanitize_crypto"
)

// Method is what the command achieves.
func (c EraseCommand) Method() EraseMethod {
	switch c {
	case CommandSanitizeOverwrite, CommandSanitizeBlock, CommandSanitizeCrypto:
		return ErasePurge
	case CommandOverwrite, CommandFormat, CommandFormatCrypto:
		return EraseClear
	}
	return EraseQuick
}

// IsDisksOwn reports whether the command is one that a disk carries out by itself.
func (c EraseCommand) IsDisksOwn() bool {
	return c.Method() == ErasePurge || c == CommandFormat || c == CommandFormatCrypto
}

// EraseOffer is what a disk says about erasing itself. Any disk that can be written takes
// CommandSignatures and CommandOverwrite without offering them.
type EraseOffer struct {
	Commands []EraseCommand `json:"commands,omitempty"`
	// Frozen says that the firmware has barred sanitize until the next power cycle.
	Frozen bool `json:"frozen,omitempty"`
	// Locked says that a password keeps the disk from being read or written.
	Locked bool `json:"locked,omitempty"`
	// TCG says that the lock is that of a disk that encrypts itself.
	TCG bool `json:"tcg,omitempty"`
	// Zoned says that it takes writes only in order, so that no markers can be planted.
	Zoned bool `json:"zoned,omitempty"`
	// WriteAfter are the commands after which it cannot be read until it is written.
	WriteAfter []EraseCommand `json:"write_after,omitempty"`
	// Device is the same for the namespaces of one NVMe device. A sanitize erases all of them.
	Device string `json:"device,omitempty"`
	// FormatsAll says that a format, too, erases all namespaces of the device.
	FormatsAll bool `json:"formats_all,omitempty"`
	// RAID names the driver of the controller, if this is a volume that hides its disks.
	RAID string `json:"raid,omitempty"`
	// Remote is true if the disk is outside the machine, such as a SAN volume or a BMC's virtual media.
	Remote bool `json:"remote,omitempty"`
}

// DetachedNamespace is a part of an NVMe device that holds data but is no disk.
type DetachedNamespace struct {
	Device    string `json:"device"` // as in EraseOffer
	Serial    string `json:"serial,omitempty"`
	Number    uint32 `json:"number"`
	SizeBytes uint64 `json:"size_bytes,omitempty"`
}

// Erasure is the part of a plan that is about the disks that are Emptied.
type Erasure struct {
	Method EraseMethod `json:"method"` // what was asked for; each disk's command achieves at least that
	// NotReached names, in a sentence each, where data may remain, apart from the Untouched disks.
	NotReached []string `json:"not_reached,omitempty"`
	// Detached are the detached namespaces that are erased too, by a command that takes their whole device.
	Detached []DetachedNamespace `json:"detached,omitempty"`
}

// EraseState is how far one disk has come.
type EraseState string

// The states. The last three are final.
const (
	EraseMarking   EraseState = "marking" // markers are being written
	EraseRunning   EraseState = "running" // the markers were read back, and the command is under way
	EraseVerifying EraseState = "verifying"
	EraseDone      EraseState = "done"
	EraseFailed    EraseState = "failed"
	EraseKeptData  EraseState = "kept_data" // the disk said "done", and a marker is still there
)

// DiskErasure holds the progress of erasing one disk, and eventually the result. The cluster stores it, because nothing
// can be stored on a disk that is being erased.
type DiskErasure struct {
	Disk        DiskID       `json:"disk"`
	Command     EraseCommand `json:"command"` // the plan's, or its fallback
	State       EraseState   `json:"state"`
	Percentage  float64      `json:"percentage"`
	SecondsLeft int64        `json:"seconds_left,omitempty"` // 0: no estimate
	// StillSeconds is for how long the disk has reported no progress, once that is remarkable.
	StillSeconds int64 `json:"still_seconds,omitempty"`
	// FlushedBytes is how far an overwrite has safely come, and where it continues after a power cut.
	FlushedBytes uint64 `json:"flushed_bytes,omitempty"`
	Markers      int    `json:"markers,omitempty"`      // how many were planted
	MarkersLeft  int    `json:"markers_left,omitempty"` // how many were found afterwards
	Status       string `json:"status,omitempty"`       // the disk's last answer to its own command, raw
	Problem      string `json:"problem,omitempty"`      // a sentence, if it has failed or kept data
	// LeftZeros says that the places of all markers read as zeros after the disk's own command.
	LeftZeros bool `json:"left_zeros,omitempty"`
}

// Codes of a TaskError of an erase.
const (
	CodeEraseFailed = "erase_failed"
	CodeKeptData    = "kept_data"
)

// StageErasing is the only stage of a plan that installs nothing.
const StageErasing Stage = "erasing"

// Installs reports whether the plan writes an image. Otherwise the plan only erases disks.
func (p *Plan) Installs() bool { return !p.Erase.Emptied }
