package netboot

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Operators can supply a signed iPXE with its shim. Machines with Secure Boot then get it instead of
// Debian's shim and GRUB, over TFTP or HTTP, and run the normal iPXE scripts.

// LoaderFile is one of the operator's loader files.
type LoaderFile struct {
	Name   string
	Digest string // for Profiles.File
}

// firstLoader is the file that firmware starts, as OwnLoaderDir/CPU/NAME, or "" if there is none.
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

// ownLoader finds a file by path. iPXE 2.0's shim always asks for ipxe.efi, so that matches any iPXE.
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

// siblingOf puts a bare name into the directory of the last loader; iPXE 2.0's shim reportedly omits
// it.
func siblingOf(took, name string) string {
	if strings.HasPrefix(took, pxe.OwnLoaderDir) && !strings.Contains(name, "/") {
		return path.Dir(took) + "/" + name
	}
	return name
}
