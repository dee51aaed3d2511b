package bmc

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// Nothing in this file sends a user name or a password, so it may be aimed at hosts that nobody knows yet.

// searchPatience is short, because most addresses of a network are silent.
func searchPatience() patience { return patience{contact: 5 * time.Second, answer: 10 * time.Second} }

// Greeting is what a BMC tells anybody. Whoever has its address can say the same, except for the pin.
type Greeting struct {
	Says string // its vendor and product, or else its protocol
	Pin  string // Redfish only

	Claims   Claims
	LeasedTo string // the MAC to which the scanning node has leased the address
}

// PinAt returns the pin of the certificate at an address, or "" if there is none. It sends no request.
func PinAt(ctx context.Context, dial Dialer, at netip.AddrPort) string {
	t := newTransport(Target{Addr: at.Addr(), Port: int(at.Port()), Dial: dial}, searchPatience())
	conn, err := t.dial(ctx, "", "")
	if err != nil {
		return ""
	}
	_ = conn.Close()
	return *t.pin.Load()
}

// GreetRedfish reads the service root, and reports whether there is one.
func GreetRedfish(ctx context.Context, dial Dialer, at netip.AddrPort) (Greeting, bool) {
	t := newTransport(Target{Addr: at.Addr(), Port: int(at.Port()), Dial: dial}, searchPatience())
	defer t.http.CloseIdleConnections()
	s := redfishSession{transport: t, client: &http.Client{Transport: t, CheckRedirect: checkRedirect}}
	answer, err := s.request(ctx, http.MethodGet, rootPath, nil, nil)
	if httpStatus(err) == http.StatusNotFound {
		answer, err = s.request(ctx, http.MethodGet, strings.TrimSuffix(rootPath, "/"), nil, nil)
	}
	says := ""
	var claims Claims
	switch {
	case err == nil:
		says = describeRoot(answer.body)
		claims = claimsOf(answer.body)
	case httpStatus(err) == http.StatusUnauthorized:
		says = "web server that requires a login; may not be a BMC"
	}
	if says == "" {
		return Greeting{}, false
	}
	return Greeting{Says: says, Pin: *t.pin.Load(), Claims: claims}, true
}

// describeRoot returns "" for what is no service root.
func describeRoot(body []byte) string {
	var root struct {
		RedfishVersion, Vendor, Product string
		Systems                         link
	}
	_ = json.Unmarshal(body, &root) // a property of the wrong type counts as missing
	if root.RedfishVersion == "" && root.Systems.Path == "" {
		return ""
	}
	if strings.HasPrefix(root.Product, root.Vendor) {
		root.Vendor = ""
	}
	if name := oneLine(root.Vendor + " " + root.Product); name != "" {
		return name
	}
	return oneLine("Redfish " + root.RedfishVersion)
}

// GreetIPMI asks which logins a BMC takes, and reports whether one has answered.
func GreetIPMI(ctx context.Context, dial Dialer, at netip.AddrPort) (Greeting, bool) {
	conn, err := dial.dial(ctx, "udp", at)
	if err != nil {
		return Greeting{}, false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	answer, _ := askCapabilities(conn, searchPatience().contact)
	return Greeting{Says: "IPMI"}, isCapabilities(answer)
}

// isCapabilities tells the answer to askCapabilities from that of another service, or from an echo.
func isCapabilities(packet []byte) bool {
	const atClass, atFunction, atCommand = 3, 15, 19
	const classIPMI, appResponse, getCapabilities = 0x07, 0x07, 0x38
	if len(packet) <= atCommand {
		return false
	}
	return packet[atClass] == classIPMI && packet[atFunction]>>2 == appResponse && packet[atCommand] == getCapabilities
}
