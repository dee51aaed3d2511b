package api

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func sourceWithUserData(userData string) *loginSource {
	return &loginSource{config: wire.ConfigCloudInit, user: "rocky", spec: fleet.Spec{Settings: fleet.Settings{UserData: userData}}}
}

func TestALoginParsesItsUserDataOnce(t *testing.T) {
	userData := "#cloud-config\nusers: [ann]\nruncmd:\n"
	for i := range 400 {
		userData += fmt.Sprintf("  - echo %d\n", i)
	}
	m, users := &fleet.Machine{Installed: &fleet.Installed{}}, &sshUserCache{}
	allocations := func(src *loginSource) float64 { return testing.AllocsPerRun(20, func() { src.login(m, users) }) }
	without, with := allocations(sourceWithUserData("")), allocations(sourceWithUserData(userData))
	if with > without+100 { // a parse allocates several times for each line
		t.Errorf("got %v allocations with user data, want about %v, as without it", with, without)
	}
}

func TestACachedSSHUserFollowsEveryInput(t *testing.T) {
	t.Parallel()
	src, users := sourceWithUserData("#cloud-config\nusers: [ann]\n"), &sshUserCache{}
	check := func(want string) {
		t.Helper()
		if got := users.of(src); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	check("ann")
	src.spec.SSHKeys = []string{"ssh-ed25519 AAAA"}
	check("rocky")
	src.user = "debian"
	check("debian")
	src.earlier = true
	check("ann")
	src.spec.UserData = "#cloud-config\nusers: [bob]\n"
	check("bob")
}

func TestTheSSHUserCacheIsBounded(t *testing.T) {
	t.Parallel()
	users := &sshUserCache{}
	for i := range maxCachedSSHUsers + 1 {
		users.of(&loginSource{user: fmt.Sprint("user", i)})
	}
	if len(users.names) > maxCachedSSHUsers {
		t.Errorf("got %d entries, want at most %d", len(users.names), maxCachedSSHUsers)
	}
}
