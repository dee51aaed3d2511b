package cli

import (
	"net/http"
	"testing"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAnUnknownFieldIsNoticedBehindAnotherError(t *testing.T) {
	err := &client.Error{Problem: *types.NewProblem(http.StatusBadRequest, "body.action: expected value to be one of …")}
	err.Errors = []types.FieldError{{Location: "body.action", Message: "expected value to be one of …"}}
	if UnknownRequest(err) {
		t.Error("an invalid value was taken for a sign of an older node")
	}
	err.Errors = append(err.Errors, types.FieldError{Location: "body.selected", Message: "unexpected property"})
	if !UnknownRequest(err) {
		t.Error("an unknown field was not taken for a sign of an older node")
	}
}
