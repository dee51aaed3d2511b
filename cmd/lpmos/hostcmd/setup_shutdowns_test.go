package hostcmd

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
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

func answerOffer(t *testing.T, c *client.Client, mayAsk bool, typed string) (demanded bool, shown string) {
	var out strings.Builder
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetIn(iotest.OneByteReader(strings.NewReader(typed))) // like a terminal, it gives no more than a line
	cmd.SetErr(&out)
	demanded = offerConfirmShutdowns(cmd, c, mayAsk)
	return demanded, out.String()
}

func TestSetupOffersToConfirmShutdowns(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]bool{
		"\n": true, "Yes\n": true, "what?\ny\n": true,
		"no\n": false, "": false, "y": false, "a\nb\nc\ny\n": false,
	} {
		c, _ := nodeAtLevel(t, fleet.Level)
		demanded, shown := answerOffer(t, c, true, typed)
		p, err := c.Policy(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		stored := p.ConfirmShutdowns == api.ConfirmAlways
		if demanded != want || stored != want || p.ApprovalCap != 10 {
			t.Errorf("after %q it reports %v, and the policy is %+v:\n%s", typed, demanded, p, shown)
		}
	}
}

func TestSetupOffersOnlyWhatItMayAndIsMissing(t *testing.T) {
	t.Parallel()
	c, _ := nodeAtLevel(t, fleet.Level)
	if demanded, shown := answerOffer(t, c, false, "yes\n"); demanded || shown != "" {
		t.Errorf("where it may not ask: %v, %q", demanded, shown)
	}
	answerOffer(t, c, true, "yes\n")
	if demanded, shown := answerOffer(t, c, true, "no\n"); !demanded || shown != "" {
		t.Errorf("where the policy has it: %v, %q", demanded, shown)
	}
}

func TestSetupGoesOnWithoutThePolicy(t *testing.T) {
	t.Parallel()
	c, server := nodeAtLevel(t, fleet.LevelRacks)
	if demanded, shown := answerOffer(t, c, true, "yes\n"); demanded || !strings.Contains(shown, "the policy was not changed") {
		t.Errorf("in a cluster that is being upgraded: %v, %q", demanded, shown)
	}
	server.Close()
	if demanded, shown := answerOffer(t, c, true, "yes\n"); demanded || shown != "" {
		t.Errorf("without an answer from the node: %v, %q", demanded, shown)
	}
}
