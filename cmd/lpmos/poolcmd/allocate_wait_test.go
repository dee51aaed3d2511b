package poolcmd

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestWaitForMachinesSaysThatAnOlderNodeNeedsAnUpgrade(t *testing.T) {
	t.Parallel()
	older := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		types.NewProblem(http.StatusConflict, "nothing was allocated").WriteTo(w)
	}))
	defer older.Close()
	c, err := client.New(older.URL, older.Client())
	if err != nil {
		t.Fatal(err)
	}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	_, err = allocateWhenFree(cmd, c, "lab", types.AllocationRequest{}, cli.Span{Duration: time.Hour})
	if hinted, ok := errors.AsType[*cli.Hinted](err); !ok || !strings.Contains(hinted.Hint, "upgrade") {
		t.Errorf("got %v, want a hint to upgrade the node", err)
	}
}
