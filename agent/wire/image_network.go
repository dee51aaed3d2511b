package wire

// ImageNetwork says how an image with cloud-init applies network settings. It has only what is certain, so the zero
// value stands for an image that could not be examined.
type ImageNetwork struct {
	Backend NetworkBackend `json:"backend,omitempty"`
	// MissingPackages are those that the backend needs for some settings.
	MissingPackages []string `json:"missing_packages,omitempty"`
	// NoBondsOrVLANs says that the image's cloud-init cannot write them for the backend.
	NoBondsOrVLANs bool `json:"no_bonds_or_vlans,omitempty"`
	// OverriddenBy is a file of cloud-init's that disables or replaces all network settings of the first-boot data.
	OverriddenBy string `json:"overridden_by,omitempty"`
}

// NetworkBackend is the program for which cloud-init converts the network settings.
type NetworkBackend string

// The values are stored.
const (
	BackendNetplan        NetworkBackend = "netplan"
	BackendIfupdown       NetworkBackend = "ifupdown"
	BackendNetworkManager NetworkBackend = "NetworkManager" // with keyfiles or sysconfig files
	BackendNetworkd       NetworkBackend = "systemd-networkd"
	BackendSysconfig      NetworkBackend = "sysconfig" // wicked or network-scripts
)

// These are the values of MissingPackages.
const (
	PackageNetTools   = "net-tools"        // routes under ifupdown
	PackageResolvconf = "resolvconf"       // DNS under ifupdown
	PackageIfenslave  = "ifenslave"        // bonds under ifupdown
	PackageResolved   = "systemd-resolved" // DNS under systemd-networkd, which netplan uses too
)
