package netboot

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// People may bring an iPXE that is signed, with its shim, for machines with Secure Boot. It is
// given to them in place of Debian's shim and GRUB, over TFTP and over HTTP, and takes the
// scripts that any iPXE takes.

// LoaderFile is one of the files that were brought.
type LoaderFile struct {
	Name   string
	Digest string // by which Profiles has it
}

// firstLoader is what firmware starts, as OwnLoaderDir/CPU/NAME, or "" if nobody has brought any.
func firstLoader(p Profiles, cpu string) string {
	if p == nil {
		return ""
	}
	files := p.Loaders(cmp.Or(cpu, "amd64"))
	if len(files) == 0 {
		return ""
	}
	first := max(slices.IndexFunc(files, LoaderFile.isShim), 0)
	return pxe.OwnLoaderDir + cmp.Or(cpu, "amd64") + "/" + files[first].Name
}

func (f LoaderFile) isShim() bool { return strings.Contains(f.Name, "shim") }

// ownLoader finds one of them by its place. The shim of iPXE 2.0 asks for ipxe.efi whatever
// it was to start, so that name is that of any.
func ownLoader(p Profiles, place string) (LoaderFile, bool) {
	rest, ok := strings.CutPrefix(place, pxe.OwnLoaderDir)
	cpu, name, _ := strings.Cut(rest, "/")
	if !ok || p == nil {
		return LoaderFile{}, false
	}
	files := p.Loaders(cpu)
	i := slices.IndexFunc(files, func(f LoaderFile) bool { return f.Name == name })
	if i < 0 && name == pxe.LoaderUEFIAll {
		i = slices.IndexFunc(files, func(f LoaderFile) bool { return !f.isShim() })
	}
	if i < 0 {
		return LoaderFile{}, false
	}
	return files[i], true
}

// siblingOf is the place of a file beside the loader that a machine has fetched last. The shim
// of iPXE 2.0 is reported to ask for it without a directory.
func siblingOf(took, name string) string {
	if strings.HasPrefix(took, pxe.OwnLoaderDir) && !strings.Contains(name, "/") {
		return path.Dir(took) + "/" + name
	}
	return name
}
