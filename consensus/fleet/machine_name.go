package fleet

import "regexp"

// dottedQuad includes the octal and hexadecimal numbers that inet_aton accepts.
var dottedQuad = regexp.MustCompile(`^(?i)((\d+|0x[\da-f]+)\.){3}(\d+|0x[\da-f]+)$`)

// LooksLikeAddress reports whether other programs would take a host name for an IPv4 address. Such names are
// refused from LevelHosts on, but older records may have one.
func LooksLikeAddress(name string) bool { return dottedQuad.MatchString(name) }

func errNameIsAddress(field, name string) *Error {
	return invalid(field, "%.70q looks like an IP address, so it cannot be a machine's name; choose one such as web-01", name)
}
