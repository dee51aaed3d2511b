package bmc

import (
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// The protocols of a Target. Each is also the scheme of its addresses.
const (
	Redfish   = "redfish"
	IPMI      = "ipmi"
	WakeOnLAN = fleet.WakeOnLAN
)

// Method is a way to switch machines: a driver, with what the rest of LPMOS has to know about it.
type Method struct {
	Protocol string // as Target has it
	Alias    string // another scheme that means the same
	Driver   string // as Status.Protocol and the API have it
	Name     string // for people
	Port     uint16 // if the address names none
	Can      Abilities

	// Sessions says that it logs in with a user, and that machines behind one address have to take turns.
	Sessions bool
	// Broadcast says that it has no host: its address is the bare scheme.
	Broadcast bool

	// path reads what follows the host and its slash, and reports whether it is allowed. Without it, nothing is.
	path func(a *Address, rest string) bool
	open func(context.Context, Target, patience) (Driver, error)
}

// Abilities are what a driver can do besides switching on. A single BMC may still refuse any of them.
type Abilities struct{ Read, Off, Netboot, Light, Console bool }

var (
	everything    = Abilities{Read: true, Off: true, Netboot: true, Light: true, Console: true}
	allButConsole = Abilities{Read: true, Off: true, Netboot: true, Light: true}
)

// Methods lists every driver.
func Methods() []Method {
	return []Method{
		{Protocol: Redfish, Alias: "https", Driver: Redfish, Name: "Redfish", Port: 443, Can: everything, Sessions: true, path: readSystemPath, open: opener(openRedfish)},
		{Protocol: IPMI, Driver: IPMI, Name: "IPMI", Port: 623, Can: everything, Sessions: true, open: opener(openIPMI)},
		{Protocol: WebhookHTTPS, Driver: Webhook, Name: "webhook", Port: 443, Can: allButConsole, path: readHookPath, open: opener(openWebhook)},
		{Protocol: WebhookHTTP, Driver: Webhook, Name: "webhook", Port: 80, Can: allButConsole, path: readHookPath, open: opener(openWebhook)},
		{Protocol: WakeOnLAN, Driver: WakeOnLAN, Name: "Wake-on-LAN", Port: 9, Broadcast: true, open: opener(openWake)},
	}
}

// opener keeps the nil pointer of a failed login out of the interface.
func opener[D Driver](open func(context.Context, Target, patience) (D, error)) func(context.Context, Target, patience) (Driver, error) {
	return func(ctx context.Context, t Target, p patience) (Driver, error) {
		d, err := open(ctx, t, p)
		if err != nil {
			return nil, err
		}
		return d, nil
	}
}

// MethodOf returns the method that a machine's address chooses. An address that names none has only what
// Redfish and IPMI have in common.
func MethodOf(address string) Method {
	scheme, _, hasHost := strings.Cut(strings.ToLower(strings.TrimSpace(address)), "://")
	if m, ok := methodFor(scheme); ok && hasHost != m.Broadcast {
		return m
	}
	return unnamedMethod()
}

func unnamedMethod() Method {
	return Method{Can: everything, Sessions: true, open: openUnnamed}
}

func methodFor(scheme string) (Method, bool) {
	all := Methods()
	i := slices.IndexFunc(all, func(m Method) bool { return scheme == m.Protocol || scheme == m.Alias })
	if scheme == "" || i < 0 {
		return Method{}, false
	}
	return all[i], true
}

// NameOf returns what people call a driver, or "" if there is no such driver.
func NameOf(driver string) string {
	for _, m := range Methods() {
		if m.Driver == driver {
			return m.Name
		}
	}
	return ""
}
