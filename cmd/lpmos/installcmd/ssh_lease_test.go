package installcmd

import "testing"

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
