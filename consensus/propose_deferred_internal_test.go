package consensus

import (
	"bytes"
	"os"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func FuzzParseDeferred(f *testing.F) {
	report := fleet.Command{Body: fleet.NoteLeader{NodeID: "n1"}}
	d := &deferred{dir: &dataDir{path: f.TempDir()}, list: []fleet.Command{report, report}}
	if err := d.save(); err != nil {
		f.Fatal(err)
	}
	text, err := os.ReadFile(d.dir.file(deferredFile))
	if err != nil {
		f.Fatal(err)
	}
	for size := range len(text) + 1 {
		if list, err := parseDeferred(text[:size]); (err == nil) != (size == len(text)) {
			f.Errorf("%d of %d bytes give %d reports (%v)", size, len(text), len(list), err)
		}
	}
	released, err := report.Encode()
	if err != nil {
		f.Fatal(err)
	}
	if list, err := parseDeferred(append(released, '\n')); len(list) != 1 {
		f.Errorf("a file of release 0.5.0 gives %d reports (%v), want one", len(list), err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text []byte) {
		if list, _ := parseDeferred(text); len(list) > 1+bytes.Count(text, []byte("\n")) {
			t.Errorf("%q gives %d reports", text, len(list))
		}
	})
}
