package bmc

import (
	"cmp"
	"encoding/json"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// Claims are the IDs in a service root. Nothing verifies them.
type Claims struct {
	Serial string `json:"serial,omitempty"` // of the server
	MAC    string `json:"mac,omitempty"`    // of the BMC
	UUID   string `json:"uuid,omitempty"`   // Lenovo gives the server's, and Supermicro's ends in the BMC's MAC
}

// iloHostname is the factory hostname, which contains the serial number.
var iloHostname = lazyregexp.New(`^ILO([[:alnum:]][\w-]*)`)

func claimsOf(serviceRoot []byte) Claims {
	type ilo struct{ Manager []struct{ HostName string } }
	var root struct {
		UUID string
		Oem  struct {
			Dell    struct{ ServiceTag, ManagerMACAddress string }
			Hpe, Hp ilo
		}
	}
	_ = json.Unmarshal(serviceRoot, &root) // a property of the wrong type counts as missing
	c := Claims{Serial: oneLine(root.Oem.Dell.ServiceTag), UUID: oneLine(root.UUID)}
	c.MAC, _ = wire.ParseMAC(root.Oem.Dell.ManagerMACAddress) // empty if invalid
	for _, manager := range append(root.Oem.Hpe.Manager, root.Oem.Hp.Manager...) {
		if match := iloHostname.FindStringSubmatch(manager.HostName); match != nil {
			c.Serial = cmp.Or(c.Serial, oneLine(match[1]))
		}
	}
	if quirks.Placeholder(c.Serial) {
		c.Serial = ""
	}
	return c
}
