package fleet

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// storedSpec is a Spec as the log and snapshots hold it. Snapshot.Digest covers these bytes, so the
// fields up to Network keep their names and order. Any other setting travels in Settings.
type storedSpec struct {
	OSType        string            `json:"os_type"`
	OSVersion     string            `json:"os_version,omitempty"`
	DiskLayout    DiskLayout        `json:"disk_layout"`
	NetworkConfig NetworkConfig     `json:"network_config"`
	UserData      string            `json:"user_data,omitempty"`
	Tags          map[string]string `json:"tags,omitempty"`
	Network       *NetworkForm      `json:"network,omitempty"`

	Preset   string   `json:"preset,omitempty"`
	Settings Settings `json:"settings,omitzero"`

	Reinstall *planning.Reinstall `json:"reinstall,omitempty"`
	Overrides []string            `json:"overrides,omitempty"`
}

// DiskLayout holds the settings of the disk, as the JSON of a task groups them.
type DiskLayout struct {
	Disk     string `json:"disk,omitempty"`
	KeepRoot bool   `json:"keep_root_size,omitempty"`
}

// NetworkConfig holds what the installed system is told about itself, as the JSON of a task groups it.
type NetworkConfig struct {
	Hostname string   `json:"hostname,omitempty"`
	SSHKeys  []string `json:"ssh_keys,omitempty"`
	Config   string   `json:"config,omitempty"`
}

// ImageName joins a system and its version, which may be empty: "debian-12" for debian and 12.
func ImageName(osType, osVersion string) string {
	if osVersion == "" {
		return osType
	}
	return osType + "-" + osVersion
}

// OSType is the name of the image without OSVersion.
func (sp Spec) OSType() string {
	if sp.OSVersion == "" {
		return sp.Image
	}
	return strings.TrimSuffix(sp.Image, "-"+sp.OSVersion)
}

// Groups returns the settings that the JSON of a task has in groups.
func (sp Spec) Groups() (DiskLayout, NetworkConfig) {
	return DiskLayout{Disk: sp.Disk, KeepRoot: sp.KeepRoot},
		NetworkConfig{Hostname: sp.Hostname, SSHKeys: sp.SSHKeys, Config: sp.NetworkConfig}
}

func (sp Spec) stored() storedSpec {
	st := storedSpec{OSType: sp.OSType(), OSVersion: sp.OSVersion, UserData: sp.UserData, Tags: sp.Tags, Network: sp.Network, Preset: sp.Preset}
	st.DiskLayout, st.NetworkConfig = sp.Groups()
	rest := sp.Settings
	rest.Image, rest.Disk, rest.KeepRoot, rest.UserData = "", "", false, ""
	rest.SSHKeys, rest.Network, rest.NetworkConfig = nil, nil, ""
	st.Settings, st.Reinstall = rest, sp.Reinstall
	st.Overrides = sp.Overrides
	return st
}

func (st storedSpec) spec() Spec {
	sp := Spec{Settings: st.Settings, Hostname: st.NetworkConfig.Hostname, Tags: st.Tags, Preset: st.Preset, OSVersion: st.OSVersion, Reinstall: st.Reinstall}
	sp.Image, sp.UserData = ImageName(st.OSType, st.OSVersion), st.UserData
	sp.Disk, sp.KeepRoot = st.DiskLayout.Disk, st.DiskLayout.KeepRoot
	sp.SSHKeys, sp.Network, sp.NetworkConfig = st.NetworkConfig.SSHKeys, st.Network, st.NetworkConfig.Config
	sp.Overrides = st.Overrides
	return sp
}

// storedField is the name that a stored refusal has for a field of a spec.
func storedField(field string) string {
	switch field {
	case "image":
		return "os_type"
	case "disk":
		return "disk_layout.disk"
	case "network_config":
		return "network_config.config"
	}
	if field == "hostname" || strings.HasPrefix(field, "ssh_keys") {
		return "network_config." + field
	}
	return field
}

// atLevel drops what the nodes of a lower level do not read.
func (sp Spec) atLevel(level int) Spec {
	sp.Network = networkAtLevel(sp.Network, level)
	if level < LevelHistory {
		sp.Profile, sp.AlsoDisks = "", nil
	}
	if level < LevelDefaults {
		sp.SkipClear = false
	}
	if level < LevelVerified {
		sp.AllowUnencrypted = false
	}
	if level < LevelObserved {
		sp.Overrides = nil
	}
	if level < LevelHosts && sp.Reinstall != nil {
		known := *sp.Reinstall
		known.AnyOS = false
		sp.Reinstall = &known
	}
	if level < LevelPlans {
		sp.Reinstall, sp.EraseCommand = nil, ""
	}
	if level >= LevelConsent {
		return sp
	}
	st := sp.stored()
	st.Preset, st.Settings = "", Settings{}
	return st.spec()
}

// MarshalJSON writes the stored shape.
func (sp Spec) MarshalJSON() ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false) // the encoder that called decides
	err := enc.Encode(sp.stored())
	return out.Bytes(), err
}

// UnmarshalJSON reads the stored shape.
func (sp *Spec) UnmarshalJSON(data []byte) error {
	var st storedSpec
	if err := json.Unmarshal(data, &st); err != nil {
		return err
	}
	*sp = st.spec()
	return nil
}
