package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestAViewerOnlyReadsRecordsPresetsAndBatches(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	viewer := batchRack{T: t, server: s}.as("vera", people.Viewer)
	for route, status := range map[string]int{
		"GET /machines/export":            200,
		"PUT /machines/m-01":              403,
		"POST /machines/actions":          403,
		"POST /machines/lookup":           200,
		"POST /machines/import":           403,
		"POST /machines/x/power":          403,
		"POST /machines/x/medium":         403,
		"POST /takeover/survey":           403,
		"GET /takeover/relays":            403,
		"POST /tasks/x/relayed-boot":      403,
		"POST /tasks/x/takeover":          403,
		"POST /machines/x/recording":      403,
		"GET /presets":                    200,
		"POST /checks":                    403,
		"POST /checks/table":              400,
		"GET /expectations":               200,
		"PUT /expectations/x":             403,
		"DELETE /expectations/x":          403,
		"POST /machines/x/accept":         403,
		"POST /machines/x/accept-storage": 403,
		"GET /presets/x":                  404,
		"PUT /presets/x":                  403,
		"DELETE /presets/x":               403,
		"GET /batches":                    200,
		"GET /batches/x":                  404,
		"POST /batches":                   403,
		"POST /agent-requests":            403,
		"POST /batches/plan":              403,
		"POST /batches/form":              403,
		"POST /batches/settings":          403,
		"POST /user-data/split":           403,
		"POST /user-data/combine":         403,
		"GET /batches/x/review":           403,
		"POST /batches/x/approve":         403,
		"POST /batches/x/cancel":          403,
	} {
		viewer.ask(route, "{}", status)
	}
}
