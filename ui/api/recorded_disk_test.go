package api_test

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestANamedDiskIsNeverReplacedByTheRecordedOne(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootThreeDisks(1, "first", wire.Contents{})
	for _, c := range []struct {
		recorded, requested string
		isRefused           bool
	}{
		{"OS1", "DATA1", true},
		{"largest", "DATA1", true},
		{"OS1", "GONE", true},
		{"OS1", "os1", false},
		{"largest", "OS1", false},
		{"OS1", "/dev/disk/by-id/ata-X_OS1", false},
		{"OS1", "smallest", false},
		{"OS1", "< 1 TB", false},
	} {
		r.ask("PUT /machines/m1", fmt.Sprintf(`{"disk":%q}`, c.recorded), 200)
		for _, own := range []bool{false, true} {
			rest := fmt.Sprintf(`"own_settings":%t,"settings":{"image":"tiny","disk":%q}}`, own, c.requested)
			batch, task := `{"machines":["m1"],`+rest, `{"machine_id":"m1",`+rest
			const refusal = "but the record of machine"
			if c.isRefused {
				r.ask("POST /batches/plan", batch, 200, refusal)
				r.ask("POST /plan", task, 409, refusal)
				r.ask("POST /tasks", task, 409, refusal)
			} else {
				r.ask("POST /batches/plan", batch, 200, "!"+refusal, `"erase":{"serial":"OS1"`)
				r.ask("POST /plan", task, 200, `"erase":{"serial":"OS1"`)
			}
		}
	}
}
