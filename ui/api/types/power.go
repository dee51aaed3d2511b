package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Power says how a machine is switched, and what is known about its power.
type Power struct {
	Driver    string    `json:"driver" enum:"redfish,ipmi,bmc,wol,button,webhook" doc:"Power driver. bmc means that the BMC has not responded yet, and button means manual power control"`
	State     string    `json:"state" enum:"on,off,unknown"`
	CheckedAt time.Time `json:"checked_at,omitzero" doc:"When the power state was last recorded. Polls that find no change do not update this time"`
	Doing     string    `json:"doing,omitempty" doc:"Current step of the power request in progress"`
	Switching bool      `json:"switching,omitempty" doc:"Whether the request in progress changes the power state. If so, state is kept up to date"`
	Problem   string    `json:"problem,omitempty" doc:"Why the last request or poll failed"`
	Hint      string    `json:"hint,omitempty" doc:"Suggested fix for the problem"`
	Kind      string    `json:"kind,omitempty" doc:"Problem type: password, unreachable, disconnected, certificate, override, busy, refused, setup, identity, timeout or netboot"`
	Light     bool      `json:"light,omitempty" doc:"Whether the identify LED was turned on"`

	Identity   string `json:"identity,omitempty" doc:"Model and serial number reported by the BMC"`
	Unverified bool   `json:"unverified,omitempty" doc:"Whether the BMC could not be verified as belonging to this machine. If so, requests must confirm the number of shutdowns"`
	Critical   bool   `json:"critical,omitempty" doc:"Whether the BMC reports the machine's health as Critical"`

	Account *BMCAccount `json:"account,omitempty"`
}

// PowerRequest is the body of POST /machines/{id}/power.
type PowerRequest struct {
	Action  string `json:"action" enum:"status,on,off,cycle,identify,identify_off"`
	Hard    bool   `json:"hard,omitempty" doc:"For off and cycle: skip the graceful shutdown"`
	Netboot bool   `json:"netboot,omitempty" doc:"For on and cycle: boot from the network once"`

	Shutdowns     *int    `json:"shutdowns,omitempty" minimum:"0" doc:"Set to 1 for off and cycle. Validated if present, and may be required by the policy"`
	Erases        *string `json:"erases,omitempty" maxLength:"64" doc:"For on and cycle: the plan_hash of the approved_install you reviewed, or empty if there was none. No other install is started"`
	CancelInstall bool    `json:"cancel_install,omitempty" doc:"For on and cycle: cancel the approved install instead of starting it"`
}

// OneMachineAtATime refuses emergency access to a selection of machines.
const OneMachineAtATime = "this site is disconnected, and emergency access works on one machine at a time; specify a single machine"

// BMCChange is the body of PUT /machines/{id}/bmc. Fields that are absent stay as they are.
type BMCChange struct {
	Address  *string `json:"address,omitempty" maxLength:"256" doc:"IP address, hostname, ipmi://HOST, redfish://HOST, webhook+https://HOST/PATH, or wol for Wake-on-LAN. Changing the address clears the pin and password"`
	User     *string `json:"user,omitempty" maxLength:"256" doc:"BMC username. Leave empty to use the BMC network's username"`
	Password *string `json:"password,omitempty" maxLength:"256" doc:"BMC password (write-only). Leave empty to use the BMC network's password"`
	Pin      *string `json:"pin,omitempty" maxLength:"256" doc:"Fingerprint of the certificate to trust, such as the seen_pin value. If empty, the next certificate presented is trusted"`
}

// MachineBMC is the answer to GET and PUT /machines/{id}/bmc.
type MachineBMC struct {
	Address     string `json:"address"`
	User        string `json:"user"`
	HasPassword bool   `json:"has_password" doc:"Whether the BMC has its own password instead of using the BMC network's password"`
	Pin         string `json:"pin,omitempty" doc:"The fingerprint of the trusted certificate"`
	SeenPin     string `json:"seen_pin,omitempty" doc:"Fingerprint of an untrusted certificate that the BMC now presents, or a BMC identity that does not match the machine"`
	Claimed     string `json:"claimed,omitempty" doc:"BMC address reported by the machine. To confirm it, set address to this value"`

	Says  *fleet.BMCIdentity `json:"says,omitempty" doc:"Machine identity reported by the BMC"`
	Vouch string             `json:"vouch,omitempty" doc:"Set pin to this value to confirm that an unverified BMC belongs to this machine"`
}

// BMCNetworkChange is the body of PUT /bmc-networks. Fields that are absent stay as they are.
type BMCNetworkChange struct {
	Network  string  `json:"network" maxLength:"64" doc:"Network in CIDR notation, such as 10.0.9.0/24"`
	User     *string `json:"user,omitempty" maxLength:"256"`
	Password *string `json:"password,omitempty" maxLength:"256" doc:"Default password for BMCs in this network (write-only)"`
}

// BMCNetwork is a network in which BMCs may be contacted.
type BMCNetwork struct {
	Network     string `json:"network"`
	User        string `json:"user"`
	HasPassword bool   `json:"has_password"`
}

// BMCNetworkList is the answer to GET /bmc-networks.
type BMCNetworkList struct {
	Networks []BMCNetwork `json:"networks"`
}
