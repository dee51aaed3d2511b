package api

import (
	"cmp"
	"slices"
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
	text := "not known"
	switch f.Config {
	case wire.ConfigCloudInit:
		text = "cloud-init"
	case wire.ConfigCoreOS, wire.ConfigFlatcar:
		text = "Ignition"
	case wire.ConfigTalos:
		text = "Talos"
	case wire.ConfigTalosMetal:
		text = "Talos for the platform metal, which takes nothing from LPMOS; use its nocloud image"
	case wire.ConfigWindows:
		text = "Windows, which takes nothing from LPMOS without cloudbase-init; that was not checked"
	case wire.ConfigNone:
		text = "nothing, so host name, keys and network will not be applied"
	}
	if f.ConfigNote != "" {
		text += ": " + f.ConfigNote
	}
	return text
}

const sampleLogin = "nobody: the sample holds no system"

// ownLogin describes the login of a system that gets no account from LPMOS, and is empty for others.
func ownLogin(config wire.Configurer) string {
	switch {
	case config.Talos():
		return "nobody: Talos has an API and no login"
	case config.Silent():
		return "only an account that the image already has"
	}
	return ""
}

// imageLogin says as whom one logs in to an image's system, unless user data names others.
func imageLogin(f *wire.ImageFacts) string {
	if f == nil || f.Version == 0 {
		return ""
	}
	return cmp.Or(ownLogin(f.Config), f.User, "not known")
}

// defaultUsers are those of the distributions' own cloud images, for images whose user could not be read.
var defaultUsers = map[string]string{"debian": "debian", "ubuntu": "ubuntu", "rocky": "rocky", "alma": "almalinux",
	"almalinux": "almalinux", "fedora": "fedora", "rhel": "cloud-user", "alpine": "alpine", "arch": "arch"}

// loginText says as whom one will log in. img may be nil.
func loginText(sp fleet.Spec, img *fleet.Image) string {
	img = cmp.Or(img, &fleet.Image{})
	facts := cmp.Or(img.Facts, &wire.ImageFacts{})
	if facts.IsSample() {
		return sampleLogin
	}
	if own := ownLogin(facts.Config); own != "" {
		return own
	}
	var parts []string
	names, keepsDefault := cloudinit.Users(sp.UserData, len(sp.SSHKeys) > 0)
	if len(names) > 0 {
		parts = append(parts, strings.Join(names, ", ")+" (from the user data)")
	}
	switch {
	case !keepsDefault:
	case facts.User != "":
		parts = append(parts, facts.User+" (the image's default user)")
	case defaultUsers[img.OSType] != "":
		parts = append(parts, defaultUsers[img.OSType]+" (the default user of "+img.OSType+" cloud images)")
	default:
		parts = append(parts, "the image's default user, whose name is not known")
	}
	if len(parts) == 2 && len(sp.SSHKeys) > 0 {
		return parts[1] + ", who gets the SSH keys, or " + parts[0]
	}
	return cmp.Or(strings.Join(parts, ", or "), "nobody: the user data replaces the default user and names no other")
}

// Login says how to get into an installed machine.
type Login struct {
	User    string `json:"user,omitempty" doc:"Absent if it is not known, or there is none"`
	Address string `json:"address,omitempty"`
	Text    string `json:"text" doc:"The ssh command, or why there is none"`
}

// loginSource is what the state knows about the login of a machine. Its user data is parsed outside
// the state's lock.
type loginSource struct {
	config wire.Configurer
	user   string // the image's default
	spec   fleet.Spec
	task   *fleet.Task // that installed it; may be nil
	// earlier says that an earlier version installed it, whose seed let a list of users replace the default one.
	earlier bool
	sample  bool
}

// loginSourceOf returns nil unless the machine's disk holds the system that LPMOS installed.
func loginSourceOf(st *fleet.State, m *fleet.Machine) *loginSource {
	in := m.Installed
	if in == nil || m.Unfinished || m.WrittenBy != "" {
		return nil
	}
	src := &loginSource{config: in.Config, user: in.User, task: st.Task(in.TaskID)}
	src.spec, _ = st.InstalledWith(m)
	if f := st.FactsOf(in.Digest); f != nil && in.Config == "" {
		src.sample = f.IsSample()
		src.config, src.user, src.earlier = f.Config, f.User, f.Config != ""
	}
	if img := st.Image(in.Image); img != nil {
		src.user = cmp.Or(src.user, defaultUsers[img.OSType])
	}
	return src
}

func (src *loginSource) login(m *fleet.Machine) *Login {
	if src == nil {
		return nil
	}
	l := &Login{Address: reachableAt(m, src.task), Text: ownLogin(src.config)}
	if src.task != nil && src.task.CameUp != nil && !src.fixedAddress(m) {
		l.Address = cmp.Or(src.task.CameUp.IP, l.Address)
	}
	if src.sample {
		l.Text = sampleLogin
	}
	if l.Text != "" {
		return l
	}
	l.User = src.sshUser()
	l.Text = "ssh " + cmp.Or(l.User, "USER") + "@" + cmp.Or(l.Address, "ADDRESS")
	if l.User == "" {
		l.Text += " (the name of the user is not known)"
	}
	return l
}

// fixedAddress reports whether the system has the address of the machine's record: it was given it, or
// a node serves it. Otherwise the address from which it reported is the better one.
func (src *loginSource) fixedAddress(m *fleet.Machine) bool {
	static := src.spec.Network != nil && src.spec.Network.Static
	return static || len(m.AssignedAddresses()) > 0
}

// sshUser picks the account that most likely has a key: the default user gets those of the settings.
func (src *loginSource) sshUser() string {
	names, keepsDefault := cloudinit.Users(src.spec.UserData, len(src.spec.SSHKeys) > 0 && !src.earlier)
	names = slices.DeleteFunc(names, func(name string) bool { return !wire.ValidUser(name) })
	switch {
	case keepsDefault && src.user != "" && (len(src.spec.SSHKeys) > 0 || len(names) == 0):
		return src.user
	case len(names) > 0:
		return names[0]
	}
	return ""
}
