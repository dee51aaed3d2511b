// Package wwn parses a disk's World Wide Name, which every tool formats differently. It is meant for user input: the
// state machine and the agent compare a WWN exactly as it was reported.
package wwn

import "strings"

// Digits returns the hexadecimal digits of a WWN in lower case, or "" if the text is not a complete WWN.
// ui/static/filter/filter.js does the same for the dashboard.
func Digits(text string) string {
	digits, _ := strip(text)
	hasType := len(digits)%2 == 1 && (digits[0] == '2' || digits[0] == '3') // from scsi_id and multipath: EUI or NAA
	if hasType {
		digits = digits[1:]
	}
	isWhole := len(digits) == 16 || len(digits) == 24 || len(digits) == 32
	if !isWhole || !isHex(digits) {
		return ""
	}
	return digits
}

// Same reports whether somebody has typed the reported WWN. Its first half, which old versions of lsblk print for
// a long one, is not enough: the volumes of a RAID controller share it.
func Same(reported, typed string) bool {
	digits := Digits(typed)
	return digits != "" && digits == Digits(reported)
}

// Resembles reports whether the text seems to be meant as a WWN, even if it is mistyped or cut short.
func Resembles(text string) bool {
	rest, hasNotation := strip(text)
	return hasNotation || len(rest) >= 12 && isHex(rest)
}

var noSeparators = strings.NewReplacer(" ", "", ":", "", "-", "")

// strip removes what tools put before and between the digits, and says whether that included a notation such as "0x".
func strip(text string) (rest string, hasNotation bool) {
	rest = strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "/dev/disk/by-id/")
	rest, _ = cutAnyPrefix(rest, "wwn-", "scsi-", "nvme-", "dm-uuid-mpath-", "dm-name-")
	rest, hasNotation = cutAnyPrefix(rest, "0x", "naa.", "eui.", "uuid.")
	return noSeparators.Replace(rest), hasNotation
}

func cutAnyPrefix(text string, prefixes ...string) (rest string, found bool) {
	for _, prefix := range prefixes {
		if strings.HasPrefix(text, prefix) {
			return text[len(prefix):], true
		}
	}
	return text, false
}

func isHex(text string) bool { return strings.Trim(text, "0123456789abcdef") == "" }
