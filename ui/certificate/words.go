package certificate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Title calls only that a certificate which has sanitized a disk.
func Title(e *fleet.EraseCertificate) string {
	switch e.Result {
	case fleet.ResultSanitized:
		return "Certificate of sanitization"
	case fleet.ResultPartial:
		return "Certificate of partial sanitization"
	case fleet.ResultQuick:
		return "Record of a quick erase"
	}
	return "Record of a failed erase"
}

// Statement is the result in whole sentences.
func Statement(e *fleet.EraseCertificate) string {
	switch e.Result {
	case fleet.ResultSanitized:
		return fmt.Sprintf("Every disk in this machine was sanitized and verified: %s.", achieved(e))
	case fleet.ResultPartial:
		return fmt.Sprintf("Data may remain in this machine. Only the disks listed as sanitized are certified: %s.", achieved(e))
	case fleet.ResultQuick:
		return "Nothing was sanitized. Only signatures and partition tables were removed, and the data can still be read."
	}
	return "No disk was erased, and nothing is certified. Data may remain on every disk of this machine."
}

// achieved counts the disks by what was achieved: "2 by Purge, 1 by Clear".
func achieved(e *fleet.EraseCertificate) string {
	count := map[wire.EraseMethod]int{}
	for _, d := range e.Erased {
		count[d.Achieved]++
	}
	var parts []string
	for _, method := range []wire.EraseMethod{wire.ErasePurge, wire.EraseClear} {
		if count[method] > 0 {
			parts = append(parts, fmt.Sprintf("%d by %s", count[method], methods[method]))
		}
	}
	return strings.Join(parts, ", ")
}

var methods = map[wire.EraseMethod]string{wire.EraseQuick: "Quick (no sanitization)", wire.EraseClear: "Clear", wire.ErasePurge: "Purge"}

var commands = map[wire.EraseCommand]string{
	wire.CommandSignatures:        "signatures and tables removed",
	wire.CommandOverwrite:         "overwrite of every addressable sector",
	wire.CommandFormat:            "NVMe format with user data erase",
	wire.CommandFormatCrypto:      "NVMe format with cryptographic erase",
	wire.CommandSanitizeOverwrite: "sanitize, overwrite",
	wire.CommandSanitizeBlock:     "sanitize, block erase",
	wire.CommandSanitizeCrypto:    "sanitize, cryptographic erase",
}

var media = map[string]string{
	fleet.MediaMagnetic: "magnetic disk", fleet.MediaFlash: "flash memory", fleet.MediaRAID: "volume of a RAID controller",
	fleet.MediaVirtual: "virtual disk", fleet.MediaRemote: "outside the machine",
}

var reasons = map[fleet.NotErasedReason]string{
	fleet.WhyKeptData:   "it answered that it was erased, but kept data",
	fleet.WhyFailed:     "its erase failed",
	fleet.WhyUnfinished: "its erase did not finish",
	fleet.WhyUnverified: "its erase was not verified",
	fleet.WhyInstalled:  "it was chosen for the install, which overwrites only a part",
	fleet.WhyNotInPlan:  "it was not part of this erase",
	fleet.WhyMissing:    "it went missing with data, and may still be in the machine",
}

// NotErased returns the disks to show as not erased. A BMC's virtual media is not a disk, so it is left out unless
// the erase included it. The signed data still lists it.
func NotErased(e *fleet.EraseCertificate) []fleet.CertifiedDisk {
	return slices.DeleteFunc(slices.Clone(e.NotErased), func(d fleet.CertifiedDisk) bool {
		return d.Media == fleet.MediaRemote && d.Transport == "usb" && d.Why == fleet.WhyNotInPlan
	})
}

// Outcome says in a few words what happened to a disk.
func Outcome(d fleet.CertifiedDisk) string {
	if d.Achieved == "" {
		return "NOT ERASED: " + cmp.Or(reasons[d.Why], string(d.Why))
	}
	outcome := methods[d.Achieved] + ": " + command(d)
	if d.InsteadOf != "" {
		outcome += ", as a fallback"
	}
	if !d.LastSeen.IsZero() {
		outcome += ", as of " + moment(d.LastSeen)
	}
	return outcome
}

func command(d fleet.CertifiedDisk) string { return cmp.Or(commands[d.Command], string(d.Command)) }

func verification(d fleet.CertifiedDisk) string {
	switch {
	case d.MarkersLeft > 0:
		return fmt.Sprintf("%d of %d markers were still there", d.MarkersLeft, d.Markers)
	case d.Achieved == "" || d.Markers == 0:
		return ""
	}
	return fmt.Sprintf("sampling: %d markers were written before, and none was found afterwards", d.Markers)
}

// FileName names a file by the machine and the number, in characters that are safe everywhere.
func FileName(e *fleet.EraseCertificate, extension string) string {
	name := strings.Map(func(r rune) rune {
		if strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789", r) {
			return r
		}
		return '-'
	}, strings.ToLower(e.Machine.Name))
	return fmt.Sprintf("erase-%d-%.63s.%s", e.Number, name, extension)
}
