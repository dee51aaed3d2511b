package sitecmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

func applyingTo(t *testing.T, node http.HandlerFunc) *applying {
	server := httptest.NewServer(node)
	t.Cleanup(server.Close)
	c, err := client.New(server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	a := &applying{cmd: &cobra.Command{}, client: c, source: &site.Source{}}
	a.cmd.SetContext(t.Context())
	return a
}

func TestANodeThatDiesLeavesWordOfHowFarItGot(t *testing.T) {
	t.Parallel()
	var id atomic.Value
	var asked atomic.Int32
	heard := make(chan struct{})
	a := applyingTo(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			id.Store(r.URL.Query().Get("run_id"))
			<-heard
			panic(http.ErrAbortHandler)
		}
		if id.Load() != nil && asked.Add(1) == 2 { // so the first answer has been read
			close(heard)
		}
		_, _ = fmt.Fprintf(w, `{"id": "%v", "steps": 600, "done": 132}`, id.Load())
	})
	if _, err := a.commit(); !strings.Contains(fmt.Sprint(err), "at least 132 of 600 steps") {
		t.Errorf("got %v", err)
	}
}

func TestAnImageThatAnotherSiteHasReplacedIsImportedAgain(t *testing.T) {
	t.Parallel()
	var imported atomic.Bool
	a := applyingTo(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/catalog/import"):
			imported.Store(true)
			_, _ = fmt.Fprint(w, "{}")
		case r.URL.Query().Get("dry_run") == "true":
			_, _ = fmt.Fprint(w, `{"needs": [{"path": "images[0]", "catalog": {"name": "os"}}]}`)
		case !imported.Load():
			types.NewProblem(http.StatusConflict, "images[0] has to be imported first").WriteTo(w)
		default:
			_, _ = fmt.Fprint(w, "{}")
		}
	})
	if _, err := a.bringAndCommit(types.SiteReport{}); err != nil {
		t.Error(err)
	}
}
