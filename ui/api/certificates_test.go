package api

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A name is given again, a disk moves, and a forgotten machine comes back with a new id.
func TestASearchForCertificatesSaysWhenItMeansSeveralMachines(t *testing.T) {
	st := fleet.NewState()
	const mac = "52:54:00:00:00:01"
	_, _, err := st.Apply(1, fleet.Command{Body: fleet.ReportMachine{NewID: "m-now", BootID: "b", SessionHash: "s", MAC: mac,
		Inventory: wire.Inventory{Version: wire.InventoryVersion, System: wire.System{Serial: "web1"}, NICs: []wire.NIC{{MAC: mac}}}}})
	if err != nil {
		t.Fatal(err)
	}
	moved := []fleet.CertifiedDisk{{DiskID: wire.DiskID{Serial: "MOVED"}}}
	all := []*fleet.EraseCertificate{
		{Number: 1, Machine: fleet.CertifiedMachine{ID: "m-old", Name: "web1", Serial: "OLD"}, Erased: moved},
		{Number: 2, Machine: fleet.CertifiedMachine{ID: "m-back", Name: "old", Serial: "OLD"}},
		{Number: 3, Machine: fleet.CertifiedMachine{ID: "m-now", Name: "before-its-rename", Serial: "web1"}, Erased: moved},
	}
	for _, c := range []struct {
		word      string
		among     int
		numbers   []uint64
		ambiguous bool
	}{
		{"OLD", 3, []uint64{1, 2}, false},
		{mac, 3, []uint64{3}, false},
		{"MOVED", 3, []uint64{1, 3}, true},
		{"web1", 1, []uint64{1}, true}, // today's web1 was never erased
		{"nobody", 3, nil, false},
	} {
		found, ambiguous := searchCertificates(st, all[:c.among], c.word)
		var numbers []uint64
		for _, e := range found {
			numbers = append(numbers, e.Number)
		}
		if !slices.Equal(numbers, c.numbers) || ambiguous != c.ambiguous {
			t.Errorf("%s: %v, ambiguous: %v", c.word, numbers, ambiguous)
		}
	}
}
