package types

import "strings"

// LockoutProblem says why a machine with a ReviewRow.Lockout is not installed over SSH. The flag comes first,
// because the log keeps only the beginning of a long problem.
func LockoutProblem(reasons []string) string {
	return "this install could lock you out and requires --allow-lockout: " + strings.Join(reasons, "; and ")
}
