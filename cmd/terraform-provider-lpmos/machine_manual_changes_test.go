package main

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestManualChangesAreWarnings(t *testing.T) {
	m := types.Machine{Name: "web-1", Installed: &fleet.Installed{Image: "debian", TaskID: "t-2"}, InstalledWith: &types.InstalledWith{Preset: "web"}}
	for _, c := range []struct {
		name, image, preset, task string
		want                      int
	}{
		{"Web-1", "", "web", "t-2", 0},
		{"web-1", "debian", "", "t-1", 0},
		{"web-2", "debian", "web", "t-2", 1},
		{"web-1", "ubuntu", "", "t-2", 1},
		{"web-1", "", "db", "t-2", 1},
		{"web-1", "", "web", "t-1", 1},
	} {
		state := machine{Name: tf.StringValue(c.name), Preset: tf.StringValue(c.preset)}
		state.TaskID = tf.StringValue(c.task)
		var got diag.Diagnostics
		warnOfManualChanges(state, c.image, m, &got)
		if got.HasError() || len(got) != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
