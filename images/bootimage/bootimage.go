// Package bootimage carries the files a netbooting machine is given: the
// agent's kernel and initramfs, and the loaders. They are made from Debian
// packages by package builder, and embedded in the node's binary or kept in one file.
package bootimage

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
)

//go:embed all:assets
var assets embed.FS

// Names of the files, in the order in which a machine meets them.
const (
	Undionly = "undionly.kpxe"     // iPXE over the BIOS network card's own PXE
	SNPOnly  = "snponly.efi"       // iPXE over the UEFI network card's own driver
	IPXE     = "ipxe.efi"          // iPXE for UEFI with drivers of its own
	Shim     = "shimx64.efi"       // for Secure Boot: signed by Microsoft
	GRUB     = "grubx64.efi.zst"   // what shim starts: GRUB that boots from the network, signed by Debian
	Stub     = "linuxx64.efi.stub" // systemd's, which starts the kernel that is put into it: for HTTPS boot
	Kernel   = "vmlinuz"
	Initrd   = "initrd"
	Sources  = "SOURCES.json"

	// The iPXE of January 2019, for machines on which the current one fails. The boot image of an earlier
	// release lacks these files.
	Undionly2019 = "undionly-2019.kpxe"
	SNPOnly2019  = "snponly-2019.efi"

	// The same for arm64. Debian ships this kernel uncompressed, at four times the size, so it is
	// compressed here.
	ShimARM64   = "shimaa64.efi"
	GRUBARM64   = "grubaa64.efi.zst"
	KernelARM64 = "vmlinuz-arm64.zst"
	InitrdARM64 = "initrd-arm64"
)

// Names of what every node serves to machines.
func Names() []string {
	return append([]string{Undionly, SNPOnly, IPXE, Shim, GRUB, Stub, Kernel, Initrd}, profileNames()...)
}

// NamesARM64 lists the files that are present, all or none, if arm64 packages were available at
// build time.
func NamesARM64() []string {
	return []string{ShimARM64, GRUBARM64, KernelARM64, InitrdARM64}
}

// Source says where a file came from. It is part of SOURCES.json.
type Source struct {
	File    string `json:"file"`
	SHA256  string `json:"sha256"` // of the file
	Package string `json:"package"`
	Version string `json:"version"`
	// Architecture is the package's, as Debian calls it.
	Architecture string `json:"architecture"`
	// PackageSHA256 is the digest of the .deb the file was taken from.
	PackageSHA256 string `json:"package_sha256"`

	// Parts are what an initramfs holds beside the agent and the modules of its kernel.
	Parts []Part `json:"parts,omitempty"`
}

// Part is files of one origin and under one license: firmware, a tool of the rescue system, or a module that was given to the build.
// Files that were given by their path have neither a package nor a known license.
type Part struct {
	Package       string     `json:"package,omitempty"`
	Version       string     `json:"version,omitempty"`
	PackageSHA256 string     `json:"package_sha256,omitempty"`
	Architecture  string     `json:"architecture,omitempty"` // of programs
	License       string     `json:"license,omitempty"`      // as the package names it
	Copyright     string     `json:"copyright,omitempty"`
	LicenseText   string     `json:"license_text,omitempty"`
	Files         []PartFile `json:"files"`
}

// PartFile is a file in an initramfs.
type PartFile struct {
	Path   string `json:"path"`
	SHA256 string `json:"sha256"`
}

// Files returns the files, by the names above.
func Files() fs.FS {
	sub, err := fs.Sub(assets, "assets")
	if err != nil {
		panic("bootimage: " + err.Error()) // "assets" is a valid path: it cannot fail
	}
	return sub
}

// Check reports an error if this binary has no boot image.
func Check() error {
	if check(Files()) != nil {
		return errors.New("this binary was built without the boot image; run make build to include it")
	}
	return nil
}

// storedAs allows for the boot image of an earlier release, whose GRUB is not packed.
func storedAs(files fs.FS, name string) string {
	unpacked := strings.TrimSuffix(name, ".zst")
	if _, err := fs.Stat(files, unpacked); err == nil {
		return unpacked
	}
	return name
}

func check(files fs.FS) error {
	var missing []string
	for _, name := range append(Names(), Sources) {
		if st, err := fs.Stat(files, storedAs(files, name)); err != nil || st.Size() == 0 {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the boot image is incomplete (missing %s)", strings.Join(missing, ", "))
	}
	return nil
}

// ErrDamaged means that a file of the boot image is not what was built.
var ErrDamaged = errors.New("the boot image is damaged")

// Damage reports files that are missing or do not match their SHA-256 in SOURCES.json.
func Damage(files fs.FS) error {
	if err := check(files); err != nil {
		return err
	}
	list, err := readSources(files)
	if err != nil {
		return err
	}
	want := map[string]string{}
	for _, s := range list {
		want[s.File] = s.SHA256
	}
	var bad []string
	names := Names()
	if want[KernelARM64] != "" || HasARM64(files) {
		names = append(names, NamesARM64()...)
	}
	for _, s := range optionalAmong(list) {
		names = append(names, s.File)
	}
	for _, name := range names {
		name = storedAs(files, name)
		f, err := files.Open(name)
		if err != nil {
			return fmt.Errorf("%w: %v", ErrDamaged, err)
		}
		sum := sha256.New()
		_, err = io.Copy(sum, f)
		f.Close()
		if err != nil || hex.EncodeToString(sum.Sum(nil)) != want[name] {
			bad = append(bad, name)
		}
	}
	if len(bad) > 0 {
		return fmt.Errorf("%w: %s does not match its SHA-256 in %s", ErrDamaged, strings.Join(bad, ", "), Sources)
	}
	return nil
}

// ReadSources returns where each file came from.
func ReadSources() ([]Source, error) { return readSources(Files()) }

// HasARM64 says whether the agent for arm64 is among the files.
func HasARM64(files fs.FS) bool {
	st, err := fs.Stat(files, KernelARM64)
	return err == nil && st.Size() > 0
}

func readSources(files fs.FS) ([]Source, error) {
	data, err := fs.ReadFile(files, Sources)
	if err != nil {
		return nil, fmt.Errorf("boot image: %w", err)
	}
	var list []Source
	if err := json.Unmarshal(data, &list); err != nil {
		return nil, fmt.Errorf("boot image: %s: %w", Sources, err)
	}
	return list, nil
}
