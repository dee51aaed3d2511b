package view

import (
	"cmp"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// setupText says what configures an image's system at its first boot.
func setupText(f *wire.ImageFacts) string {
	if f == nil || f.Version == 0 {
		return ""
	}
	text := "unknown"
	switch f.Config {
	case wire.ConfigCloudInit:
		text = "cloud-init"
	case wire.ConfigCoreOS, wire.ConfigFlatcar:
		text = "Ignition"
	case wire.ConfigTalos:
		text = "Talos"
	case wire.ConfigTalosMetal:
		text = "Talos (metal platform), which ignores LPMOS settings; use the Talos nocloud image"
	case wire.ConfigWindows:
		text = "Windows, which ignores LPMOS settings unless cloudbase-init is installed (not checked)"
	case wire.ConfigNone:
		text = "no first-boot tool, so the hostname, SSH keys and network settings will not be applied"
	}
	if f.ConfigNote != "" {
		text += ": " + f.ConfigNote
	}
	return text
}

const SampleLogin = "no login: the sample image has no OS"

// OwnLogin describes the login of a system that gets no account from LPMOS, and is empty for others.
func OwnLogin(config wire.Configurer) string {
	switch {
	case config.Talos():
		return "no login: Talos is managed through its API"
	case config.Silent():
		return "an existing account in the image"
	}
	return ""
}

// imageLogin says as whom one logs in to an image's system, unless user data names others.
func imageLogin(f *wire.ImageFacts) string {
	if f == nil || f.Version == 0 {
		return ""
	}
	return cmp.Or(OwnLogin(f.Config), f.User, "unknown")
}

// DefaultUsers are those of the distributions' own cloud images, for images whose user could not be read.
var DefaultUsers = map[string]string{"debian": "debian", "ubuntu": "ubuntu", "rocky": "rocky", "alma": "almalinux",
	"almalinux": "almalinux", "fedora": "fedora", "rhel": "cloud-user", "alpine": "alpine", "arch": "arch"}

// loginText says as whom one will log in. img may be nil.
func loginText(sp fleet.Spec, img *fleet.Image, missingVariables ...string) string {
	if sp.Profile != "" {
		return "root, unless the profile's answer files say otherwise"
	}
	img = cmp.Or(img, &fleet.Image{})
	facts := cmp.Or(img.Facts, &wire.ImageFacts{})
	if facts.IsSample() {
		return SampleLogin
	}
	if own := OwnLogin(facts.Config); own != "" {
		return own
	}
	var parts []string
	names, keepsDefault := cloudinit.Users(sp.UserData, len(sp.SSHKeys) > 0, missingVariables...)
	if len(names) > 0 {
		parts = append(parts, strings.Join(names, ", ")+" (from the user data)")
	}
	switch {
	case !keepsDefault:
	case facts.User != "":
		parts = append(parts, facts.User+" (the image's default user)")
	case DefaultUsers[img.OSType] != "":
		parts = append(parts, DefaultUsers[img.OSType]+" (the default user of "+img.OSType+" cloud images)")
	default:
		parts = append(parts, "the image's default user (name unknown)")
	}
	if len(parts) == 2 && len(sp.SSHKeys) > 0 {
		return parts[1] + " with the SSH keys, or " + parts[0]
	}
	return cmp.Or(strings.Join(parts, ", or "), "no login: the user data removes the default user and defines no other user")
}
