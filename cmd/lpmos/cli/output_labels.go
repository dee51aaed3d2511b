package cli

import "io"

// releasedLabels maps a label to the spelling that it was released with, which scripts may search for.
var releasedLabels = map[string]string{
	"actions":                  "you can",
	"BMC REPORTS":              "IT DESCRIBES",
	"blocked by policy":        "refused by the policy",
	"bug report":               "to report it",
	"failing machine":          "bad machine",
	"first boot":               "came up",
	"IDENTITY":                 "IT SAYS",
	"next step":                "what to do",
	"rechecked":                "asked again",
	"reported MACs":            "its MACs",
	"reported UUID":            "its UUID",
	"to resolve":               "to answer",
	"with an ID conflict":      "with an id conflict",
	"with unexpected hardware": "not as expected",
}

// Label returns label for a table in a terminal, and its released spelling for piped output.
func Label(w io.Writer, label string) string {
	released, wasRenamed := releasedLabels[label]
	if wasRenamed && !ForPerson(w) {
		return released
	}
	return label
}
