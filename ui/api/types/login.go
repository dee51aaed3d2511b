package types

// Login says how to get into an installed machine.
type Login struct {
	User    string `json:"user,omitempty" doc:"Login username. Omitted if unknown or if the OS has no login"`
	Address string `json:"address,omitempty"`
	Port    int    `json:"port,omitempty" doc:"SSH port, if not 22"`
	Text    string `json:"text" doc:"SSH command, or the reason SSH is unavailable"`
	NoSSH   bool   `json:"no_ssh,omitempty" doc:"Whether SSH is unavailable. If true, the text field gives the reason"`

	HostKeys       []string `json:"host_keys,omitempty" doc:"SSH host keys reported at first boot, each as a key type and base64 data"`
	Fingerprints   []string `json:"fingerprints,omitempty" doc:"Type and fingerprint of each SSH host key reported at first boot"`
	KeysUnverified bool     `json:"keys_unverified,omitempty" doc:"Whether the host keys are unverified: after an install with --relay, they were scanned from the SSH port instead of being reported by the OS"`
}

// KnownHosts are the SSH host keys of installed machines.
type KnownHosts struct {
	Machines []KnownHost `json:"machines"`
	WhyNone  string      `json:"why_none,omitempty" doc:"Why the filter matched no machines"`
}

// KnownHost is one of them.
type KnownHost struct {
	Name  string   `json:"name"`
	Hosts []string `json:"hosts" doc:"Hostnames and IP addresses of the machine"`
	Keys  []string `json:"keys,omitempty" doc:"SSH host keys. Omitted if the machine reported none"`

	KeysUnverified bool `json:"keys_unverified,omitempty" doc:"Whether the host keys are unverified: after an install with --relay, they were scanned from the SSH port instead of being reported by the OS"`
}
