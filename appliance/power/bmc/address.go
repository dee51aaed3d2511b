package bmc

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// Address is where a person says that a BMC is.
type Address struct {
	Protocol string // "" if none was named
	Host     string // an IP address without brackets, or a name for the caller to resolve
	Port     int    // 0 if none was named
	System   string // the path of a Redfish ComputerSystem; "" if none was named
	Path     string // of a webhook; "" if none was named
}

// The last label has a letter, so that a mistyped IP address is not taken for a name.
var hostName = lazyregexp.New(`^([a-z0-9][a-z0-9_-]{0,62}\.)*([0-9][0-9_-]*)?[a-z][a-z0-9_-]*\.?$`)

// ParseAddress reads HOST or HOST:PORT, alone or after the scheme of a Method.
// A Redfish address may end in the path of a system.
func ParseAddress(text string) (Address, error) {
	if strings.Contains(text, "@") { // not quoted, because it may hold a password
		return Address{}, errors.New("a BMC address must not contain a username or password; set them separately")
	}

	a := Address{Host: strings.TrimSpace(text)}
	if scheme, rest, found := strings.Cut(a.Host, "://"); found {
		m, ok := methodFor(strings.ToLower(scheme))
		if !ok || m.Broadcast {
			return Address{}, invalidAddress(text)
		}
		host, path, _ := strings.Cut(rest, "/")
		a.Protocol, a.Host = m.Protocol, host
		if path != "" && (m.path == nil || !m.path(&a, path)) {
			return Address{}, fmt.Errorf("invalid path in BMC address %q; omit the path, or use a form such as redfish://10.0.0.5/redfish/v1/Systems/1 or webhook+https://10.0.0.5/web-1", text)
		}
	}
	a.Host = strings.ToLower(a.Host)

	if host, port, err := net.SplitHostPort(a.Host); err == nil {
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 {
			return Address{}, invalidAddress(text)
		}
		a.Host, a.Port = host, int(number)
	} else if strings.HasPrefix(a.Host, "[") && strings.HasSuffix(a.Host, "]") {
		a.Host = a.Host[1 : len(a.Host)-1]
	}

	// A zone names an interface of one node, and any node may lead.
	if ip, err := netip.ParseAddr(a.Host); err == nil && ip.Zone() == "" {
		a.Host = ip.Unmap().String()
	} else if len(a.Host) > 253 || !hostName.MatchString(a.Host) {
		return Address{}, invalidAddress(text)
	}
	return a, nil
}

func invalidAddress(text string) error {
	return fmt.Errorf("invalid BMC address %q; use a form such as 10.0.0.5, bmc-7.example.com, ipmi://10.0.0.5, redfish://10.0.0.5:8443 or webhook+https://10.0.0.5/web-1", text)
}

var systemPath = lazyregexp.New(`^(?i:redfish(?:/v1(?:/Systems(?:/([a-z0-9_][a-z0-9_.:~-]*))?)?)?/?)?$`)

// readSystemPath takes the system that a path names. The paths above the systems name none.
func readSystemPath(a *Address, rest string) bool {
	match := systemPath.FindStringSubmatch(rest)
	if match != nil && match[1] != "" {
		a.System = "/redfish/v1/Systems/" + match[1]
	}
	return match != nil
}

// ParseStoredAddress also reads an address that was copied from a BMC's web page, with that page's path.
// Releases have stored such addresses.
func ParseStoredAddress(text string) (Address, error) {
	a, err := ParseAddress(text)
	rest, fromBrowser := strings.CutPrefix(strings.ToLower(strings.TrimSpace(text)), "https://")
	host, path, _ := strings.Cut(rest, "/")
	if err == nil || !fromBrowser || strings.HasPrefix(path, "redfish") {
		return a, err
	}
	return ParseAddress("https://" + host)
}

// SameAddress reports whether two stored addresses lead to one system, however they are written.
func SameAddress(one, other string) bool {
	a, errA := ParseStoredAddress(one)
	b, errB := ParseStoredAddress(other)
	if errA != nil || errB != nil {
		return one == other
	}
	return a.plain() == b.plain()
}

// plain drops what may be left unsaid. At their usual ports, Redfish and IPMI are one BMC.
func (a Address) plain() Address {
	usual := usualPort(a.Protocol)
	if usual != 0 && (a.Port == 0 || a.Port == int(usual)) {
		a.Protocol, a.Port = "", 0
	}
	return a
}
