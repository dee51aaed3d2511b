package installcmd

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r *followRack) client() *client.Client {
	c, _ := client.New(cli.DefaultNode, &http.Client{Transport: r}) // the address is valid, and never dialled
	return c
}

// install runs lpmos install without a terminal.
func (r *followRack) install(args ...string) (output string, _ error) {
	root := &cobra.Command{Use: "lpmos", SilenceUsage: true}
	root.AddCommand(InstallCommand(&cli.Node{Root: root, Connected: r.client()}))
	root.SetArgs(append([]string{"install"}, args...))
	var out strings.Builder
	root.SetIn(strings.NewReader(""))
	root.SetOut(&out)
	root.SetErr(&out)
	err := root.ExecuteContext(r.Context())
	return out.String(), err
}

func withWindows(inv *wire.Inventory) {
	inv.Disks[0].Contents = wire.Contents{Table: "gpt", OS: "Windows"}
}

func (r *followRack) machine(id string) (m *fleet.Machine, t *fleet.Task) {
	r.node.Cluster.View(func(st *fleet.State) {
		m = st.Machine(id)
		t = st.Task(m.TaskID)
	})
	return m, t
}

func TestFollowKeepsOnlyTheMachinesThatItSelects(t *testing.T) {
	t.Parallel()
	r := newFollowRack(t)
	r.arrive(1, withWindows)
	r.arrive(2, withWindows)
	r.arrive(3, unchanged)
	later := r.node.Clock.Move(30 * time.Second)
	output, _ := r.install("--select=-name=pc-2", "--names=pc{1..3}", "--erase-data", "--follow=1", "--confirm=1", "--within=1m")
	for id, want := range map[string]bool{"m-pc-1": true, "m-pc-2": false, "m-pc-3": false} {
		if m, _ := r.machine(id); m.UnaskedSince.Before(later) == want {
			t.Errorf("%s waits since %s; want it kept at %s: %t\n%s", id, m.UnaskedSince, later, want, output)
		}
	}
}

func TestFollowOffersToAddAnUnknownMachineThatNeedsShim(t *testing.T) {
	t.Parallel()
	r := newFollowRack(t)
	r.arrive(1, unchanged)
	for _, mac := range []string{"52:54:00:00:07:01", "52:54:00:00:07:09"} {
		r.node.Sightings.Add(types.Sighting{MAC: mac})
		r.node.Sightings.Stalls(mac, &types.Stall{ID: "not-added", Hint: "add " + mac})
	}
	if output, _ := r.installOne(); strings.Count(output, "add 52:54") != 1 || !strings.Contains(output, "add 52:54:00:00:07:09") {
		t.Errorf("want an offer for the unknown machine only, got:\n%s", output)
	}
}
