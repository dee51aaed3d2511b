package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestHardwareCSVKeepsWhatAMachineReportsAsText(t *testing.T) {
	t.Parallel()
	m := types.Machine{Name: "web-1", Phase: types.PhaseInstalled}
	m.IDs.Serial = "0012"
	m.Summary.Vendor = "=1+1"
	m.Summary.Product = "R640\n@cmd\x1b"
	m.Summary.Cores = 32
	_, got, _ := strings.Cut(string(shared.HardwareCSV([]types.Machine{m})), "\n")
	if want := "web-1,installed,'0012,,,'=1+1,R640 @cmd?,,32,,,\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
