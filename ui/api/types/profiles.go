package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// ProfileRequest is the body of POST /profiles.
type ProfileRequest struct {
	Name    string              `json:"name" maxLength:"64"`
	Kind    fleet.ProfileKind   `json:"kind" enum:"kernel,script,program,loader" doc:"Profile type: a kernel with initramfs, an iPXE script, a program run by the firmware, or a bootloader for Secure Boot machines"`
	Text    string              `json:"text,omitempty" maxLength:"200" doc:"A one-line description"`
	Kernel  *fleet.ProfileFile  `json:"kernel,omitempty"`
	Initrds []fleet.ProfileFile `json:"initrds,omitempty" maxItems:"16"`
	Args    string              `json:"args,omitempty" maxLength:"1024" doc:"Command line template for the kernel or program"`
	Script  string              `json:"script,omitempty" maxLength:"65536" doc:"iPXE script template"`
	BIOS    *fleet.ProfileFile  `json:"bios,omitempty"`
	UEFI    *fleet.ProfileFile  `json:"uefi,omitempty"`
	Files   []fleet.ProfileFile `json:"files,omitempty" maxItems:"16" doc:"Files that templates refer to as {{file:NAME}}; the contents of an ISO image are under {{tree:NAME}}"`
	Answers []fleet.AnswerFile  `json:"answers,omitempty" maxItems:"16" doc:"Templates rendered for each machine: preseed, kickstart, user-data"`
	Erases  *bool               `json:"erases,omitempty" doc:"Whether the profile may write to disk and therefore requires an approved plan. Defaults to true"`

	Replace bool `json:"replace,omitempty" doc:"Replace a different profile with this name. Otherwise the request fails with status 409"`
}

// Profile is what a machine can be booted into once.
type Profile struct {
	Name      string              `json:"name"`
	Kind      fleet.ProfileKind   `json:"kind" doc:"Boot profile type: agent, rescue, memtest, kernel, script or program"`
	Text      string              `json:"text"`
	BuiltIn   bool                `json:"built_in" doc:"Whether the profile is built in. Built-in profiles exist on every node and cannot be removed"`
	Erases    bool                `json:"erases"`
	Arch      string              `json:"arch,omitempty" doc:"CPU architecture of its kernel or UEFI program, such as amd64. Omitted if unknown"`
	Warnings  []string            `json:"warnings,omitempty" doc:"Answer files that its installer never gets. Only returned when the profile is saved"`
	Reports   bool                `json:"reports,omitempty" doc:"Whether its templates have the installed OS report its first boot"`
	Kernel    *fleet.ProfileFile  `json:"kernel,omitempty" doc:"Kernel file. File digests grant download access, so they are only returned to operators, for a single profile"`
	Initrds   []fleet.ProfileFile `json:"initrds,omitempty"`
	Args      string              `json:"args,omitempty" doc:"Command line template. Only returned to operators, for a single profile"`
	Script    string              `json:"script,omitempty" doc:"iPXE script template. Only returned to operators, for a single profile"`
	BIOS      *fleet.ProfileFile  `json:"bios,omitempty"`
	UEFI      *fleet.ProfileFile  `json:"uefi,omitempty"`
	Files     []fleet.ProfileFile `json:"files,omitempty"`
	Answers   []fleet.AnswerFile  `json:"answers,omitempty" doc:"Answer files. Their contents may include passwords, so they are only returned to operators, for a single profile"`
	Digest    string              `json:"digest" doc:"Digest of the profile, excluding its description"`
	By        string              `json:"by,omitempty"`
	CreatedAt time.Time           `json:"created_at,omitzero"`

	Presets []string `json:"presets,omitempty" doc:"Names of the presets that use the profile. Only returned for a single profile"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
}

// ProfileList is every profile, built-in ones first.
type ProfileList struct {
	Profiles []Profile `json:"profiles"`
}

// BootRequest requests a one-time boot: the body of POST /machines/{id}/boot.
type BootRequest struct {
	Profile       string   `json:"profile" maxLength:"64"`
	Digest        string   `json:"digest,omitempty" maxLength:"64" doc:"Expected digest of the boot profile. If specified, the request fails if the profile has changed"`
	Disk          string   `json:"disk,omitempty" maxLength:"256" doc:"Serial or WWN of the disk that may be erased. If omitted, the disk is selected the same way as for an install"`
	PlanHash      string   `json:"plan_hash,omitempty" maxLength:"64" doc:"Hash of the reviewed plan. Required if the profile erases disks"`
	ConfirmSerial string   `json:"confirm_serial,omitempty" maxLength:"128" doc:"To confirm data loss, send the last 4 characters of the disk serial in the preview's confirm field. Required if that field is not empty"`
	OverCap       bool     `json:"over_cap,omitempty" doc:"Approve without a second approver even if the policy's approval cap is exceeded. Applies to this request only (admins only)"`
	Notes         string   `json:"notes,omitempty" maxLength:"4096"`
	Restart       bool     `json:"restart,omitempty" doc:"Reboot the machine if it is running. If the profile erases disks, the plan is approved before the reboot, based on the machine's last inventory"`
	AlsoDisks     []string `json:"also_disks,omitempty" maxItems:"8" doc:"Serials or WWNs of additional disks that may be erased"`
	ShownPower
}

// BootPreview is a dry run of a one-time boot.
type BootPreview struct {
	Profile Profile `json:"profile"`
	Preview
	RestartAsked bool `json:"restart_asked,omitempty" doc:"Whether the first approver requested a reboot"`
	ChosenDisks  int  `json:"chosen_disks,omitempty" doc:"Number of disks selected for the boot profile, which are listed first in the plan. Any other disks are listed because the installer may also erase them"`
}

// NextBoot is a pending one-time boot.
type NextBoot struct {
	Profile       string          `json:"profile"`
	Erases        bool            `json:"erases"`
	By            string          `json:"by"`
	At            time.Time       `json:"at"`
	Expires       time.Time       `json:"expires"`
	Restart       bool            `json:"restart,omitempty"`
	Waits         string          `json:"waits" doc:"Description of what the boot request is waiting for"`
	Disk          string          `json:"disk,omitempty" doc:"Serial or WWN of the disk that the profile may erase"`
	Disks         []string        `json:"disks,omitempty" doc:"All disks that the profile may erase"`
	PlanHash      string          `json:"plan_hash,omitempty"`
	FirstApproval *fleet.Approval `json:"first_word,omitempty" doc:"Details of the first of two required approvals. Present while the second approval is pending"`
	Approval      *fleet.Approval `json:"approval,omitempty"`
	CheckedAt     time.Time       `json:"checked_at,omitzero" doc:"When the agent confirmed that the approved plan is still valid"`
}

// LastBoot is the profile that a machine booted last.
type LastBoot struct {
	Profile string        `json:"profile"`
	Erases  bool          `json:"erases"`
	By      string        `json:"by"`
	At      time.Time     `json:"at" doc:"When the profile's boot script was sent to the machine"`
	Disk    string        `json:"disk,omitempty" doc:"Serial or WWN of the disk that the profile was allowed to erase"`
	Disks   []string      `json:"disks,omitempty" doc:"All disks that the profile was allowed to erase"`
	CameUp  *fleet.CameUp `json:"came_up,omitempty" doc:"First-boot report from the OS, if any"`
}
