package confirm

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestConfirmRestartNamesTheCountIfNothingIsShutDown(t *testing.T) {
	t.Parallel()
	cmd := &cobra.Command{}
	ConfirmFlag(cmd, ShutDownMachines)
	if err := cmd.Flags().Set("confirm", "1"); err != nil {
		t.Fatal(err)
	}
	_, err := ConfirmRestart(cmd, nil, "web-1", fleet.ChangeNone, false)
	if want := "shut down 0 running machines, but --confirm is 1"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
