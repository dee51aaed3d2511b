package fleet

import "strings"

// LooksLikeAddress reports whether other programs would take a host name for an IPv4 address.
func LooksLikeAddress(name string) bool { return strings.Count(name, ".") == 3 && IsNumericName(name) }

// IsNumericName reports whether each label of a name is a decimal, octal or hexadecimal number. inet_aton takes
// such a name for an address even if it has fewer than four labels.
func IsNumericName(name string) bool {
	for label := range strings.SplitSeq(strings.ToLower(name), ".") {
		digits := "0123456789"
		number, isHex := strings.CutPrefix(label, "0x")
		if isHex {
			digits += "abcdef"
		}
		if number == "" || strings.Trim(number, digits) != "" {
			return false
		}
	}
	return true
}
