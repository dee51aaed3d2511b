package shared

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestALookupRefusesUnboundedWork(t *testing.T) {
	t.Parallel()
	for pattern, count := range map[string]int{"r%dn[1-9000],sn[1-9000]": 300, "m-01%06d": maxPrefixes + 100} {
		searched := 0
		empty := Fleet{Find: func(string) (*fleet.Machine, error) {
			searched++
			return nil, types.NewProblem(http.StatusNotFound, "not found")
		}}
		var words []string
		for i := range count {
			words = append(words, fmt.Sprintf(pattern, i))
		}
		if _, err := empty.LookUp(words); err == nil || searched >= count {
			t.Errorf("%s: searched for %d of %d words: %v", pattern, searched, count, err)
		}
		if found, err := empty.LookUp(words[:2]); err != nil || len(found.Words) != 2 {
			t.Errorf("%s: two words got %+v, %v", pattern, found, err)
		}
	}
}
