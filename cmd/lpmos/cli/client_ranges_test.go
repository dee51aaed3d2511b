package cli

import (
	"slices"
	"testing"
)

func TestRangesAreLimitedTogether(t *testing.T) {
	t.Parallel()
	words, err := limitRanges(slices.Repeat([]string{"node[1-1000]", "db"}, 3000))
	if want := []string{"node[1-1000]", "db"}; err != nil || !slices.Equal(words, want) {
		t.Errorf("got %d words, %v, want %v", len(words), err, want)
	}
	if _, err := limitRanges([]string{"a[1-6000]", "a[2-6001]"}); err != nil {
		t.Errorf("overlapping ranges were refused: %v", err)
	}
	if _, err := NamedMachines(t.Context(), nil, []string{"a[1-6000]", "b[1-6000]"}); err == nil { // a request would panic
		t.Error("12,000 names were accepted")
	}
}
