package types

// Login says how to get into an installed machine.
type Login struct {
	User    string `json:"user,omitempty" doc:"Absent if it is not known, or there is none"`
	Address string `json:"address,omitempty"`
	Port    int    `json:"port,omitempty" doc:"Of sshd, if it is not 22"`
	Text    string `json:"text" doc:"The ssh command, or why there is none"`
	NoSSH   bool   `json:"no_ssh,omitempty" doc:"There is no ssh command, and the text says why"`

	Fingerprints   []string `json:"fingerprints,omitempty" doc:"Of the SSH host keys that its first boot has reported, each after the key's type"`
	KeysUnverified bool     `json:"keys_unverified,omitempty" doc:"The keys were only read from its SSH port, after a relayed install"`
}

// KnownHosts are the SSH host keys of installed machines.
type KnownHosts struct {
	Machines []KnownHost `json:"machines"`
	WhyNone  string      `json:"why_none,omitempty" doc:"Why the filter matches no machine"`
}

// KnownHost is one of them.
type KnownHost struct {
	Name  string   `json:"name"`
	Hosts []string `json:"hosts" doc:"Its names and addresses"`
	Keys  []string `json:"keys,omitempty" doc:"Absent if it has reported none"`

	KeysUnverified bool `json:"keys_unverified,omitempty" doc:"The keys were only read from its SSH port, after a relayed install"`
}
