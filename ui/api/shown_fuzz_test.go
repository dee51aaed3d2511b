package api

import "testing"

func FuzzParseRevision(f *testing.F) {
	for _, seed := range []string{"1.42", "42", "0", ".", "1.2.3", "-1", "99999999999999999999"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseRevision(text)
		if err != nil {
			return
		}
		again, err := parseRevision(formatRevision(got))
		if err != nil || again != got || got.Index == 0 {
			t.Fatalf("%q was read as %v, and that as %v (%v)", text, got, again, err)
		}
	})
}
