package wire

// BootEntry is the default entry in an image's bootloader menu. It is extracted when the image is imported, so the agent
// can boot it with kexec without understanding bootloaders or file systems.
type BootEntry struct {
	Kernel  ImageFile   `json:"kernel"`
	Initrds []ImageFile `json:"initrds,omitempty"` // in the order in which the bootloader concatenates them
	Args    string      `json:"args"`              // the whole kernel command line
	// Signers are the common names in the certificates of the kernel's signatures, and those of their
	// issuers. An unsigned kernel has none.
	Signers []string `json:"signers,omitempty"`
}

// ImageFile says where the bytes of a file lie in an image, and so on a disk that the image was written to.
type ImageFile struct {
	Path    string       `json:"path"` // the path that the bootloader uses; for display only
	Extents []FileExtent `json:"extents"`
	CRC32   uint32       `json:"crc32"` // IEEE, of the whole file
}

// FileExtent is a run of a file's bytes.
type FileExtent struct {
	Start uint64 `json:"start"` // from the image's first byte; 0 for a hole, which reads as zeros
	Bytes uint64 `json:"bytes"`
}

// Size is the length of the file.
func (f ImageFile) Size() (n uint64) {
	for _, e := range f.Extents {
		n += e.Bytes
	}
	return n
}

// Limits of a BootEntry, over all of its files. Every plan carries it, and the agent holds the files in memory twice.
const (
	MaxEntryExtents = 128
	MaxEntryBytes   = 512 << 20
	MaxEntryArgs    = 2047 // COMMAND_LINE_SIZE on amd64 and arm64, less the closing NUL
)

// FastBootResult goes with "completed" if the plan has a fast boot.
type FastBootResult struct {
	// Refused is a clause that says why the machine restarts through its firmware after all. If it is
	// empty, the new kernel is loaded and starts next.
	Refused string `json:"refused,omitempty"`
}

// A system that was installed with a fast boot posts a form to its phone-home URL with BootSuffix as soon
// as its network is up, which can be long before it reports that it is ready. The field BootField is
// BootFirst in a boot by kexec, and BootLater in one through the firmware. It does so at every boot until
// a node has answered BootLater with 2xx.
const (
	BootSuffix = "/boot"
	BootField  = "boot"
	BootFirst  = "first"
	BootLater  = "later"
)
