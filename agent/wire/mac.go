package wire

import (
	"fmt"
	"strings"
	"unicode"
)

// macForm is the hint at the end of every parse error.
const macForm = "write it as 52:54:00:12:34:56"

// ParseMAC reads the Ethernet address of a network card in any common notation, and gives it in
// lower case with colons: 52:54:00:AB:CD:0E, 52-54-00-ab-cd-0e as Windows writes it,
// 5254.00ab.cd0e as Cisco does, 5254-00ab-cd0e, 525400-abcd0e, 525400ABCD0E as on a label, and
// 52:54:0:ab:cd:e as macOS prints it. Multicast and zero addresses are rejected.
func ParseMAC(s string) (string, error) {
	return parseMAC(s, withLeadingZeros(trimPasted(s)))
}

// ParseFullMAC is ParseMAC for the notations that have all twelve digits. The fleet's rules use it,
// because they have to accept the same on nodes of every version.
func ParseFullMAC(s string) (string, error) {
	return parseMAC(s, trimPasted(s))
}

// trimPasted removes the space and the invisible characters that pasted text often has around it.
func trimPasted(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
}

// withLeadingZeros completes six bytes between colons. It leaves 52:54:00:12:34:5 as it is: whoever
// writes the zeros of one byte has lost a digit of the only short one.
func withLeadingZeros(s string) string {
	groups := strings.Split(s, ":")
	if len(groups) != 6 || strings.Trim(s, "0123456789abcdefABCDEF:") != "" {
		return s
	}
	short, padded := 0, 0
	for i, group := range groups {
		switch {
		case len(group) == 1:
			short++
			groups[i] = "0" + group
		case len(group) != 2:
			return s
		case group[0] == '0':
			padded++
		}
	}
	if short == 1 && padded > 0 {
		return s
	}
	return strings.Join(groups, ":")
}

// parseMAC reads text. Its errors quote s, which is what was typed.
func parseMAC(s, text string) (string, error) {
	fault := func(format string, args ...any) (string, error) {
		return "", fmt.Errorf("%.60q is not a MAC address: %s; %s", s, fmt.Sprintf(format, args...), macForm)
	}
	var digits strings.Builder
	for i, r := range []rune(text) {
		switch {
		case isHex(r):
			digits.WriteRune(unicode.ToLower(r))
		case !isSeparator(r):
			return fault("character %d is %s", i+1, wrongInMAC(r))
		}
	}
	hex := digits.String()
	switch {
	case len(hex) == 16:
		return fault("it has 16 digits, as an EUI-64 has, and an Ethernet address 12")
	case len(hex) != 12:
		return fault("it has %d digits, and an Ethernet address 12", len(hex))
	case !evenlySpaced(text):
		return fault("its digits are not in even groups")
	case hex == "000000000000":
		return fault("no card has the address zero")
	case strings.ContainsRune("13579bdf", rune(hex[1])): // IEEE 802: the lowest bit of the first byte
		return fault("it is a group's address, which no card has")
	}
	var out strings.Builder
	for i := 0; i < len(hex); i += 2 {
		if i > 0 {
			out.WriteByte(':')
		}
		out.WriteString(hex[i : i+2])
	}
	return out.String(), nil
}

// MeansMAC reports whether s was meant as a MAC address, valid or not, where other machine names
// are allowed too. Twelve digits without separators could be a serial number, so they count only
// if valid.
func MeansMAC(s string) bool {
	if _, err := ParseMAC(s); err == nil {
		return true
	}
	s = withLeadingZeros(strings.TrimSpace(s))
	for _, form := range []struct {
		separator     string
		groups, width int
	}{{":", 6, 2}, {"-", 6, 2}, {".", 3, 4}} {
		groups := strings.Split(s, form.separator)
		// One group or one character too many or too few is a typo.
		if n := len(groups) - form.groups; n < -1 || n > 2 || len(groups) < 3 {
			continue
		}
		right := 0
		for _, g := range groups {
			if len(g) == form.width && strings.IndexFunc(g, func(r rune) bool { return !isHex(r) }) < 0 {
				right++
			}
		}
		if right >= len(groups)-1 {
			return true
		}
	}
	return false
}

// evenlySpaced reports whether one kind of separator, or none, splits the digits into groups of
// the same length.
func evenlySpaced(s string) bool {
	i := strings.IndexFunc(s, isSeparator)
	if i < 0 {
		return true
	}
	groups := strings.Split(s, s[i:i+1])
	for _, g := range groups {
		if len(g) != i || strings.IndexFunc(g, isSeparator) >= 0 {
			return false
		}
	}
	return i%2 == 0
}

func isSeparator(r rune) bool { return r == ':' || r == '-' || r == '.' || r == ' ' }

func isHex(r rune) bool {
	return r >= '0' && r <= '9' || r >= 'a' && r <= 'f' || r >= 'A' && r <= 'F'
}

// wrongInMAC names a character that no MAC address has, above all those that look
// like a digit.
func wrongInMAC(r rune) string {
	switch r {
	case 'O', 'o':
		return fmt.Sprintf("the letter %c, not a zero", r)
	case 'I', 'l':
		return fmt.Sprintf("the letter %c, not a one", r)
	}
	return fmt.Sprintf("%q, and a MAC address has 0 to 9 and a to f", r)
}
