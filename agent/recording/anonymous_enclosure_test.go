package recording

import (
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAnEnclosureGetsAStandIn(t *testing.T) {
	const file = "sys/class/sas_device/end_device-0:1/enclosure_identifier"
	// The kernel leaves out zeros at the start.
	for _, id := range []string{"0x5003048001c2d4bf", "0x3048001c2d4bf"} {
		r := &Recording{
			Readings: wire.Readings{Disks: []wire.DiskHealth{{Place: wire.DiskPlace{Bay: "3", Enclosure: id}}}},
			Answers:  &Answers{Files: map[string]Data{file: Data(id + "\n")}},
		}
		text, err := r.Anonymous(Private{})
		if err != nil {
			t.Fatal(err)
		}
		var got Recording
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatal(err)
		}
		place, read := got.Readings.Disks[0].Place, string(got.Answers.Files[file])
		if place.Bay != "3" || place.Enclosure == id || read != place.Enclosure+"\n" {
			t.Errorf("%s has become %q, and %q in its file", id, place, read)
		}
	}
}
