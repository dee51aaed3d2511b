package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Power says how a machine is switched, and what is known about its power.
type Power struct {
	Driver    string    `json:"driver" enum:"redfish,ipmi,bmc,wol,button,webhook" doc:"bmc: one that has not answered yet; button: a person has to press it"`
	State     string    `json:"state" enum:"on,off,unknown"`
	CheckedAt time.Time `json:"checked_at,omitzero" doc:"When the state was last recorded; polls that find no change are not"`
	Doing     string    `json:"doing,omitempty" doc:"The current step, while a request runs"`
	Switching bool      `json:"switching,omitempty" doc:"That request switches the machine, and keeps the state current meanwhile"`
	Problem   string    `json:"problem,omitempty" doc:"Why the last request or poll failed"`
	Hint      string    `json:"hint,omitempty" doc:"What to do about the problem"`
	Kind      string    `json:"kind,omitempty" doc:"Of the problem: password, unreachable, disconnected, certificate, override, busy, refused, setup, identity, timeout or netboot"`
	Light     bool      `json:"light,omitempty" doc:"The identify light was switched on"`

	Identity   string `json:"identity,omitempty" doc:"The model and serial number that the BMC gives"`
	Unverified bool   `json:"unverified,omitempty" doc:"Nothing shows that the BMC is this machine's, so shutdowns have to be counted"`
	Critical   bool   `json:"critical,omitempty" doc:"The BMC calls the machine's health Critical"`

	Account *BMCAccount `json:"account,omitempty"`
}

// PowerRequest is the body of POST /machines/{id}/power.
type PowerRequest struct {
	Action  string `json:"action" enum:"status,on,off,cycle,identify,identify_off"`
	Hard    bool   `json:"hard,omitempty" doc:"For off and cycle: do not ask the system to shut down first"`
	Netboot bool   `json:"netboot,omitempty" doc:"For on and cycle: boot from the network once"`

	Shutdowns     *int    `json:"shutdowns,omitempty" minimum:"0" doc:"1 for off and cycle. It is checked if given, and the policy may demand it"`
	Erases        *string `json:"erases,omitempty" maxLength:"64" doc:"For on and cycle: the plan_hash of the approved_install that was shown, or empty if there was none. Any other is not started"`
	CancelInstall bool    `json:"cancel_install,omitempty" doc:"For on and cycle: cancel the approved install instead of starting it"`
}

// OneMachineAtATime refuses emergency access to a selection of machines.
const OneMachineAtATime = "this site is disconnected, and emergency access works on one machine at a time; name a single machine"

// BMCChange is the body of PUT /machines/{id}/bmc. Fields that are absent stay as they are.
type BMCChange struct {
	Address  *string `json:"address,omitempty" maxLength:"256" doc:"An address, a host name, ipmi://HOST, redfish://HOST, webhook+https://HOST/PATH, or wol for Wake-on-LAN. A new one drops the pin and the password"`
	User     *string `json:"user,omitempty" maxLength:"256" doc:"Empty for the network's"`
	Password *string `json:"password,omitempty" maxLength:"256" doc:"Never shown again; empty for the network's"`
	Pin      *string `json:"pin,omitempty" maxLength:"256" doc:"The certificate to trust, such as seen_pin; empty trusts the next one"`
}

// MachineBMC is the answer to GET and PUT /machines/{id}/bmc.
type MachineBMC struct {
	Address     string `json:"address"`
	User        string `json:"user"`
	HasPassword bool   `json:"has_password" doc:"It has its own, and does not use its network's"`
	Pin         string `json:"pin,omitempty" doc:"The fingerprint of the trusted certificate"`
	SeenPin     string `json:"seen_pin,omitempty" doc:"That of a different certificate, which the BMC shows now; or an identity that is not the machine's"`
	Claimed     string `json:"claimed,omitempty" doc:"The address that the machine reported; set it as address to confirm it"`

	Says  *fleet.BMCIdentity `json:"says,omitempty" doc:"What the BMC says about its machine"`
	Vouch string             `json:"vouch,omitempty" doc:"Set it as pin to say that a BMC which could not be verified is this machine's"`
}

// BMCNetworkChange is the body of PUT /bmc-networks. Fields that are absent stay as they are.
type BMCNetworkChange struct {
	Network  string  `json:"network" maxLength:"64" doc:"Such as 10.0.9.0/24"`
	User     *string `json:"user,omitempty" maxLength:"256"`
	Password *string `json:"password,omitempty" maxLength:"256" doc:"For BMCs without their own; never shown again"`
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
