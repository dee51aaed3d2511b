//go:build soak

package testkit

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// make ci leaves out golangci-lint's copies of vet and staticcheck, which have a few style checks of their own.
func TestLintersWithAllChecks(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), filepath.Join(Repository(t), ".ci", "lint-new")).CombinedOutput()
	if err != nil {
		t.Errorf(".ci/lint-new: %v\n%s", err, out)
	}
}
