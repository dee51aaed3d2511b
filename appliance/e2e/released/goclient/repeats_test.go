package main

import (
	"strings"
	"testing"
)

const firstRecord = `package main

import (
	"example.org/api"
	"testing"
	"time"
)

func _(v *api.Disk) {
	_ = is[bool](v.Promoted)
	_ = &api.Disk{
		Size: is[int](v.Size),
		Seen: is[time.Time](v.Seen),
	}
}

func _(p0 int) { api.Erase(p0) }

func TestConstantsOfRelease1(t *testing.T) {
	keepsValue[string](t, "api.Late", api.Late, "out of time.")
}
`

func TestARecordKeepsOnlyNewChecks(t *testing.T) {
	for name, c := range map[string]struct{ old, new, want string }{
		"no change":      {"", "", ""},
		"alignment":      {"Size: ", "Size:    ", ""},
		"field type":     {"is[int]", "is[int64]", "Size"},
		"promoted field": {"is[bool]", "is[int]", "Promoted"},
		"other struct":   {"Disk", "Drive", `"time" Promoted Size Seen`},
		"parameter":      {"p0 int", "p0 any", "Erase"},
		"constant":       {"out of", "out  of", "Late"},
		"moved package":  {"org/api", "org/new/api", `"time" Promoted Size Seen Erase Late`},
	} {
		known := checks{}
		first, err := known.add(firstRecord)
		if err != nil || string(first) != firstRecord {
			t.Fatalf("the first record has changed (%v):\n%s", err, first)
		}
		second, err := known.add(strings.NewReplacer("Release1", "Release2", c.old, c.new).Replace(firstRecord))
		if err != nil {
			t.Fatal(err)
		}
		for _, word := range []string{`"time"`, "Promoted", "Size", "Seen", "Erase", "Late"} {
			if strings.Contains(string(second), word) != strings.Contains(c.want, word) {
				t.Errorf("%s: want only [%s], got:\n%s", name, c.want, second)
			}
		}
	}
}
