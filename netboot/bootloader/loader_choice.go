// Package bootloader chooses the bootloader for a machine, and learns from failed boots which one to try next.
package bootloader

import (
	"cmp"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// UEFILoader is which bootloader firmware is given. A BIOS gets the current iPXE unless it is UEFILoaderIPXE2019.
type UEFILoader string

// The choices. iPXE is faster and more informative, but Secure Boot refuses it.
const (
	UEFILoaderAuto UEFILoader = "auto" // iPXE, and another one if that fails
	UEFILoaderIPXE UEFILoader = "ipxe"
	// UEFILoaderIPXE2019 has other bugs than the current iPXE.
	UEFILoaderIPXE2019 UEFILoader = "ipxe-2019"
	// iPXE with drivers of its own, where it cannot use the firmware's.
	UEFILoaderDrivers UEFILoader = "ipxe-drivers"
	UEFILoaderShim    UEFILoader = "shim" // Debian's signed shim and GRUB
)

func (l UEFILoader) isFixed() bool { return l != "" && l != UEFILoaderAuto }

// FixedLoader returns what an operator has chosen for the machine, or else for the node's UEFI machines, or "".
func FixedLoader(d Facts, ofNode UEFILoader, platform string) UEFILoader {
	switch {
	case d.Loader.isFixed():
		return d.Loader
	case ofNode.isFixed() && platform == "uefi":
		return ofNode
	}
	return ""
}

// Learned is what a machine's boots, or its BMC, have shown about its bootloader.
type Learned struct {
	Seq    uint64     // counts the changes, so that a node knows whether its own knowledge or the fleet's is newer
	Use    UEFILoader // empty if the default works
	Failed UEFILoader // the last one that did; empty if a BMC has reported Secure Boot
	Hung   bool       // that one started, but did not fetch what it was told to
	// Misses is how often in a row UEFI firmware has fetched iPXE without starting it.
	Misses   int
	Reported time.Time // Facts.ReportedAt at that time
}

// after returns what is known once a boot has failed.
func (l Learned) after(a attempt, d Facts) Learned {
	next := Learned{Seq: l.Seq + 1, Failed: loaderOfFile(a.File), Hung: a.started, Reported: d.ReportedAt}
	isUEFI := pxe.PlatformOfFile(a.File) == "uefi"
	switch {
	case next.Failed == UEFILoaderShim && l.Failed == UEFILoaderIPXE:
		next.Use = UEFILoaderIPXE2019
	case next.Failed == UEFILoaderShim:
		next.Use = UEFILoaderIPXE
	case isUEFI && !a.started: // firmware reports neither Secure Boot nor a refusal
		next.Use = UEFILoaderShim
		if a.File != pxe.LoaderGRUBARM64 {
			next.Misses = l.Misses + 1
		}
	case next.Failed == UEFILoaderIPXE:
		next.Use = UEFILoaderIPXE2019
	case isUEFI:
		next.Use = UEFILoaderShim
	default:
		next.Use = UEFILoaderIPXE
	}
	return next
}

// loaderOfFile is empty for a file whose boots are not followed. On arm64 and over IPv6, GRUB has iPXE's role.
func loaderOfFile(file string) UEFILoader {
	switch {
	case file == pxe.LoaderUEFI, file == pxe.LoaderBIOS, file == pxe.LoaderGRUB, file == pxe.LoaderGRUBARM64:
		return UEFILoaderIPXE
	case file == pxe.LoaderUEFI2019, file == pxe.LoaderBIOS2019:
		return UEFILoaderIPXE2019
	case pxe.IsShim(file), strings.HasPrefix(file, pxe.OwnLoaderDir):
		return UEFILoaderShim
	}
	return ""
}

// Choose returns the bootloader for UEFI firmware or a BIOS. shimBoots says whether shim could do what d says.
func (l Learned) Choose(d Facts, isUEFI, shimBoots bool) UEFILoader {
	usual := UEFILoaderIPXE
	if d.Keeps2019 && d.Action == pxe.BootLocal {
		usual = UEFILoaderIPXE2019
	}
	switch {
	case l.Use == "" && isUEFI && d.SecureBoot:
		return UEFILoaderShim
	case l.Use == UEFILoaderShim && !isUEFI:
		return usual
	case l.Use == UEFILoaderShim && l.triesIPXEAgain(d, shimBoots):
		return cmp.Or(l.Failed, usual)
	}
	return cmp.Or(l.Use, usual)
}

// triesIPXEAgain reports whether to retry iPXE because the agent has reported that Secure Boot is off. That report
// overrides a BMC's claim, or a single failed boot, which a reset could also explain. Secure Boot may have been enabled
// since the report, so after a failed boot shim is tried first if it can start the agent. The agent's next report then
// decides.
func (l Learned) triesIPXEAgain(d Facts, shimBoots bool) bool {
	if d.ReportedAt.IsZero() || d.SecureBoot {
		return false
	}
	reportedSince := d.ReportedAt.After(l.Reported)
	if l.Failed == "" {
		return reportedSince
	}
	return l.Misses == 1 && (reportedSince || !shimBoots)
}

// FailureText describes a failed boot, and what comes next. isWithheld says that shim is due, but the machine is unknown.
func FailureText(a attempt, next UEFILoader, isWithheld bool) string {
	text := "downloaded " + a.File + " but did not run it"
	if a.started {
		text = "started " + a.File + ", which did not finish the boot"
	}
	switch {
	case isWithheld:
		return text + "; shim is not offered to an unknown machine"
	case a.File == pxe.LoaderShimARM64, a.File == pxe.LoaderGRUBARM64 && a.started:
		return text + "; falling back to " + pxe.LoaderGRUBARM64
	case a.File == pxe.LoaderGRUBARM64:
		return text + ", possibly because of Secure Boot; switching to the signed " + pxe.LoaderShimARM64 + " over PXE"
	case next == loaderOfFile(a.File):
		return text + ", possibly because of a reset. The agent reported that Secure Boot is off, so the same file is offered again"
	case next == UEFILoaderIPXE2019:
		return text + "; falling back to the 2019 build of iPXE"
	case next != UEFILoaderShim:
		return text + "; falling back to iPXE"
	case !a.started:
		text += ", possibly because of Secure Boot"
	}
	return text + "; switching to the signed " + pxe.LoaderShim + " over PXE"
}

// Facts is what the fleet knows about a machine. The fields are those of netboot.Decision.
type Facts struct {
	Action     pxe.Action
	SecureBoot bool
	ReportedAt time.Time
	StoppedAt  time.Time // by LPMOS
	Loader     UEFILoader
	Learned    Learned
	Keeps2019  bool
}
