package ui

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
)

// repeatableParameters are the query parameters whose values add up.
var repeatableParameters = []string{"also_disk", "column"}

// refuseRepeatedParameters refuses a second, different value for any other query parameter, since the routes would
// read only the first.
func refuseRepeatedParameters(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// ParseQuery skips a value with a semicolon, which the routes accept. Other mistakes are left to them.
		query, _ := url.ParseQuery(strings.ReplaceAll(r.URL.RawQuery, ";", "%3B"))
		for _, name := range slices.Sorted(maps.Keys(query)) {
			if len(slices.Compact(query[name])) > 1 && !slices.Contains(repeatableParameters, name) {
				detail := fmt.Sprintf("query parameter %.60q takes one value, but was given more than once with different values", name)
				types.NewProblem(http.StatusBadRequest, detail).WriteTo(w)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
