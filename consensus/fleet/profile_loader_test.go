package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// Anything that would leave a Secure Boot machine stuck at an on-screen message is refused up front.
func TestMachinesWithSecureBootBootWhatIsSigned(t *testing.T) {
	t.Parallel()
	linux := func(by ...string) Profile {
		return Profile{Name: "own", Kind: ProfileKernel, Kernel: &ProfileFile{Name: "linux", Digest: strings.Repeat("aa", 32), SizeBytes: 1, SignedBy: by}}
	}
	withArgs := linux("Debian Secure Boot CA")
	withArgs.Args = `dyndbg="file drivers/usb/* +p" x='y'`
	program := Profile{Name: "own", Kind: ProfileProgram, UEFI: linux("Microsoft UEFI CA 2023").Kernel}
	bios := Profile{Name: "own", Kind: ProfileProgram, BIOS: linux().Kernel}
	for _, c := range []struct {
		name    string
		profile Profile // none: one that every node has
		because string  // empty: it boots it
	}{
		{"rescue", Profile{}, ""},
		{"agent", Profile{}, ""},
		{"memtest", Profile{}, "Memtest86+ is not signed"},
		{"Debian's kernel", linux("Debian Secure Boot Signer 2022 - linux", "Debian Secure Boot CA"), ""},
		{"a kernel of the machine's owner", linux("Acme Kernels"), ""},
		{"another's kernel", linux("Canonical Ltd. Secure Boot Signing", "Canonical Ltd. Master Certificate Authority"), "linux in profile own is signed by Canonical Ltd. Secure Boot Signing, Canonical"},
		{"a kernel that nobody has signed", linux(), "no signature was found on linux in profile own"},
		{"quotes that GRUB changes", withArgs, "the character ' in the kernel command line"},
		{"a signed program", program, ""},
		{"a program for BIOS", bios, "no UEFI program"},
		{"a script", Profile{Name: "own", Kind: ProfileScript, Script: "#!ipxe\nshell\n"}, "an iPXE script"},
	} {
		r := reported(t)
		r.must(RaiseLevel{Level: LevelRacks}, reportOf(func(i *wire.Inventory) {
			i.Firmware.Mode, i.Firmware.SecureBoot, i.BootKeys = "uefi", true, []string{"Acme Kernels"}
		}))
		name := c.name
		if c.profile.Name != "" {
			name = c.profile.Name
			r.must(PutProfile{c.profile})
		}
		if c.because == "" {
			r.must(ask(name))
		} else if err := r.refused(Conflict, ask(name)); !strings.Contains(err.Message, "machine ser1 has Secure Boot on, and ") || !strings.Contains(err.Message, c.because) {
			t.Errorf("%s is refused with %q, want %q in it", c.name, err.Message, c.because)
		}
	}
}

// An uploaded loader boots Secure Boot machines, if it can.
func TestLoadersThatPeopleBring(t *testing.T) {
	t.Parallel()
	file := func(name string, by ...string) ProfileFile {
		return ProfileFile{Name: name, Digest: strings.Repeat(string("0123456789abcdef"[len(name)%16]), 64), SizeBytes: 1 << 20, SignedBy: by}
	}
	good := Profile{Name: "loader-amd64", Kind: ProfileLoader, Files: []ProfileFile{file("ipxe-shim.efi", "Microsoft UEFI CA 2023"), file("ipxe.efi", "iPXE Secure Boot CA")}}
	for because, change := range map[string]func(p *Profile){
		"named loader-amd64 or loader-arm64":             func(p *Profile) { p.Name = "ipxe" },
		"ipxe.efi is not a signed EFI program for amd64": func(p *Profile) { p.Files[1].SignedBy = nil },
		"end in .efi":       func(p *Profile) { p.Files[1].Name = "autoexec.ipxe" },
		"limit of 16777216": func(p *Profile) { p.Files[1].SizeBytes = maxLoader + 1 },
		"add that file too": func(p *Profile) { p.Files = p.Files[:1] },
		"or erase disks":    func(p *Profile) { p.Erases = true },
		"the script field":  func(p *Profile) { p.Script = "#!ipxe\n" },
	} {
		bad := good
		bad.Files = []ProfileFile{good.Files[0], good.Files[1]}
		change(&bad)
		r := newRig(t)
		r.must(RaiseLevel{Level: LevelRacks})
		if err := r.refused(Invalid, PutProfile{bad}); !strings.Contains(err.Message, because) {
			t.Errorf("refused with %q, want %q in it", err.Message, because)
		}
	}
	r := reported(t)
	if err := r.refused(Conflict, PutProfile{good}); !strings.Contains(err.Message, "upgrade them first") {
		t.Errorf("where nodes know none it is refused with %q", err.Message)
	}
	script := PutProfile{Profile{Name: "own", Kind: ProfileScript, Script: "#!ipxe\nshell\n"}}
	r.must(RaiseLevel{Level: LevelRacks}, script, reportOf(func(i *wire.Inventory) { i.Firmware.SecureBoot, i.CPU.Arch = true, "amd64" }))
	r.refused(Conflict, ask("own"))
	r.must(PutProfile{good})
	if p := r.s.Loader("amd64"); p == nil || r.s.Loader("arm64") != nil {
		t.Fatalf("machines are started by %v", p)
	}
	r.refused(Conflict, ask("loader-amd64"))
	r.must(ask("own"))
}

// Neither replaces the other: what users named loader-amd64 may be their own.
func TestALoaderTakesThePlaceOfLoadersAlone(t *testing.T) {
	t.Parallel()
	file := ProfileFile{Name: "ipxe.efi", Digest: strings.Repeat("a", 64), SizeBytes: 1, SignedBy: []string{"a"}}
	loader := PutProfile{Profile{Name: "loader-amd64", Kind: ProfileLoader, Files: []ProfileFile{file}}}
	kernel := PutProfile{Profile{Name: "loader-amd64", Kind: ProfileKernel, Kernel: &file}}
	for _, c := range [][2]PutProfile{{loader, kernel}, {kernel, loader}} {
		r := newRig(t)
		r.must(RaiseLevel{Level: LevelRacks}, c[0], c[0])
		if err := r.refused(Conflict, c[1]); !strings.Contains(err.Message, "lpmos profile remove loader-amd64") {
			t.Errorf("refused with %q", err.Message)
		}
	}
}

// Nodes at level 0 forget who has signed a file, and every node has to have the same digest.
func TestSignersHaveNoPartInAProfileAtLevel0(t *testing.T) {
	t.Parallel()
	plain, signed := installer(), installer()
	signed.Profile.Kernel.SignedBy, signed.Profile.Initrds[0].SignedBy = []string{"Debian Secure Boot CA"}, []string{"x"}
	digest := func(level int, b PutProfile) string {
		r := newRig(t)
		r.must(RaiseLevel{Level: level}, b)
		return r.s.Profile("d-i").Digest
	}
	if digest(LevelFirst, plain) != digest(LevelFirst, signed) {
		t.Error("the same profile has two digests")
	}
	if digest(LevelRacks, plain) == digest(LevelRacks, signed) {
		t.Error("who has signed is forgotten at LevelRacks, too")
	}
}
