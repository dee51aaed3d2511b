package api

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// loginSource is what the state knows about the login of a machine. Its user data is parsed outside
// the state's lock.
type loginSource struct {
	config wire.Configurer
	user   string // the image's default
	digest string
	spec   fleet.Spec
	task   *fleet.Task // that installed it; may be nil
	// earlier says that an earlier version installed it, whose seed let a list of users replace the default one.
	earlier  bool
	sample   bool
	hostKeys []string
	port     int // of sshd; 0 is the usual one

	dhcpStopped bool
}

// loginSourceOf returns nil unless the machine's disk holds the system that LPMOS installed.
func loginSourceOf(st *fleet.State, m *fleet.Machine) *loginSource {
	in := m.Installed
	if in == nil || m.Unfinished || m.WrittenBy != "" {
		return nil
	}
	src := &loginSource{config: in.Config, user: in.User, digest: in.Digest, hostKeys: in.HostKeys, port: in.SSHPort, task: st.Task(in.TaskID)}
	src.spec, _ = st.InstalledWith(m)
	src.dhcpStopped = fleet.DHCPStopped(st, m.IP())
	if f := st.FactsOf(in.Digest); f != nil && in.Config == "" {
		src.sample = f.IsSample()
		src.config, src.user, src.earlier = f.Config, f.User, f.Config != ""
	}
	if img := st.Image(in.Image); img != nil {
		src.user = cmp.Or(src.user, view.DefaultUsers[img.OSType])
	}
	return src
}

func (src *loginSource) login(m *fleet.Machine, users *sshUserCache) *types.Login {
	if src == nil {
		return nil
	}
	l := &types.Login{Address: view.CurrentAddress(m, src.task, src.dhcpStopped), Text: view.OwnLogin(src.config), Fingerprints: fingerprints(src.hostKeys)}
	l.HostKeys, l.KeysUnverified = src.hostKeys, src.keysAreUnverified(m)
	if src.sample {
		l.Text = view.SampleLogin
	}
	if l.Text != "" {
		l.NoSSH = true
		return l
	}
	l.User = users.of(src)
	l.Text = "ssh "
	if src.port != 0 {
		l.Port = src.port
		l.Text += fmt.Sprint("-p ", l.Port, " ")
	}
	l.Text += cmp.Or(l.User, "USER") + "@" + cmp.Or(l.Address, "ADDRESS")
	if l.User == "" {
		l.Text += " (username unknown)"
	}
	return l
}

// withdrawUselessLogin replaces the SSH command of an OS that was given no way to log in, and whose image has none.
func (s *Server) withdrawUselessLogin(v *types.Machine, src *loginSource) {
	if src == nil || v.Login.NoSSH || src.spec.Image == "" || s.cfg.ImageLacksLogin == nil {
		return
	}
	if len(src.spec.SSHKeys) == 0 && src.spec.UserData == "" && s.cfg.ImageLacksLogin(src.digest) {
		v.Login.User, v.Login.NoSSH = "", true
		v.Login.Text = "nobody can log in, because the install had no SSH key; reinstall with one"
	}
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

// rescueLogin is nil once the machine is known to have left the rescue system.
func rescueLogin(m *fleet.Machine, events []types.Sighting) *types.Login {
	b := m.LastBoot
	if b == nil || b.Profile != string(fleet.ProfileRescue) || b.CameUp == nil {
		return nil
	}
	isLaterBoot := func(e types.Sighting) bool { return e.Step == "script" && e.At.After(b.CameUp.At) }
	if m.IsOff() || m.ReportedAt.After(b.At) || slices.ContainsFunc(events, isLaterBoot) {
		return nil
	}
	// The alias keeps this boot's host key apart from that of the installed system, at the same address.
	line := fmt.Sprintf("ssh -o HostKeyAlias=rescue-%s-%d root@%s", m.Name, b.At.Unix(), b.CameUp.IP)
	return &types.Login{User: "root", Address: b.CameUp.IP, Text: line, HostKeys: b.HostKeys, Fingerprints: fingerprints(b.HostKeys)}
}
