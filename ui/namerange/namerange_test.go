package namerange

import (
	"slices"
	"strings"
	"testing"
)

func TestExpandListsTheNames(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"node[8-11]":             "node8 node9 node10 node11",
		"node[01-03,09]":         "node01 node02 node03 node09",
		"n[098-100].lab":         "n098.lab n099.lab n100.lab",
		"n[0-1]":                 "n0 n1",
		"r[1-2]n[1,3],login,[7]": "r1n1 r1n3 r2n1 r2n3 login 7",
		"a[b]-[1]":               "a[b]-1",
	} {
		names, err := Expand(word)
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", word, got, err, want)
		}
	}
}

func TestExpandRefusesInvalidAndLargeRanges(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"n[9-1]", "n[1-]", "n[-1]", "n[1,,2]", "n[1-2-3]", "n[1-09]", "n[1],", ",n[1]", "n[1-9999999999]",
		"n[0-10000]", "n[1-999999999]", "a[1-101]b[1-100]", "a[1-10000],b", strings.Repeat("[0-9]", 300), strings.Repeat("[1]", 300), strings.Repeat("n[1],", 500) + "n"} {
		if names, err := Expand(word); err == nil {
			t.Errorf("%.40s: got %d names, want an error", word, len(names))
		}
	}
	if names, err := Expand("n[1-10000]"); err != nil || len(names) != MaxNames {
		t.Errorf("got %d names, %v, want %d", len(names), err, MaxNames)
	}
}

// A filter and an argument must agree on the numbers of a range.
func FuzzExpand(f *testing.F) {
	for _, seed := range []string{"01-04,09", "8-12", "9-1", "1]x[2", "0-999999999", ","} {
		f.Add(seed, "09")
	}
	f.Fuzz(func(t *testing.T, list, candidate string) {
		word := "[" + list + "]"
		names, err := Expand(word)
		if len(names) > MaxNames {
			t.Fatalf("%q has %d names", word, len(names))
		}
		if err != nil || brackets.FindString(word) != word {
			return
		}
		numbers, err := ParseNumbers(word)
		if err != nil || numbers.Count() != len(names) || !numbers.Has(names[len(names)-1]) {
			t.Fatalf("%q: got %v, %v for %d names", word, numbers, err, len(names))
		}
		if got, want := numbers.Has(candidate), slices.Contains(names, candidate); got != want {
			t.Errorf("%q has %q: got %v, want %v", word, candidate, got, want)
		}
	})
}
