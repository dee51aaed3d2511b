package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestAHolderCannotBootOtherMachines(t *testing.T) {
	t.Parallel()
	r := gallerySiteRig(t)
	r.do(fleet.RaiseLevel{Level: fleet.Level})
	holder := batchRack{T: t, server: r.server}.as("hana", people.Holder)
	holder.ask("GET /machines/web-1/boot?profile=rescue", "", 403)
	holder.ask("POST /machines/web-1/boot", `{"profile": "rescue"}`, 403)
	holder.ask("DELETE /machines/web-1/boot", "", 403)
	holder.ask("POST /machines/actions", `{"select": "name=web-1", "action": "boot", "profile": "rescue", "dry_run": true}`,
		200, "only machines allocated to you")
}
