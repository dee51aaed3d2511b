package testkit

import (
	"os"
	"testing"
)

// Budget skips a test of a size budget outside make ci. Sizes depend on the Go version, and a maintainer's budget
// must not fail on a user's host.
func Budget(t testing.TB) {
	t.Helper()
	if os.Getenv("LPMOS_BUDGETS") == "" {
		t.Skip("only make ci enforces budgets; set LPMOS_BUDGETS=1 to check this one")
	}
}
