package wire

// BMCAccount orders an agent to create an operator's account on its machine's BMC. An account with this
// name that is there already was made by an earlier order, and is set up again.
type BMCAccount struct {
	ID       string `json:"id"`      // of the request
	Address  string `json:"address"` // chooses the LAN channel
	User     string `json:"user"`
	Password string `json:"password"`
	// EnableIPMI allows switching on IPMI over LAN on that channel.
	EnableIPMI bool `json:"enable_ipmi,omitempty"`
}

// String leaves out the password.
func (a BMCAccount) String() string { return "BMC account of request " + a.ID }

// GoString is what %#v prints.
func (a BMCAccount) GoString() string { return a.String() }

// BMCAccountResult answers a BMCAccount: POST /api/v1/agent/bmc-account. Repeating it is harmless.
type BMCAccountResult struct {
	ID string `json:"id"`
	// Code is empty if the account is ready. Otherwise Message says why not, without the address, the
	// user or the password.
	Code    string `json:"code,omitempty"`
	Message string `json:"message,omitempty"`

	Slot        int  `json:"slot,omitempty"`
	EnabledIPMI bool `json:"enabled_ipmi,omitempty"` // the agent enabled IPMI over LAN
	NoConsole   bool `json:"no_console,omitempty"`   // the BMC did not allow the account serial over LAN
}

// Codes of a BMCAccountResult.
const (
	CodeNoBMC        = "no_bmc"        // the machine's system cannot talk to a BMC
	CodeOtherAddress = "other_address" // no LAN channel has the address
	CodeIPMIOff      = "ipmi_off"      // IPMI over LAN is disabled
	CodeNoFreeSlot   = "no_free_slot"
	CodeBMCRefused   = "bmc_refused" // or did not answer
)
