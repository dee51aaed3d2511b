package api_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

func TestAnErrorRepeatsNoValueThatMayBeAPassword(t *testing.T) {
	t.Parallel()
	admin := adminAt(t, fleet.Level)
	for body, isRepeated := range map[string]bool{
		`{"network": "10.0.9.0/24", "passwd": "4711"}`: false,
		`{"network": "10.0.9.0/24", "pin": 4711}`:      false,
		`{"network": "10.0.9.0/24", "password": 4711}`: false,
		`{"network": 4711}`:                            true,
	} {
		request := httptest.NewRequest(http.MethodPut, "/api/v1/bmc-networks", strings.NewReader(body))
		request.Header.Set("Content-Type", "application/json")
		response := httptest.NewRecorder()
		auth.As(admin.caller, admin.server).ServeHTTP(response, request)
		if response.Code != http.StatusBadRequest || strings.Contains(response.Body.String(), "4711") != isRepeated {
			t.Errorf("%s gave %d: %s", body, response.Code, response.Body)
		}
	}
}
