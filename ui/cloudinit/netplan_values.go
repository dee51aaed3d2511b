package cloudinit

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// The shapes of plain values.
var (
	aText   = &shape{want: "a single value", valid: isAnything}
	aSecret = &shape{want: "a single value", valid: isAnything, secret: true}
	aSwitch = &shape{want: "true or false", valid: func(s string) bool { return isOn(s) || isOff(s) }}
	aNumber = &shape{want: "a whole number", valid: isNumber, tolerated: isEmpty}
	aTime   = &shape{want: "a duration, such as 100, 100ms or 2s", valid: matches(`^\d+(\.\d+)? ?[a-z]*$`), tolerated: isAnything}
	aName   = &shape{want: "a name without spaces, such as eno1", valid: isName}
	aMAC    = &shape{want: `a MAC address, such as "52:54:00:12:34:56"`, valid: isMAC}
	anIP    = &shape{want: "an IP address without a prefix length, such as 192.0.2.1", valid: isIP}
	anIPv4  = &shape{want: "an IPv4 address without a prefix length, such as 192.0.2.1", valid: isIPv4}
	anIPv6  = &shape{want: "an IPv6 address without a prefix length, such as 2001:db8::1", valid: isIPv6}

	aPrefix = &shape{
		want:      "an IP address with a prefix length, such as 192.0.2.5/24",
		valid:     func(s string) bool { return isPrefix(s) && !strings.HasSuffix(s, "/0") },
		tolerated: func(s string) bool { return prefixLength(s) > 0 },
		later:     isPrefix,
	}
	anAllowedPrefix = &shape{want: aPrefix.want, valid: isPrefix, tolerated: func(s string) bool { return prefixLength(s) >= 0 }}

	// netplan takes nearly anything for the addresses of routes and rules, and leaves the rest to the system.
	aNetwork = &shape{want: "an address or a network, such as 192.0.2.0/24", valid: isNetwork, tolerated: hasFamily}
	aRouter  = &shape{want: anIP.want, valid: isIP, tolerated: hasFamily}
	aTarget  = &shape{
		want:      "default or a network, such as 192.0.2.0/24",
		valid:     func(s string) bool { return s == "default" || isNetwork(s) },
		tolerated: hasFamily,
	}

	anEndpoint = &shape{want: `a host and a port, such as 192.0.2.1:51820 or "[2001:db8::1]:51820"`, valid: isEndpoint, tolerated: isEmpty}
)

var (
	isName         = matches(`^[!-~]+$`)
	isMAC          = matches(`^[[:xdigit:]]{2}(:[[:xdigit:]]{2}){5}((:[[:xdigit:]]{2}){14})?$`)
	isHostName     = matches(`(?i)^([a-z\d]([a-z\d-]*[a-z\d])?\.)*[a-z\d]([a-z\d-]*[a-z\d])?$`)
	isShortIPv4    = matches(`^(0x[[:xdigit:]]+|\d+)(\.(0x[[:xdigit:]]+|\d+)){0,3}$`)
	isWireGuardKey = matches(`^[A-Za-z\d+/]{43}=$`)
	leadingDigits  = lazyregexp.New(`^\s*\+?(\d*)`)
)

func matches(pattern string) func(string) bool { return lazyregexp.New(pattern).MatchString }

func among(words string) func(string) bool {
	all := strings.Fields(words)
	return func(s string) bool { return slices.Contains(all, s) }
}

// oneOf takes the given words.
func oneOf(words string) *shape {
	valid := among(words)
	all := strings.Fields(words)
	return &shape{want: strings.Join(all[:len(all)-1], ", ") + " or " + all[len(all)-1], valid: valid}
}

// anyCase also takes the words in capitals.
func (s *shape) anyCase() *shape {
	exact := s.valid
	s.valid = func(word string) bool { return exact(word) || exact(strings.ToLower(word)) }
	return s
}

// unchecked marks words that netplan hands to the system without looking at them.
func (s *shape) unchecked() *shape {
	s.tolerated = isAnything
	return s
}

func (s *shape) orLater(words string) *shape {
	wider := *s
	wider.later = among(words)
	return &wider
}

func newer(s *shape) *shape {
	marked := *s
	marked.newer = true
	return &marked
}

// newerBut marks all keys of a group as newer, except for the named ones.
func newerBut(group keys, names string) keys {
	marked := keys{}
	for name, s := range group {
		marked[name] = newer(s)
	}
	for name := range strings.FieldsSeq(names) {
		marked[name] = group[name]
	}
	return marked
}

func upTo(most uint64) *shape {
	valid := func(s string) bool { return isNumber(s) && number(s) <= most }
	return &shape{want: fmt.Sprintf("a number from 0 to %d", most), valid: valid, tolerated: isEmpty}
}

func listOf(item *shape, example string) *shape {
	return &shape{want: "a list, such as " + example, item: item}
}

func mappingOf(example string, groups ...keys) *shape {
	s := &shape{want: "a mapping, such as " + example, keys: keys{}}
	for _, group := range groups {
		for name, inner := range group {
			s.keys[name] = inner
		}
	}
	return s
}

// all gives one shape to several keys.
func all(s *shape, names string) keys {
	group := keys{}
	for name := range strings.FieldsSeq(names) {
		group[name] = s
	}
	return group
}

func isAnything(string) bool { return true }
func isEmpty(s string) bool  { return s == "" }
func isOn(s string) bool {
	return slices.Contains([]string{"true", "yes", "on", "y"}, strings.ToLower(s))
}
func isOff(s string) bool {
	return slices.Contains([]string{"false", "no", "off", "n"}, strings.ToLower(s))
}
func isNumber(s string) bool { return number(s) <= math.MaxUint32 }

// number is too large for any key if the text is no number.
func number(s string) uint64 {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.TrimLeft(s, " "), "+"), 10, 32)
	if err != nil {
		return math.MaxUint64
	}
	return n
}

func isIP(s string) bool {
	address, err := netip.ParseAddr(s)
	return err == nil && address.Zone() == ""
}

func isIPv4(s string) bool { return isIP(s) && !strings.Contains(s, ":") }
func isIPv6(s string) bool { return isIP(s) && strings.Contains(s, ":") }

func isPrefix(s string) bool {
	_, err := netip.ParsePrefix(s)
	return err == nil
}

func isNetwork(s string) bool { return isIP(s) || isPrefix(s) }

// prefixLength is the length that netplan reads, which stops at the first other character, or -1.
func prefixLength(s string) int {
	host, rest, found := strings.Cut(s, "/")
	length, _ := strconv.Atoi(leadingDigits.FindStringSubmatch(rest)[1]) // no digits count as 0
	if !found || strings.Contains(rest, "/") || !isPrefix(host+"/"+strconv.Itoa(length)) {
		return -1
	}
	return length
}

// familyOf is 4 or 6 for what the C library takes as an address, with anything after a slash, or else 0.
func familyOf(s string) int {
	if slash := strings.LastIndex(s, "/"); slash >= 0 {
		s = s[:slash]
	}
	if address, err := netip.ParseAddr(s); err == nil && address.Is6() {
		return 6
	}
	if !isShortIPv4(s) {
		return 0
	}
	parts := strings.Split(s, ".")
	for i, part := range parts {
		bits := 8
		if i == len(parts)-1 { // the last part fills what is left
			bits = 32 - 8*i
		}
		if _, err := strconv.ParseUint(part, 0, bits); err != nil {
			return 0
		}
	}
	return 4
}

func hasFamily(s string) bool { return familyOf(s) != 0 }

func isEndpoint(s string) bool {
	colon := strings.LastIndex(s, ":")
	if colon < 0 {
		return false
	}
	host := s[:colon]
	port, _ := strconv.Atoi(leadingDigits.FindStringSubmatch(s[colon+1:])[1]) // no digits count as 0
	inner, bracketed := strings.CutPrefix(host, "[")
	if bracketed {
		return port <= math.MaxUint16 && strings.HasSuffix(inner, "]") && isIPv6(strings.TrimSuffix(inner, "]"))
	}
	return port <= math.MaxUint16 && isHostName(host)
}
