package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A machine with Secure Boot boots through Debian's shim and GRUB, or a custom loader. These start
// only programs that the firmware or shim trusts, and otherwise stop with a message that only the
// machine's screen shows. So such boots are refused in advance.

// loaderPrefix and a processor (GOARCH) name the profile that holds its loaders.
const loaderPrefix = "loader-"

// Loader returns the custom loader for Secure Boot, a signed iPXE and its shim. Nil means Debian's
// shim and GRUB.
func (s *State) Loader(arch string) *Profile {
	if p := s.profiles[loaderPrefix+arch]; p != nil && p.Kind == ProfileLoader {
		return p
	}
	return nil
}

// LoaderArch is the processor (GOARCH) that loaders are for.
func (p Profile) LoaderArch() string { return strings.TrimPrefix(p.Name, loaderPrefix) }

func (p Profile) checkLoader() error {
	if arch := p.LoaderArch(); arch != "amd64" && arch != "arm64" || arch == p.Name {
		return invalid("name", "bootloaders must be named loader-amd64 or loader-arm64, not %s", p.Name)
	}
	if p.Erases || len(p.Answers) > 0 || len(p.Files) == 0 {
		return invalid("files", "%s: a bootloader must contain files, and cannot have answer files or erase disks", p.Name)
	}
	for _, f := range p.Files {
		switch {
		case !strings.HasSuffix(strings.ToLower(f.Name), ".efi"): // netboot recognises loaders by it
			return invalid("files", "%s: a bootloader file name must end in .efi", f.Name)
		case f.SizeBytes > maxLoader:
			return invalid("files", "%s is %d bytes, which exceeds the bootloader limit of %d", f.Name, f.SizeBytes, maxLoader)
		case len(f.SignedBy) == 0:
			return invalid("files", "%s is not a signed EFI program for %s, which Secure Boot requires", f.Name, p.LoaderArch())
		}
	}
	if !slices.ContainsFunc(p.Files, func(f ProfileFile) bool { return !strings.Contains(f.Name, "shim") }) {
		return invalid("files", "shim requires a second-stage bootloader; add that file too")
	}
	return nil
}

// startsSigned says why a machine with Secure Boot cannot boot the profile, with or without a signed
// iPXE.
func (p *Profile) startsSigned(m *Machine, ipxe bool) error {
	no := func(why string) error {
		return refuse(Conflict, "machine %s has Secure Boot on, and %s; disable Secure Boot in the firmware setup", m.Name, why)
	}
	signed := func(f *ProfileFile) error {
		switch {
		case len(f.SignedBy) == 0:
			return no("no signature was found on " + f.Name + " in profile " + p.Name + " (if an older version created the profile, create it again)")
		case !slices.ContainsFunc(f.SignedBy, func(name string) bool {
			return slices.Contains(planning.Trusted, name) || slices.Contains(m.Inventory.BootKeys, name)
		}):
			return no(f.Name + " in profile " + p.Name + " is signed by " + strings.Join(f.SignedBy, ", ") + ", which neither the firmware nor Debian's shim trusts")
		}
		return nil
	}
	switch p.Kind {
	case ProfileRescue: // our own kernel, which is Debian's
		return nil
	case ProfileMemtest:
		return no("Memtest86+ is not signed")
	case ProfileScript:
		if ipxe {
			return nil
		}
		return no("profile " + p.Name + " is an iPXE script, and iPXE is not signed")
	case ProfileKernel:
		if i := strings.IndexAny(p.Args, `\'`); i >= 0 && !ipxe {
			return no("GRUB would alter the character " + p.Args[i:i+1] + " in the kernel command line of profile " + p.Name)
		}
		return signed(p.Kernel)
	case ProfileProgram:
		if p.UEFI == nil {
			return no("profile " + p.Name + " has no UEFI program")
		}
		if i := strings.IndexAny(p.Args, `\'`); i >= 0 && !ipxe {
			return no("GRUB would alter the character " + p.Args[i:i+1] + " in the arguments of profile " + p.Name)
		}
		return signed(p.UEFI)
	}
	return nil
}

// withoutSigners is the profile as nodes at level 0 know it: its digest has to be the same.
func (p Profile) withoutSigners() Profile {
	for _, f := range []**ProfileFile{&p.Kernel, &p.BIOS, &p.UEFI} {
		if *f != nil {
			plain := **f
			plain.SignedBy = nil
			*f = &plain
		}
	}
	for _, list := range []*[]ProfileFile{&p.Initrds, &p.Files} {
		*list = slices.Clone(*list)
		for i := range *list {
			(*list)[i].SignedBy = nil
		}
	}
	return p
}
