package recording

import "strings"

// This file tells IPv4 addresses and WWNs in free text from versions. In doubt, a number is replaced.

// learnNumbers takes text in lower case. It skips versions, but one that equals an address which was learned
// elsewhere is still replaced.
func (s *standIns) learnNumbers(text string) {
	eachNonVersion(text, digits+".", func(run string) { s.trimmedAddress(run) })
	eachNonVersion(text, hexDigits, func(run string) {
		isMemory := strings.HasPrefix(run, "0000") || strings.HasPrefix(run, "ffff")
		if len(run) >= 12 && !isMemory {
			s.idWithin(run, inProse)
		}
	})
	for _, label := range []string{"wwn", "wwpn", "wwid", "guid", "naa", "eui", "sas_addr", "sas addr", "port_name", "node_name"} {
		for _, after := range strings.Split(text, label)[1:] {
			s.learnLabeledWWN(after)
		}
	}
}

// learnLabeledWWN accepts any grouping, such as "5 000c50 0a1b2c3d4". Without a label, that could be a hex dump.
func (s *standIns) learnLabeledWWN(afterLabel string) {
	number := strings.TrimLeft(afterLabel, letters)
	number = strings.TrimPrefix(strings.TrimLeft(number, " :=([."), "device id: ")
	number = leading(number, hexDigits+"x:-. ")
	for _, half := range strings.Split(number, "0x") { // some drivers print two 32-bit words
		if len(essence(half)) == 8 {
			s.idWithin(leading(half, hexDigits), inProse)
		}
	}
	number = leading(essence(strings.TrimPrefix(number, "0x")), hexDigits)
	for _, length := range []int{16, 32} {
		if len(number) >= length {
			s.idWithin(number[:length], inProse)
		}
	}
}

// eachNonVersion gives see each longest run of the alphabet's characters, unless its context makes it a version.
func eachNonVersion(text, alphabet string, see func(string)) {
	const context = 64
	for at := 0; at < len(text); at++ {
		run := leading(text[at:], alphabet)
		end := at + len(run)
		if run != "" && !isVersion(text[max(0, at-context):at], text[end:min(len(text), end+context)]) {
			see(run)
		}
		at = end
	}
}

const (
	versionLabels = "|v|ver|vers|rev|revision|release|build|fw|fwv|fwver|fwrev|mfw|firmware|bios|nvm|rom|microcode|ucode|" +
		"driver|package|pkg|ddp|"
	firmwareExtensions = "|fw|bin|pkg|ucode|"
)

// isVersion reports whether a number is a version, based on the text before and after it.
func isVersion(before, after string) bool {
	hasPort := strings.HasPrefix(after, ":") && leading(after[1:], digits) != ""
	if hasPort {
		return false
	}
	restOfName := strings.TrimRight(leading(after, hostCharacters), ".")
	for _, extension := range strings.Split(restOfName, ".") {
		if isListed(firmwareExtensions, extension) {
			return true
		}
	}
	before = strings.TrimRight(before, " :=(['\"-_.")
	for _, filler := range []string{" is", " on card"} {
		before = strings.TrimSuffix(before, filler)
	}
	label := trailing(before, letters)
	return isListed(versionLabels, label) || strings.HasSuffix(label, "version")
}
