package wire

// Door is a way to start the agent without netboot. Its values are stored, and appear on command lines.
type Door string

// The ways to start the agent without netboot.
const (
	DoorMedium       Door = "medium"        // a user has inserted the boot ISO
	DoorVirtualMedia Door = "virtual-media" // the BMC has attached the boot ISO
	DoorSSH          Door = "ssh"           // the running system has started the agent by kexec
)

// IsMedium reports whether the firmware has booted an ISO.
func (d Door) IsMedium() bool { return d == DoorMedium || d == DoorVirtualMedia }

// KexecPath is where a node has ARCH/kernel, ARCH/initrd and ARCH/drivers for a running system, over TLS.
const KexecPath = "/kexec/"

// BootDrivers is the JSON of ARCH/drivers: the boot image's modules, each with the modalias patterns of its devices.
type BootDrivers map[string][]string

// SkipPCIArg, on the kernel command line, lists the addresses of PCI functions that the agent loads no driver for.
const SkipPCIArg = "lpmos.skip_pci"

// An agent with RelayKeyArg on its kernel command line dials no node. It waits for a relay: see package tunnel.
const (
	RelayKeyArg  = "lpmos.relay_key"  // the secret that both ends prove; set by the node
	RelayPortArg = "lpmos.relay_port" // where the agent listens; set by the takeover, to the SSH session's port
	// RelayAddressArg is the leased address of the SSH session. The agent also listens there if it gets another lease.
	RelayAddressArg = "lpmos.relay_address"
	// RelayNode is the node's URL for such an agent. It is never resolved.
	RelayNode = "https://relay.lpmos.internal"
)

// The command line and "lpmos-agent --takeover" talk in lines of JSON, through ssh. The agent begins with
// TakeoverGreeting, and then answers each request.
const TakeoverGreeting = "lpmos-agent takeover 1"

// TakeoverRequest has the agent look at the machine, and check that it could start the boot image there.
type TakeoverRequest struct {
	Nodes []string `json:"nodes"`
	Pin   string   `json:"pin"`
	Time  int64    `json:"time"` // the node's, in seconds since 1970
	// Relay says that the machine needs no route to a node. Nodes is ignored, the uplink is that of the SSH session,
	// and the boot image comes through that session: see TakeoverAnswer.Fetch.
	Relay bool `json:"relay,omitempty"`
	// FollowsLease is added by a relay that can wait for the new OS at another address: see RelayAddressArg.
	FollowsLease bool `json:"follows_lease,omitempty"`
	// Start, if set, has it shut the system down and do so.
	Start *TakeoverStart `json:"start,omitempty"`
}

// TakeoverStart is what has been approved.
type TakeoverStart struct {
	InventoryHash string     `json:"inventory_hash"`
	Disks         []PlanDisk `json:"disks"`
	Uplink        Uplink     `json:"uplink"`
	Args          string     `json:"args"` // the kernel's command line, with the code
}

// TakeoverAnswer has either a Refusal, after which nothing has changed, or the rest.
type TakeoverAnswer struct {
	Refusal   string    `json:"refusal,omitempty"`
	Hostname  string    `json:"hostname,omitempty"`
	IP        string    `json:"ip,omitempty"`
	Node      string    `json:"node,omitempty"` // that has answered
	Inventory Inventory `json:"inventory"`
	// Notes tell the user about hardware that the inventory leaves out.
	Notes []string `json:"notes,omitempty"`
	// BareRoot says that / is a whole disk with neither a partition table nor boot code, so something outside the
	// disk boots this OS.
	BareRoot bool `json:"bare_root,omitempty"`
	// Unreachable comes with a Refusal: no node can be reached directly, but a relay would work.
	Unreachable bool `json:"unreachable,omitempty"`
	// Fetch, alone in a line, asks for a file below KexecPath. The answer follows once tunnel.SendFile has sent it.
	Fetch string `json:"fetch,omitempty"`
}
