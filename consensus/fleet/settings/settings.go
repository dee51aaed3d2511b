// Package settings defines the options of an install or an erase, and the validation that does not depend on the
// machine. The state machine runs this validation, so changing what it accepts needs a new cluster level.
package settings

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// Settings say how to install or erase any number of machines. Presets, batches, tasks and the API all use
// this one type, and errors name its fields by their JSON names.
type Settings struct {
	Image string `json:"image,omitempty"`
	// Disk is a serial, a WWN, a path or a rule. Without it, planner/disk_default.go chooses.
	Disk     string   `json:"disk,omitempty"`
	KeepRoot bool     `json:"keep_root_size,omitempty"` // do not grow the root partition
	SSHKeys  []string `json:"ssh_keys,omitempty"`
	UserData string   `json:"user_data,omitempty"`
	// Names is a pattern for host names: web-{01..40}, or {role}-{rack}-{unit} from labels.
	Names string `json:"names,omitempty"`
	// Network and NetworkConfig, cloud-init's YAML, exclude each other. Without either, DHCP is used.
	Network       *NetworkForm `json:"network,omitempty"`
	NetworkConfig string       `json:"network_config,omitempty"`
	// EraseOthers is the method that an install uses to erase the machine's other disks.
	EraseOthers wire.EraseMethod `json:"erase_others,omitempty"`
	// Mirror puts the system on two disks. Disk then picks the pair.
	Mirror bool `json:"mirror,omitempty" doc:"Mirror the OS on two disks. The disk field selects the pair"`
	// Data are the disks for data, chosen in this order from those that the system leaves.
	Data []DataDisks `json:"data,omitempty" doc:"Data disk sets, selected in order from the disks that the OS does not use"`
	// OldData says what becomes of data disks that an earlier install made. Without it, they are kept.
	OldData OldData `json:"old_data,omitempty" enum:"keep,erase" doc:"Whether to keep or erase data disks from an earlier install. By default, they are kept"`
	// FastBoot has the agent start the new system by kexec, where the plan finds that possible.
	FastBoot bool `json:"fast_boot,omitempty" doc:"Boot the new OS with kexec (skips POST) where possible"`
	// AllowUnencrypted confirms one request. No preset has it, and no reinstall inherits it.
	AllowUnencrypted bool `json:"allow_unencrypted,omitempty" doc:"Confirm that an encrypted machine gets an unencrypted OS. Applies to one request, and is not allowed in a preset"`
	// SkipClear holds for one request too, because whoever sets it has to know what the disks have held.
	SkipClear bool `json:"skip_clear,omitempty" doc:"Do not overwrite used OS disks before an encrypted install, so their old data stays readable. Applies to one request, and is not allowed in a preset"`

	// Profile takes the place of Image, and AlsoDisks are its disks after the first. They need level 11.
	Profile   string   `json:"profile,omitempty" doc:"Boot profile whose installer writes the OS. Cannot be combined with image"`
	AlsoDisks []string `json:"also_disks,omitempty" maxItems:"8" doc:"Serials or WWNs of additional disks for the profile's installer"`

	// Erase is the method of a task that installs nothing. It excludes all settings above.
	Erase wire.EraseMethod `json:"erase,omitempty"`
	// EraseDisks are serials, WWNs, paths or rules. Without them, all disks in the machine are erased.
	EraseDisks []string `json:"erase_disks,omitempty"`
	// EraseCommand is what each of those disks gets. Without it, that is the best one that the disk offers.
	EraseCommand wire.EraseCommand `json:"erase_command,omitempty" doc:"Erase command for all disks, such as overwrite or sanitize_crypto. Defaults to the best command that each disk supports"`
}

// String names the image only, because user data may hold secrets.
func (set Settings) String() string   { return fmt.Sprintf("settings for image %q", set.Image) }
func (set Settings) GoString() string { return set.String() }

// Over fills in from base whatever is not set.
func (set Settings) Over(base Settings) Settings {
	if set.Network != nil || set.NetworkConfig != "" { // two ways to give one setting
		base.Network, base.NetworkConfig = nil, ""
	}
	if set.Profile != "" {
		base.Image = ""
	}
	if set.Image != "" || (set.Profile != "" && set.Profile != base.Profile) {
		base.Profile, base.AlsoDisks = "", nil
	}
	fields, baseFields := reflect.ValueOf(&set).Elem(), reflect.ValueOf(base)
	for i := range fields.NumField() {
		if isUnset(fields.Field(i)) {
			fields.Field(i).Set(baseFields.Field(i))
		}
	}
	return set
}

func isUnset(field reflect.Value) bool {
	if field.Kind() == reflect.Slice {
		return field.Len() == 0
	}
	return field.IsZero()
}

// Check refuses settings that no machine could use.
func (set Settings) Check() error {
	switch {
	case len(set.Image) > maxSetting:
		return refusal.Field("image", "image name %.70q is too long", set.Image)
	case len(set.Disk) > maxSetting:
		return refusal.Field("disk", "the disk rule is %d bytes, which exceeds the limit of %d", len(set.Disk), maxSetting)
	case len(strings.Join(set.SSHKeys, "\n")) > maxFirstBootFile:
		return refusal.Field("ssh_keys", "the SSH keys exceed the total limit of %d bytes", maxFirstBootFile)
	}
	_, err := ParseNames(set.Names)
	return cmp.Or(err, CheckDisk(set.Disk), set.CheckFirstBoot(), set.CheckErase(), set.CheckStorage(), set.CheckProfile())
}

// CheckFirstBoot refuses what cannot be handed to the installed system.
func (set Settings) CheckFirstBoot() error {
	for i, key := range set.SSHKeys {
		if strings.ContainsAny(key, "\r\n\x00") || len(key) > maxSSHKey || len(strings.Fields(key)) < 2 {
			return refusal.Field(fmt.Sprintf("ssh_keys[%d]", i), "invalid SSH key: use a single line in authorized_keys format")
		}
	}
	if len(set.UserData) > maxFirstBootFile {
		return refusal.Field("user_data", "the user data is %d bytes, which exceeds the limit of 65536", len(set.UserData))
	}
	if len(set.NetworkConfig) > maxFirstBootFile {
		return refusal.Field("network_config", "the network config is %d bytes, which exceeds the limit of 65536", len(set.NetworkConfig))
	}
	if set.Network == nil {
		return nil
	}
	if set.NetworkConfig != "" {
		return refusal.Field("network", "specify either network settings or a YAML network config, not both")
	}
	return set.Network.Check()
}

// Hash identifies what a review shows of the settings. The disk is left out: the plan names it.
func (set Settings) Hash() string {
	set.Disk = ""
	sum := sha256.Sum256([]byte(asJSON(set)))
	return hex.EncodeToString(sum[:])
}

func asJSON(set Settings) string {
	b, _ := json.Marshal(set) // it has only text, numbers and lists
	return string(b)
}
