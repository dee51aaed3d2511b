package agents

import (
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
)

// If only one side kept a character, the agent would find that the disk differs from the approved one.
func TestAgentAndNodeDropWhatGoVersionsDisagreeOn(t *testing.T) {
	t.Parallel()
	const label, want = "daté\U0001fae9\xff", "daté"
	if got := disk.Clean(label); got != want {
		t.Errorf("the agent reports %+q, want %+q", got, want)
	}
	if got := cleanString(label); got != want {
		t.Errorf("the node stores %+q, want %+q", got, want)
	}
}
