package shared

import (
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	rangeInBraces = lazyregexp.New(`\{[^{}]*\.\.[^{}]*\}`)
	prefixLength  = lazyregexp.New(`/\d*$`)
	dottedQuad    = lazyregexp.New(`^\d+(\.\d+){3}$`)
)

// HasPattern reports whether an address field, which may be absent, has a pattern.
func HasPattern(address *string) bool { return address != nil && strings.Contains(*address, "{") }

// IsPatternLabel reports whether a label's value is an IP address with a range in it. A mistyped one such as
// 10.0.300.{1..9} counts too, so that it is refused and does not overwrite every machine's address as text.
func IsPatternLabel(value string) bool {
	host := prefixLength.ReplaceAllString(strings.TrimSpace(value), "")
	sample := rangeInBraces.ReplaceAllString(host, "1")
	_, err := netip.ParseAddr(sample)
	return sample != host && (err == nil || dottedQuad.MatchString(sample))
}
