package netbox

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func TestAPageIsNotDecodedPastItsSize(t *testing.T) {
	t.Parallel()
	var p page[struct{ ID int }]
	err := json.Unmarshal([]byte(`{"count": 1, "results": [`+strings.Repeat("{},", 3*pageSize)+"{}]}"), &p)
	if !errors.Is(err, errPageTooLong) || len(p.Results) > pageSize {
		t.Errorf("got %d objects and %v, want at most %d and a refusal", len(p.Results), err, pageSize)
	}
}
