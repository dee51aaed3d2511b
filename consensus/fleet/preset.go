package fleet

// Preset is a named set of install settings.
type Preset struct {
	Name    string `json:"name"`
	Default bool   `json:"default,omitempty"` // at most one is
	Settings
}

// Settings say how to install any number of machines.
type Settings struct {
	Image    string   `json:"image,omitempty"`
	Disk     string   `json:"disk,omitempty"` // as in DiskLayout
	KeepRoot bool     `json:"keep_root_size,omitempty"`
	SSHKeys  []string `json:"ssh_keys,omitempty"`
	UserData string   `json:"user_data,omitempty"`
	// Names is a pattern for host names: web-{01..40}, or {role}-{rack}-{unit} from labels.
	Names string `json:"names,omitempty"`
	// Network and NetworkConfig, cloud-init's YAML, exclude each other. Without either, DHCP is used.
	Network       *NetworkForm `json:"network,omitempty"`
	NetworkConfig string       `json:"network_config,omitempty"`
}

// NetworkForm describes a network setup without naming one machine's cards or address.
type NetworkForm struct {
	Cards   []string `json:"cards,omitempty"`  // "boot", a place counted from "1", or a MAC
	Bond    string   `json:"bond,omitempty"`   // the mode, for several cards
	VLAN    int      `json:"vlan,omitempty"`   // 0 for none
	Static  bool     `json:"static,omitempty"` // use the address in the machine's record, not DHCP
	Gateway string   `json:"gateway,omitempty"`
	DNS     []string `json:"dns,omitempty"`
}

type (
	// PutPreset adds or replaces a preset. The result is a *Preset.
	PutPreset struct{ Preset Preset }

	// DeletePreset deletes a preset. Tasks made from it keep their settings.
	DeletePreset struct{ Name string }
)

func (b PutPreset) apply(s *State, c Command) (any, error)    { return nil, nil }
func (b DeletePreset) apply(s *State, c Command) (any, error) { return nil, nil }

// Preset by name, or nil.
func (s *State) Preset(name string) *Preset { return s.presets[name] }

// Presets sorted by name.
func (s *State) Presets() []*Preset { return sorted(s.presets) }
