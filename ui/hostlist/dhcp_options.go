package hostlist

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// ServerOptions are the DHCP options that another server sends. The keys are those of LPMOS's settings, such as
// router, lease_time or option.150, or the server's own name for an option whose number is unknown. Lists are
// comma-separated, and a lease time is in seconds. An empty value means that the file turns the option off.
type ServerOptions map[string]string

// NotEvaluated is the value of an option that the old server computes for each request.
const NotEvaluated = "(not evaluated)"

// maxOptionValue is far more than fits a DHCP option. It bounds the work for values that every host inherits.
const maxOptionValue = 1024

// settingKeys are the options that have a name in LPMOS.
var settingKeys = map[int]string{
	1: "netmask", 3: "router", 6: "dns", 12: "hostname", 15: "domain", 26: "mtu", 42: "ntp", 51: "lease_time",
	119: "search", 121: "routes",
}

// optionNames has ISC dhcpd's name for each common option, followed by those of dnsmasq and Kea if they differ.
var optionNames = map[int]string{
	1: "subnet-mask netmask", 2: "time-offset", 3: "routers router", 4: "time-servers",
	6: "domain-name-servers dns-server", 7: "log-servers log-server", 9: "lpr-servers lpr-server",
	12: "host-name hostname", 15: "domain-name", 17: "root-path", 19: "ip-forwarding ip-forward-enable",
	23: "default-ip-ttl default-ttl", 26: "interface-mtu mtu", 28: "broadcast-address broadcast",
	33: "static-routes static-route", 40: "nis-domain", 41: "nis-servers nis-server", 42: "ntp-servers ntp-server",
	43: "vendor-encapsulated-options vendor-encap", 44: "netbios-name-servers netbios-ns",
	46: "netbios-node-type netbios-nodetype", 51: "dhcp-lease-time lease-time", 58: "dhcp-renewal-time t1",
	59: "dhcp-rebinding-time t2", 60: "vendor-class-identifier vendor-class", 66: "tftp-server-name tftp-server",
	67: "bootfile-name boot-file-name", 69: "smtp-server", 100: "pcode posix-timezone", 101: "tcode tzdb-timezone",
	119: "domain-search", 121: "rfc3442-classless-static-routes classless-static-route", 150: "tftp-server-address",
}

var optionCodes = func() map[string]int {
	codes := map[string]int{}
	for code, names := range optionNames {
		for name := range strings.FieldsSeq(names) {
			codes[name] = code
		}
	}
	return codes
}()

// optionKey is the key in ServerOptions for an option's name or number.
func optionKey(name string) string {
	code, err := strconv.Atoi(strings.TrimSuffix(name, ".0"))
	if err != nil {
		code = optionCodes[strings.ToLower(name)]
	}
	switch {
	case code == 0:
		return fmt.Sprintf("%.80s", name)
	case settingKeys[code] != "":
		return settingKeys[code]
	}
	return "option." + strconv.Itoa(code)
}

// DescribeOption returns the usual name of a key of ServerOptions, and its number or 0.
func DescribeOption(key string) (name string, code int) {
	code, _ = strconv.Atoi(strings.TrimPrefix(key, "option.")) // other keys have no number in them
	for known, settingKey := range settingKeys {
		if key == settingKey {
			code = known
		}
	}
	switch {
	case key == "boot_file":
		return "filename", 0
	case key == "next_server":
		return "next-server", 0
	case optionNames[code] == "":
		return key, code
	}
	return strings.Fields(optionNames[code])[0], code
}

func holdsAddresses(key string) bool {
	return key == "router" || key == "dns" || key == "ntp" || key == "netmask" || key == "next_server"
}

// optionValue normalizes a value, so that equal lists are equal text.
func optionValue(key, text string) string {
	if len(text) > maxOptionValue {
		return NotEvaluated
	}
	if holdsAddresses(key) || key == "search" {
		return strings.Join(splitList(text), ",")
	}
	return text
}

// fromHex decodes bytes written as 0a:0:0:1 or 0A000001. It returns the text itself if the option's type is unknown.
func fromHex(key, text string) string {
	var data []byte
	for group := range strings.FieldsSeq(strings.NewReplacer(":", " ", ",", " ", "0x", "").Replace(text)) {
		decoded, err := hex.DecodeString(strings.Repeat("0", len(group)%2) + group)
		if err != nil {
			return text
		}
		data = append(data, decoded...)
	}
	if key == "hostname" || key == "domain" {
		return string(data)
	}
	if !holdsAddresses(key) || len(data)%4 != 0 {
		return text
	}
	var addresses []string
	for ; len(data) > 0; data = data[4:] {
		addresses = append(addresses, netip.AddrFrom4([4]byte(data)).String())
	}
	return strings.Join(addresses, ",")
}

// setDefault sets an option unless it is set or turned off already.
func (o ServerOptions) setDefault(key, value string) {
	if _, isSet := o[key]; !isSet {
		o[key] = value
	}
}
