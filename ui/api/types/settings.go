package types

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// SettingsView is what a review shows of install settings.
type SettingsView struct {
	Hash          string             `json:"hash" doc:"The settings_hash of the rows that get these settings"`
	Preset        string             `json:"preset,omitempty"`
	Image         string             `json:"image"`
	EraseOthers   wire.EraseMethod   `json:"erase_others,omitempty" doc:"The method by which the other disks are emptied"`
	Mirror        bool               `json:"mirror,omitempty" doc:"The system is put on two disks"`
	Data          []fleet.DataDisks  `json:"data,omitempty"`
	OldData       fleet.OldData      `json:"old_data,omitempty" enum:"keep,erase" doc:"What becomes of the data disks of an earlier install"`
	FastBoot      bool               `json:"fast_boot,omitempty" doc:"A fast boot is asked for. Each plan says whether its machine gets one"`
	Keys          []KeyView          `json:"keys,omitempty"`
	NetworkText   string             `json:"network_text" doc:"The network in one line"`
	Network       *fleet.NetworkForm `json:"network,omitempty"`
	NetworkConfig string             `json:"network_config,omitempty"`
	UserData      string             `json:"user_data,omitempty"`
	UserDataNote  string             `json:"user_data_note,omitempty" doc:"Present if the user data may grant access that keys does not list"`
	Login         string             `json:"login" doc:"The user to log in as, in words"`
	Notes         []string           `json:"notes,omitempty" doc:"In the review of a batch: the notes that all plans with these settings share"`
}

// KeyView is a public key as people compare it.
type KeyView struct {
	Comment     string `json:"comment"`
	Fingerprint string `json:"fingerprint" doc:"As ssh-keygen -l prints it"`
	InUserData  bool   `json:"in_user_data,omitempty"`
}

// InstalledWith is what everybody may see of how a machine was installed.
type InstalledWith struct {
	Preset      string `json:"preset,omitempty"`
	NetworkText string `json:"network_text"`
}
