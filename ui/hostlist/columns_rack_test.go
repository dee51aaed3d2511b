package hostlist

import (
	"maps"
	"testing"
)

func TestHeightAndAssetTagBecomeTheirStandardLabels(t *testing.T) {
	t.Parallel()
	for asLabels, want := range map[bool]map[string]string{
		false: {"height": "2", "asset-tag": "A 17"},
		true:  {"height": "2", "asset-tag": "A 17", "u-height": "2", "asset-no": "A 17"}, // as earlier releases named them
	} {
		list, err := ReadWith([]byte("mac,U Height,Asset no\n52:54:00:00:00:01,2,A 17\n"), Options{UnknownAsLabels: asLabels})
		if err != nil {
			t.Fatal(err)
		}
		if got := list.Rows[0].Labels; !maps.Equal(got, want) {
			t.Errorf("unknown columns as labels %t: got %v, want %v", asLabels, got, want)
		}
	}
}
