package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/filter"
)

func TestHardwareCSVKeepsWhatAMachineReportsAsText(t *testing.T) {
	t.Parallel()
	m := types.Machine{Name: "web-1", Phase: types.PhaseInstalled}
	m.IDs.Serial = "0012"
	m.Summary.Vendor = "=1+1"
	m.Summary.Product = "R640\n@cmd\x1b"
	m.Summary.Cores = 32
	_, got, _ := strings.Cut(string(shared.HardwareCSV([]types.Machine{m})), "\n")
	if want := "web-1,installed,'0012,,,'=1+1,R640 @cmd?,,32,,,,"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want it to start with %q", got, want)
	}
}

func TestHardwareCSVHasEveryFilterFieldAfterItsFirstColumns(t *testing.T) {
	t.Parallel()
	header := strings.TrimSpace(string(shared.HardwareCSV(nil)))
	if !strings.HasPrefix(header, "name,state,serial,mac,address,vendor,product,cpu,cores,memory,disks,labels,") {
		t.Errorf("the first columns have changed: %s", header)
	}
	for _, field := range filter.Columns() {
		if field.Name != "label" && !slices.Contains(strings.Split(header, ","), field.Name) {
			t.Errorf("field %s is missing from %s", field.Name, header)
		}
	}
}
