package cli

import (
	"cmp"
	"strings"
)

// displayValues has the words for the API's enum values that do not read well as they are.
var displayValues = map[string]string{
	"could_not_tell":     "boot not verified",
	"no_majority":        "no quorum",
	"will_come_back":     "will boot",
	"will_not_come_back": "will not boot",
}

// Enum returns the table cell for an enum value.
func Enum(value string) string {
	return cmp.Or(displayValues[value], strings.ReplaceAll(value, "_", " "))
}
