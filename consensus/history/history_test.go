package history

import "testing"

func TestWhoIsOutdated(t *testing.T) {
	copied := Lineage{}.Started()
	seen := copied.Started()
	mark, _ := Mark{}.Advance(Claim{Lineage: seen, LastLog: 12, Committed: 10})
	looping, refilled := seen, copied.Started()
	for range 3 * keptRuns {
		looping = looping.Started()
	}
	refilled.Synced = 11
	for name, c := range map[string]struct {
		claim Claim
		ok    bool
	}{
		"still running":                {Claim{Lineage: seen, LastLog: 12, Found: 12}, true},
		"uncommitted entries replaced": {Claim{Lineage: seen, LastLog: 10, Found: 10}, true},
		"restarted":                    {Claim{Lineage: seen.Started(), LastLog: 12, Found: 12}, true},
		"restarted very often":         {Claim{Lineage: looping, LastLog: 12, Found: 12}, true},
		"catching up":                  {Claim{Lineage: copied.Started(), Joining: true}, true},
		"caught up behind our back":    {Claim{Lineage: refilled, LastLog: 11, Found: 11}, true},
		"copy of a stopped node":       {Claim{Lineage: copied.Started(), LastLog: 12, Found: 12}, false},
		"that copy, restarted":         {Claim{Lineage: copied.Started().Started(), LastLog: 12, Found: 12}, false},
		"copy of a running node":       {Claim{Lineage: seen.Started(), LastLog: 9, Found: 9}, false},
		"copy from before any history": {Claim{Lineage: Lineage{}.Started(), LastLog: 12, Found: 12}, false},
		"that copy, grown since":       {Claim{Lineage: seen.Started(), LastLog: 12, Found: 9}, false},
		"reverted virtual machine":     {Claim{Lineage: seen, LastLog: 9, Found: 9}, false},
	} {
		if next, ok := mark.Advance(c.claim); ok != c.ok || !ok && next != mark {
			t.Errorf("%s: ok is %v, and the mark %+v", name, ok, next)
		}
	}
}
