package bootimage

import (
	"io/fs"
	"slices"
)

// Filesystems are those that the agent can write into. Their drivers lie beside the initramfs, and it
// fetches them when an install needs them.
func Filesystems() []string { return []string{"ext4", "btrfs", "xfs"} }

// DriversName is the file with the drivers of a file system for an architecture.
func DriversName(filesystem, arch string) string { return filesystem + "-" + arch + ".modules.gz" }

// DriversNames lists all such files. A boot image of an earlier release has none of them.
func DriversNames() (names []string) {
	for _, arch := range []string{"amd64", "arm64"} {
		for _, filesystem := range Filesystems() {
			names = append(names, DriversName(filesystem, arch))
		}
	}
	return names
}

// Drivers returns the names of the files with drivers that a boot image should have, by their SHA-256.
func Drivers(files fs.FS) map[string]string {
	names := map[string]string{}
	sources, _ := readSources(files) // check reports a boot image without its list
	for _, s := range driversAmong(sources) {
		names[s.SHA256] = s.File
	}
	return names
}

func driversAmong(sources []Source) []Source {
	return slices.DeleteFunc(slices.Clone(sources), func(s Source) bool { return !slices.Contains(DriversNames(), s.File) })
}

// optionalAmong returns the files that a boot image has only if its list names them.
func optionalAmong(sources []Source) []Source {
	optional := append(DriversNames(), RescueARM64, Undionly2019, SNPOnly2019)
	return slices.DeleteFunc(slices.Clone(sources), func(s Source) bool { return !slices.Contains(optional, s.File) })
}
