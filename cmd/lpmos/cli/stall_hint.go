package cli

import "strings"

// StallHint adds the commands to the node's advice for a kind of stall. The dashboard adds buttons instead.
func StallHint(kind, hint, machine string) string {
	if strings.Contains(hint, "lpmos ") { // about an install over SSH
		return hint
	}
	console := "lpmos machine console " + machine
	switch kind {
	case "agent-unheard", "agent-never-spoke", "agent-silent", "never-came-up":
		return hint + " (" + console + ")"
	case "answers-not-asked", "installer-silent":
		return hint + " (" + console + "; lpmos machine boot " + machine + " agent)"
	case "two-machines":
		return hint + " (lpmos machine resolve " + machine + ")"
	}
	return hint
}
