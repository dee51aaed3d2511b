package wire

// ImageFacts is what was found on an image when it was imported: all that a plan
// has to know of it to say, before anything is approved, whether a machine could
// start it and what becomes of its partitions.
type ImageFacts struct {
	Table      string      `json:"table"` // "gpt" or "mbr"
	Partitions []Partition `json:"partitions"`

	// BIOS and UEFI say which firmware finds a loader on it.
	BIOS bool `json:"bios"`
	UEFI bool `json:"uefi"`

	// Root is the number of the partition that holds the root file system and lies
	// last, so that it can grow; 0 if there is none, and Fixed says why.
	Root  int    `json:"root,omitempty"`
	Fixed string `json:"fixed,omitempty"`

	// NoSeed says why the partition table has no room for the first-boot data.
	NoSeed string `json:"no_seed,omitempty"`

	// Kernel is the release of its newest kernel, and Lacks are the drivers of disk controllers and
	// network cards that it has no module for, by the names that the agent's inventory gives them.
	// Both are empty where the root file system cannot be read.
	Kernel string   `json:"kernel,omitempty"`
	Lacks  []string `json:"lacks,omitempty"`
	OS     string   `json:"os,omitempty"` // PRETTY_NAME of its os-release
}
