// Package pxe has the terms that all parts of netboot share: kinds of firmware and how to recognise
// them, the names of the boot files, and what a machine can be told to boot.
package pxe

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// Stage is how far a machine has come in its boot, seen from one DHCP packet.
type Stage string

// The stages.
const (
	StageSystem Stage = "system" // an operating system, the agent, anything that asks for no boot file
	StagePXE    Stage = "pxe"    // PXE firmware, or an iPXE that cannot run a script: wants a loader over TFTP
	StageHTTP   Stage = "http"   // UEFI HTTP boot: wants a loader's URL
	StageIPXE   Stage = "ipxe"   // iPXE: wants a script's URL, never another iPXE
)

// Firmware is what kind of program sent a DHCP packet.
type Firmware struct {
	Stage    Stage
	Platform string // "bios", "uefi" or empty
	CPU      string // GOARCH name, empty when unknown
	ArchCode int    // first code of option 93 (or of option 60); -1 when not sent
}

// Hints are the parts of a DHCP request that identify firmware.
type Hints struct {
	MAC         string // as ParseMAC has it
	VendorClass string // option 60
	UserClass   []byte // option 77
	Arch        []byte // option 93
	UUID        []byte // option 97
	IPXE        []byte // option 175; nil when absent
}

// Classify recognises firmware (RFC 4578, RFC 5970 and the IANA registry of
// processor architectures). It never fails: what it does not know is a system.
func Classify(h Hints) Firmware {
	f := Firmware{Stage: StageSystem, ArchCode: archCode(h)}
	ipxe := h.IPXE != nil || hasUserClass(h.UserClass, "iPXE")
	switch {
	// iPXE announces PXEClient too: only the user class and its own option tell
	// the stages apart, and answering iPXE with iPXE is an endless loop.
	case ipxe && runsScripts(h):
		f.Stage = StageIPXE
	case strings.HasPrefix(h.VendorClass, "HTTPClient"):
		f.Stage = StageHTTP
	case ipxe, strings.HasPrefix(h.VendorClass, "PXEClient"):
		f.Stage = StagePXE
	// Only netbooting clients send an architecture, whatever their vendor class (BlueField:
	// "NVIDIA/BF/PXE"). U-Boot also does when it looks for its own script.
	case len(h.Arch) >= 2 && !strings.HasPrefix(h.VendorClass, "U-Boot"):
		f.Stage = StagePXE
		if overHTTP(f.ArchCode) {
			f.Stage = StageHTTP
		}
	default:
		return f
	}
	f.Platform, f.CPU = platformOf(f.ArchCode)
	if f.Stage == StagePXE && f.Platform == "bios" && isRaspberryPi(h) {
		f.Platform, f.CPU = "", "arm64"
	}
	return f
}

// runsScripts reports whether an iPXE can fetch and run our script. VirtualBox's has no HTTP, and gPXE
// lacks the commands. Both chainload a newer one like any PXE ROM.
func runsScripts(h Hints) bool {
	if hasUserClass(h.UserClass, "gPXE") {
		return false
	}
	const first, http, last = 0x10, 0x13, 0x7f // feature codes
	listed := false
	for b := h.IPXE; len(b) >= 2 && len(b) >= 2+int(b[1]); b = b[2+int(b[1]):] {
		if b[0] == http {
			return true
		}
		listed = listed || b[0] >= first && b[0] <= last
	}
	return !listed
}

// Netboots reports whether the program wants to be told what to boot.
func (f Firmware) Netboots() bool { return f.Stage != StageSystem }

// Loader is the boot file for this firmware, or empty if it needs none or none runs on it.
func (f Firmware) Loader() string {
	if f.Stage != StagePXE && f.Stage != StageHTTP {
		return ""
	}
	switch {
	case f.CPU == "amd64" && f.Platform == "uefi":
		// snponly and not ipxe.efi: it drives the card through the firmware's
		// own driver, which has just proven that it works.
		return LoaderUEFI
	case f.CPU == "arm64" && f.Platform == "uefi" && f.Stage == StagePXE:
		return LoaderGRUBARM64
	case f.CPU == "arm64" && f.Platform == "uefi":
		// Debian 12's GRUB has no network after HTTP boot. The next boot entry may well be PXE.
		return LoaderNone
	case f.Platform == "bios" && f.Stage == StagePXE:
		return LoaderBIOS
	}
	return ""
}

// String names the firmware for people.
func (f Firmware) String() string {
	if f.Stage == StageSystem {
		return "an operating system"
	}
	stage := map[Stage]string{StagePXE: "PXE firmware", StageHTTP: "HTTP boot firmware", StageIPXE: "iPXE"}[f.Stage]
	switch {
	case f.Platform == "" && f.CPU == "arm64":
		return RaspberryPi
	case f.Platform == "bios":
		return "BIOS " + stage
	case f.Platform == "uefi" && f.CPU != "":
		return "UEFI " + f.CPU + " " + stage
	case f.ArchCode >= 0:
		return fmt.Sprintf("%s of architecture %d", stage, f.ArchCode)
	}
	return stage
}

// RaspberryPi is the name of its boot ROM in events. Peers match on it, so it must not change.
const RaspberryPi = "the boot ROM of a Raspberry Pi"

// archCode is the first code of option 93, else the one inside
// "PXEClient:Arch:00007:UNDI:003016", else -1.
func archCode(h Hints) int {
	if len(h.Arch) >= 2 {
		return int(h.Arch[0])<<8 | int(h.Arch[1])
	}
	parts := strings.Split(h.VendorClass, ":")
	if len(parts) >= 3 && parts[1] == "Arch" {
		if n, err := strconv.ParseUint(parts[2], 10, 16); err == nil {
			return int(n)
		}
	}
	return -1
}

// platformOf reads the registry "Processor Architecture Types". A PXE client
// that tells no architecture is an old BIOS ROM.
func platformOf(code int) (platform, cpu string) {
	switch code {
	case -1, 0, 20:
		return "bios", "amd64"
	case 6, 15:
		return "uefi", "386"
	// RFC 4578 listed 9 for x86-64 before its erratum, and firmware followed it.
	case 7, 9, 16, 17:
		return "uefi", "amd64"
	case 10, 18:
		return "uefi", "arm"
	case 11, 19:
		return "uefi", "arm64"
	case 27, 28:
		return "uefi", "riscv64"
	case 39, 40:
		return "uefi", "loong64"
	}
	return "", ""
}

// overHTTP reports whether an architecture's code is that of HTTP boot.
func overHTTP(code int) bool {
	return code >= 15 && code <= 20 || code == 28 || code == 40
}

// hasUserClass looks for a class in option 77, which RFC 3004 wants as a list
// of length-prefixed strings and many clients send as a bare string.
func hasUserClass(b []byte, class string) bool {
	if string(b) == class {
		return true
	}
	for len(b) > 0 {
		n := int(b[0])
		if n == 0 || n >= len(b) {
			return false
		}
		if string(b[1:1+n]) == class {
			return true
		}
		b = b[1+n:]
	}
	return false
}

// isRaspberryPi recognises its boot ROM, which claims to be a BIOS. Since 2020 (models 4 and 5) the
// UUID starts with "RPi". Older ones have a MAC from two ranges that no PC uses.
func isRaspberryPi(h Hints) bool {
	return len(h.UUID) == 17 && bytes.HasPrefix(h.UUID[1:], []byte("RPi")) ||
		strings.HasPrefix(h.MAC, "b8:27:eb:") || strings.HasPrefix(h.MAC, "dc:a6:32:")
}
