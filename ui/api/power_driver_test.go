package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestANewDriverWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	node, s := newGalleryAt(t, fleet.LevelRacks)
	admin := batchRack{T: t, server: s}.as("ann", people.Admin)
	const address, refusal = "webhook+https://10.0.9.2/1", "to control power through webhook, first upgrade these nodes: n1"
	const list = "name,mac,bmc\npi-1,02:00:00:00:09:01," + address + "\npi-2,02:00:00:00:09:02,10.0.9.3\n"
	admin.ask("PUT /machines/m-03/bmc", `{"address":"`+address+`"}`, 409, refusal)
	admin.ask("PUT /machines/m-03", `{"bmc":"`+address+`"}`, 409, refusal)
	if got := importList(t, s, "", list); got.Added != 1 || !strings.Contains(got.Rows[0].Problem, refusal) {
		t.Errorf("with an older node: %+v", got)
	}

	if _, err := node.Cluster.Propose(t.Context(), fleet.RaiseLevel{Level: fleet.Level}); err != nil {
		t.Fatal(err)
	}
	if got := importList(t, s, "", list); got.Added != 1 || got.Refused != 0 {
		t.Errorf("after the upgrade: %+v", got)
	}
	admin.ask("GET /machines/pi-1", "", 200, `"driver":"webhook"`, `"power_cycle"`, `!"console"`)
	admin.ask("GET /machines/pi-2", "", 200, `"driver":"bmc"`, `"console"`)
}
