package cli

import (
	"fmt"
	"io"
	"strings"
)

// releasedLabels maps a label to the spelling that it was released with, which scripts may search for.
var releasedLabels = map[string]string{
	"actions":                  "you can",
	"BMC REPORTS":              "IT DESCRIBES",
	"blocked by policy":        "refused by the policy",
	"bug report":               "to report it",
	"cannot install":           "no installs",
	"hostnames":                "host names",
	"MAX DURATION":             "LONGEST",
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

// displayValues maps released enum values to the words that a terminal shows for them.
var displayValues = map[string]string{
	"could_not_tell":     "boot not verified",
	"no_majority":        "no quorum",
	"will_come_back":     "will boot",
	"will_not_come_back": "will not boot",
}

// Enum returns the table cell for an enum value. Piped output always has the released value, with spaces.
func Enum(w io.Writer, value string) string {
	text, hasText := displayValues[value]
	if hasText && ForPerson(w) {
		return text
	}
	return strings.ReplaceAll(value, "_", " ")
}

// Quantity returns a table cell such as "1 socket". Piped output always has the plural, as released.
func Quantity[N int | uint64](w io.Writer, n N, singular, plural string) string {
	if n == 1 && ForPerson(w) {
		return "1 " + singular
	}
	return fmt.Sprintf("%d %s", n, plural)
}
