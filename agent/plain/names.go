package plain

import (
	"encoding/binary"
	"net/netip"
	"strings"
)

// ValidName is the grammar of names that end up in paths, scripts and screens.
func ValidName(s string) bool {
	if len(s) == 0 || len(s) > 64 {
		return false
	}
	for i, r := range s {
		alnum := r >= 'a' && r <= 'z' || r >= '0' && r <= '9'
		if !alnum && (i == 0 || (r != '.' && r != '-' && r != '_')) {
			return false
		}
	}
	return true
}

// ValidHostname is one label of RFC 1123.
func ValidHostname(s string) bool {
	if len(s) == 0 || len(s) > 63 || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	for _, r := range s {
		if (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' {
			return false
		}
	}
	return true
}

// ValidFQDN is a host name with its domain: labels of RFC 1123 with dots between them.
func ValidFQDN(s string) bool {
	if len(s) > 253 {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if !ValidHostname(label) {
			return false
		}
	}
	return true
}

// ValidMAC is a MAC in lower case, with colons.
func ValidMAC(mac string) bool {
	if len(mac) != 17 {
		return false
	}
	for i, r := range mac {
		if i%3 == 2 {
			if r != ':' {
				return false
			}
		} else if (r < '0' || r > '9') && (r < 'a' || r > 'f') {
			return false
		}
	}
	return true
}

// IsWord reports whether a value is safe in a script, a command line and an answer file: none of its
// characters is special there.
func IsWord(v string) bool {
	if v == "" || len(v) > 256 {
		return false
	}
	for _, r := range v {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		case strings.ContainsRune(".:_/-", r):
		default:
			return false
		}
	}
	return true
}

// IsNetworkEnd reports whether an address is the network or broadcast address (RFC 1122, section 3.2.1.3).
func IsNetworkEnd(network string, addr netip.Addr) bool {
	p, err := netip.ParsePrefix(network)
	if err != nil || p.Bits() > 30 {
		return false
	}
	hosts := ^uint32(0) >> p.Bits()
	part := binary.BigEndian.Uint32(addr.AsSlice()) & hosts
	return part == 0 || part == hosts
}
