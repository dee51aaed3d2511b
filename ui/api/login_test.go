package api

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestTheSSHLine(t *testing.T) {
	t.Parallel()
	keys := []string{"ssh-ed25519 AAAA"}
	for want, c := range map[string]struct {
		config   wire.Configurer
		user     string
		settings fleet.Settings
	}{
		"ssh rocky@10.0.0.7": {wire.ConfigCloudInit, "rocky", fleet.Settings{SSHKeys: keys}},
		"ssh core@10.0.0.7":  {wire.ConfigCoreOS, "core", fleet.Settings{UserData: `{"ignition":{"version":"3.3.0"}}`}},
		"ssh ann@10.0.0.7":   {wire.ConfigCloudInit, "rocky", fleet.Settings{UserData: "#cloud-config\nusers: [default, 'a;b', {name: ann}]\n"}},
		"ssh bob@10.0.0.7":   {wire.ConfigCloudInit, "rocky", fleet.Settings{SSHKeys: keys, UserData: "#cloud-config\nuser: bob\n"}},

		"ssh USER@10.0.0.7 (username unknown)":       {"", "", fleet.Settings{SSHKeys: keys}},
		"no login: Talos is managed through its API": {wire.ConfigTalos, "", fleet.Settings{}},
		"an existing account in the image":           {wire.ConfigNone, "debian", fleet.Settings{SSHKeys: keys}},
	} {
		src := &loginSource{config: c.config, user: c.user, spec: fleet.Spec{Settings: c.settings}, task: &fleet.Task{CameUp: &fleet.CameUp{IP: "10.0.0.7"}}}
		if got := src.login(&fleet.Machine{AgentIP: "10.0.0.99", Installed: &fleet.Installed{}}, &sshUserCache{}); got.Text != want {
			t.Errorf("got %q, want %q", got.Text, want)
		}
	}
}

func TestASystemThatCannotReportIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	if got := view.InstalledText(&fleet.Task{Silent: true}); got != "written; this OS does not report its first boot" {
		t.Error(got)
	}
}

func TestAReviewShowsTheNotesThatItsPlansShare(t *testing.T) {
	t.Parallel()
	disk := &wire.PlanDisk{}
	got := view.SharedNotes([]types.ReviewRow{
		{SettingsHash: "a"},
		{SettingsHash: "a", Erase: disk, AllNotes: []string{"grows to 1 TB", "not checked"}},
		{SettingsHash: "a", Erase: disk, AllNotes: []string{"grows to 2 TB", "not checked"}},
		{SettingsHash: "b", Erase: disk, AllNotes: []string{"another image"}},
	})
	if !slices.Equal(got["a"], []string{"not checked"}) || !slices.Equal(got["b"], []string{"another image"}) {
		t.Errorf("got %q", got)
	}
}

func TestTheDefaultUserOfAnEarlierInstallIsGone(t *testing.T) {
	t.Parallel()
	spec := fleet.Spec{Settings: fleet.Settings{SSHKeys: []string{"ssh-ed25519 AAAA"}, UserData: "#cloud-config\nusers: [ann]\n"}}
	for earlier, want := range map[bool]string{false: "rocky", true: "ann"} {
		if got := (&loginSource{user: "rocky", spec: spec, earlier: earlier}).sshUser(); got != want {
			t.Errorf("installed by an earlier version %v: got %q, want %q", earlier, got, want)
		}
	}
}

func TestAKeyIsNotTrustedAtANameThatLooksLikeAnAddress(t *testing.T) {
	t.Parallel()
	m := &fleet.Machine{Name: "10.0.0.4", AgentIP: "10.0.0.99", Installed: &fleet.Installed{Hostname: "10.0.0.5"}}
	if hosts := (&loginSource{}).hosts(m); len(hosts) != 1 || hosts[0] != "10.0.0.99" {
		t.Errorf("its key is trusted at %v", hosts)
	}
}
