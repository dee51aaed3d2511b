package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Power says how a machine is switched, and what is known about its power.
type Power struct {
	Driver    string    `json:"driver" enum:"redfish,ipmi,bmc,wol,button,webhook" doc:"Power control method. The value bmc means that the BMC has not responded yet, and button means that power must be controlled manually"`
	State     string    `json:"state" enum:"on,off,unknown"`
	CheckedAt time.Time `json:"checked_at,omitzero" doc:"When the power state was last recorded. Polls that find no change do not update this time"`
	Doing     string    `json:"doing,omitempty" doc:"Current step of the power request in progress"`
	Switching bool      `json:"switching,omitempty" doc:"Whether a request to power the machine on or off, or to reboot it, is in progress"`
	Problem   string    `json:"problem,omitempty" doc:"Why the last request or poll failed"`
	Hint      string    `json:"hint,omitempty" doc:"Suggested fix for the problem"`
	Kind      string    `json:"kind,omitempty" doc:"Problem type: password, unreachable, disconnected, certificate, override, busy, refused, setup, identity, timeout or netboot"`
	Light     bool      `json:"light,omitempty" doc:"Whether the identify LED was turned on"`

	Identity   string `json:"identity,omitempty" doc:"Model and serial number reported by the BMC"`
	Unverified bool   `json:"unverified,omitempty" doc:"Whether the BMC could not be verified as belonging to this machine. If true, requests that shut down the machine must include the shutdowns field as confirmation"`
	Critical   bool   `json:"critical,omitempty" doc:"Whether the BMC reports the machine's health as Critical"`

	FailedAction string `json:"failed_action,omitempty" enum:"on,off,cycle" doc:"Power action that has failed, if that failure can be dismissed"`

	Account *BMCAccount `json:"account,omitempty"`
}

// PowerRequest is the body of POST /machines/{id}/power.
type PowerRequest struct {
	Action  string `json:"action" enum:"status,on,off,cycle,identify,identify_off"`
	Hard    bool   `json:"hard,omitempty" doc:"For the off and cycle actions: skip the graceful shutdown"`
	Netboot bool   `json:"netboot,omitempty" doc:"For the on and cycle actions: boot from the network once"`

	Shutdowns     *int    `json:"shutdowns,omitempty" minimum:"0" doc:"For the off and cycle actions: send 1 to confirm shutting down the machine. Optional unless the policy requires it or the BMC is unverified"`
	Erases        *string `json:"erases,omitempty" maxLength:"64" doc:"For the on and cycle actions: the approved install that may start when the machine boots. Send the machine's approved_install.plan_hash value, or an empty string to allow none"`
	CancelInstall bool    `json:"cancel_install,omitempty" doc:"For the on and cycle actions: cancel the machine's approved install instead of starting it"`
}

// OneMachineAtATime refuses emergency access to a selection of machines.
const OneMachineAtATime = "this site is disconnected, and emergency access works on one machine at a time; specify a single machine"

// BMCChange is the body of PUT /machines/{id}/bmc. Fields that are absent stay as they are.
type BMCChange struct {
	Address  *string `json:"address,omitempty" maxLength:"256" doc:"BMC address: an IP address, hostname, ipmi://HOST, redfish://HOST, webhook+https://HOST/PATH, or wol for Wake-on-LAN. The password and the pinned certificate are not used at a new address, but are restored with the username if the old address is set again. An empty address deletes them"`
	User     *string `json:"user,omitempty" maxLength:"256" doc:"BMC username. Leave empty to use the BMC network's username"`
	Password *string `json:"password,omitempty" maxLength:"256" doc:"BMC password (write-only). Leave empty to use the BMC network's password, and to delete the settings kept for earlier addresses"`
	Pin      *string `json:"pin,omitempty" maxLength:"256" doc:"Fingerprint of the BMC certificate to trust, such as the seen_pin value from GET /machines/{id}/bmc. If empty, the next certificate that the BMC presents is trusted"`
}

// MachineBMC is the answer to GET and PUT /machines/{id}/bmc.
type MachineBMC struct {
	Address     string `json:"address"`
	User        string `json:"user"`
	HasPassword bool   `json:"has_password" doc:"Whether the BMC has its own password instead of using the BMC network's password"`
	Pin         string `json:"pin,omitempty" doc:"Fingerprint of the BMC's trusted TLS certificate"`
	SeenPin     string `json:"seen_pin,omitempty" doc:"Fingerprint of an untrusted certificate that the BMC now presents, or the BMC's identity if it does not match the machine. To accept it, send this value in the pin field"`
	Claimed     string `json:"claimed,omitempty" doc:"BMC address reported by the machine. To use it, send this value in the address field of PUT /machines/{id}/bmc"`

	Says  *fleet.BMCIdentity `json:"says,omitempty" doc:"Machine identity reported by the BMC"`
	Vouch string             `json:"vouch,omitempty" doc:"Returned if the BMC is not verified as belonging to this machine. To confirm that it does, send this value in the pin field of PUT /machines/{id}/bmc"`

	Kept *KeptBMCSettings `json:"kept,omitempty" doc:"Returned if a password or pinned certificate is kept for an earlier address"`
}

// KeptBMCSettings lists the earlier BMC addresses of a machine.
type KeptBMCSettings struct {
	Addresses []string `json:"addresses" doc:"Earlier BMC addresses, oldest first. Setting one again restores its username, password and pinned certificate"`
}

// BMCNetworkChange is the body of PUT /bmc-networks. Fields that are absent stay as they are.
type BMCNetworkChange struct {
	Network  string  `json:"network" maxLength:"64" doc:"Network in CIDR notation, such as 10.0.9.0/24"`
	User     *string `json:"user,omitempty" maxLength:"256"`
	Password *string `json:"password,omitempty" maxLength:"256" doc:"Default password for BMCs in this network (write-only)"`
	Replace  bool    `json:"replace,omitempty" doc:"Replace the username or password that the network has. Otherwise a different value fails with status 409"`
}

// BMCNetwork is a network in which BMCs may be contacted.
type BMCNetwork struct {
	Network     string `json:"network"`
	User        string `json:"user"`
	HasPassword bool   `json:"has_password"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
}

// BMCNetworkList is the answer to GET /bmc-networks.
type BMCNetworkList struct {
	Networks []BMCNetwork `json:"networks"`
}
