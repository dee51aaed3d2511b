package installcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAdviceToAddAPackageNeedsNoNode(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", "/my cache")
	t.Setenv("XDG_STATE_HOME", "/state")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"images":[{"name":"os","digest":"abc"}]}`)
	}))
	defer server.Close()
	c, err := client.New(server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	for problem, flags := range map[string]string{
		"": "--package NAME",
		"make it ready with lpmos image prepare os --package NAME": "--package NAME",
	} {
		var out strings.Builder
		ctx, call := cli.NewCall(t.Context(), []string{"--image", "os", "--ssh", "web1"})
		cmd := &cobra.Command{Use: "install"}
		cmd.Flags().String("image", "", "")
		cmd.Flags().String("ssh", "", "")
		cmd.SetContext(ctx)
		cmd.SetErr(&out)
		const warning = "drivers are missing; add them with lpmos image prepare os --package NAME"
		review := types.Review{Machines: []types.ReviewRow{{Image: "os", Problem: problem, PrepareFlags: []string{flags}}},
			Warnings: []string{warning}, Notices: []types.Notice{{Text: warning, Reason: "drivers are missing"}}}
		if problem == "" {
			review.Machines[0].PlanHash = "approvable"
		} else {
			review.Machines[0].Notices = []types.Notice{{Text: problem, Reason: "os is not ready"}}
		}
		p := preparer{node: &cli.Node{Standalone: true}, cmd: cmd, client: c}
		p.recommend(&review, nil)
		call.PrintOffer(&out)
		for _, want := range []string{
			"image prepare '/my cache/lpmos/standalone-cache/images/manifests/abc.json' " + flags + " --output ./os-prepared.raw\n",
			"install --ssh web1 --image ./os-prepared.raw\n",
		} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%q is missing in:\n%s", want, &out)
			}
		}
		if strings.Contains(review.Warnings[0]+review.Machines[0].Problem, "lpmos image") {
			t.Errorf("the review still has a command that needs a node: %+v", review)
		}
	}
}

func TestAdviceIsReplacedOnlyIfTheNodeSendsAReason(t *testing.T) {
	t.Parallel()
	const detail = "os is not ready; prepare it with lpmos image prepare os --mirror"
	for reason, want := range map[string]string{"os is not ready": "os is not ready; see below", "": detail} {
		refused := &client.Error{Problem: types.Problem{Detail: detail, Reason: reason}}
		review := types.Review{Warnings: []string{detail}, Notices: []types.Notice{{Text: detail, Reason: reason}}}
		replaceAdvice(&review, refused, "; see below")
		if refused.Detail != want || review.Warnings[0] != want {
			t.Errorf("reason %q: got error %q and warning %q, want %q", reason, refused.Detail, review.Warnings[0], want)
		}
	}
}
