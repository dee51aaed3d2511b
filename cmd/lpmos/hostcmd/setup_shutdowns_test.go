package hostcmd

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/auth"
)

// nodeAtLevel serves the API of a new cluster to an admin.
func nodeAtLevel(t *testing.T, level int) (*client.Client, *httptest.Server) {
	t.Helper()
	handler, err := api.New(apitest.NewNodeAt(level).Config())
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(auth.As(apitest.Anna, handler))
	t.Cleanup(server.Close)
	c, err := client.New(server.URL, server.Client())
	if err != nil {
		t.Fatal(err)
	}
	return c, server
}

func saveAnswerAboutShutdowns(t *testing.T, c *client.Client, wanted bool) (demanded bool, shown string) {
	var out strings.Builder
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetErr(&out)
	demanded = saveConfirmShutdowns(cmd, c, wanted)
	return demanded, out.String()
}

func TestSetupSavesThatShutdownsAreConfirmed(t *testing.T) {
	t.Parallel()
	c, _ := nodeAtLevel(t, fleet.Level)
	// A later no leaves the policy as it is.
	for i, step := range []struct{ answer, want bool }{{false, false}, {true, true}, {false, true}} {
		demanded, shown := saveAnswerAboutShutdowns(t, c, step.answer)
		p, err := c.Policy(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		stored := p.ConfirmShutdowns == shared.ConfirmAlways
		if demanded != step.want || stored != step.want || p.ApprovalCap != 10 || (shown != "") != step.answer {
			t.Errorf("in step %d it reports %v, and the policy is %+v:\n%s", i, demanded, p, shown)
		}
	}
}

func TestSetupGoesOnWithoutThePolicy(t *testing.T) {
	t.Parallel()
	c, server := nodeAtLevel(t, fleet.LevelRacks)
	demanded, shown := saveAnswerAboutShutdowns(t, c, true)
	if demanded || !strings.Contains(shown, "the policy was not changed") {
		t.Errorf("in a cluster that is being upgraded: %v, %q", demanded, shown)
	}
	server.Close()
	demanded, shown = saveAnswerAboutShutdowns(t, c, true)
	if demanded || !strings.Contains(shown, "the policy was not changed") {
		t.Errorf("without an answer from the node: %v, %q", demanded, shown)
	}
}
