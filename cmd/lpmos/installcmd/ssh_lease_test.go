package installcmd

import (
	"crypto/ed25519"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestTheLoginNamesTheAddressWhereTheNewOSResponded(t *testing.T) {
	t.Setenv("PATH", t.TempDir()) // without the host's ssh and its configuration
	key, err := ssh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	if err != nil {
		t.Fatal(err)
	}
	h := &sshHost{destination: destination{host: "203.0.113.10"}, newHostKey: key, moved: true, newAddress: "203.0.113.11"}
	var out strings.Builder
	h.showRelayedLogin(t.Context(), &out, "web", &types.Login{User: "debian", Address: "203.0.113.10"})
	if got := out.String(); !strings.Contains(got, "ssh debian@203.0.113.11") || strings.Contains(got, "203.0.113.10") {
		t.Errorf("the login is:\n%s", got)
	}
}

func TestTheNewLeaseOutlivesTheAgentAndTheCommand(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	const lease = "203.0.113.11"

	first := &sshHost{link: &agentLink{state: linkState{newLease: lease}}}
	first.link.setConnected(true)
	first.link.setConnected(false)
	if got := first.leaseOfNewOS("t-1"); got != lease {
		t.Errorf("after the agent has left, the address is %q, want %q", got, lease)
	}

	resumed := &sshHost{link: &agentLink{}}
	if got := resumed.leaseOfNewOS("t-1"); got != lease {
		t.Errorf("in a resumed run, the address is %q, want %q", got, lease)
	}
	if got := resumed.leaseOfNewOS("t-2"); got != "" {
		t.Errorf("another task has the address %q", got)
	}
}
