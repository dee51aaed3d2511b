package settings

import (
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// CheckText refuses what would act on a terminal or reorder the text around it.
func CheckText(field, text string, limit int) *refusal.Error {
	if len(text) > limit {
		return refusal.Field(field, "%s: the value is %d bytes, which exceeds the limit of %d", field, len(text), limit)
	}
	for _, r := range text {
		control := r < ' ' || r >= 0x7f && r <= 0x9f || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069
		if control && (field != "note" || r != '\n' && r != '\t') {
			return refusal.Field(field, "%s: remove the control character %U", field, r)
		}
	}
	return nil
}

// CheckLabelName refuses a text that cannot be the name of a machine's label.
func CheckLabelName(key string) *refusal.Error {
	// Filters and name patterns give these characters a meaning.
	if key == "" || key[0] == '-' || strings.ContainsAny(key, ` =:,;|"'*{}\`) {
		return refusal.Field("labels", "invalid label name %.70q: use letters, digits, dots, dashes and underscores", key)
	}
	return CheckText("labels", key, MaxLabelKey)
}
