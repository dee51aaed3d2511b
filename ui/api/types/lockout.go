package types

import (
	"slices"
	"strings"
)

// LockoutProblem says why an install is not approved. The flag comes first, because the log keeps only the beginning
// of a long problem.
func LockoutProblem(reasons []string) string {
	return "this install is known to fail or lock you out, and requires --allow-lockout: " + strings.Join(reasons, "; and ")
}

// OtherConcerns returns the concerns that allow_lockout does not cover, such as failing hardware.
func (row ReviewRow) OtherConcerns() []string {
	return slices.DeleteFunc(slices.Clone(row.Concerns), func(concern string) bool { return slices.Contains(row.WillFail, concern) })
}
