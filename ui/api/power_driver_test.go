package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestTheAddressChoosesTheDriver(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	admin := batchRack{T: t, server: s}.as("ann", people.Admin)
	const address = "webhook+https://10.0.9.2/1"
	const list = "name,mac,bmc\npi-1,02:00:00:00:09:01," + address + "\npi-2,02:00:00:00:09:02,10.0.9.3\n"
	if got := importList(t, s, "", list); got.Added != 2 || got.Refused != 0 {
		t.Errorf("import: %+v", got)
	}
	admin.ask("GET /machines/pi-1", "", 200, `"driver":"webhook"`, `"power_cycle"`, `!"console"`)
	admin.ask("GET /machines/pi-2", "", 200, `"driver":"bmc"`, `"console"`)
}
