package types

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// SettingsView is what a review shows of install settings.
type SettingsView struct {
	Hash          string             `json:"hash" doc:"Hash that identifies these settings. In a review, machines that use them have this value in their settings_hash field"`
	Preset        string             `json:"preset,omitempty"`
	Image         string             `json:"image"`
	EraseOthers   wire.EraseMethod   `json:"erase_others,omitempty" doc:"Erase method for disks that the install does not use"`
	Mirror        bool               `json:"mirror,omitempty" doc:"Whether the OS is mirrored across two disks"`
	Data          []fleet.DataDisks  `json:"data,omitempty"`
	OldData       fleet.OldData      `json:"old_data,omitempty" enum:"keep,erase" doc:"Whether to keep or erase data disks from a previous install"`
	FastBoot      bool               `json:"fast_boot,omitempty" doc:"Whether fast boot (kexec) is requested. Each plan shows whether the machine will use it"`
	Keys          []KeyView          `json:"keys,omitempty"`
	NetworkText   string             `json:"network_text" doc:"One-line summary of the network settings"`
	Network       *fleet.NetworkForm `json:"network,omitempty"`
	NetworkConfig string             `json:"network_config,omitempty"`
	UserData      string             `json:"user_data,omitempty"`
	UserDataNote  string             `json:"user_data_note,omitempty" doc:"Warning that the user data may grant access beyond the listed SSH keys, if applicable"`
	Login         string             `json:"login" doc:"Description of the login user"`
	Notes         []string           `json:"notes,omitempty" doc:"In a batch review, notes shared by all plans with these settings"`
}

// KeyView is a public key as people compare it.
type KeyView struct {
	Comment     string `json:"comment"`
	Fingerprint string `json:"fingerprint" doc:"Key fingerprint in ssh-keygen -l format"`
	InUserData  bool   `json:"in_user_data,omitempty"`
}

// InstalledWith is what everybody may see of how a machine was installed.
type InstalledWith struct {
	Preset      string `json:"preset,omitempty"`
	NetworkText string `json:"network_text"`
}

// Outdated says how a machine's OS lags behind its image and its preset.
type Outdated struct {
	OldImage string `json:"old_image,omitempty" doc:"Message that the installed image has been replaced by a newer build, or that the profile that installed the OS has changed. Omitted otherwise"`
	Drift    string `json:"drift,omitempty" doc:"Message that names the installed settings that differ from the preset. Omitted if there are none"`

	DriftPreset string `json:"drift_preset,omitempty" doc:"Name of the preset that drift refers to"`
}
