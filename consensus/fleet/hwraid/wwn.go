package hwraid

import "strings"

// BareWWN returns an identifier as lower-case hex digits without prefix or separators, as Volume.WWN has it.
// It returns "" for anything that cannot identify a volume.
func BareWWN(id string) string {
	id = strings.ToLower(strings.TrimSpace(id))
	for _, prefix := range []string{"naa.", "eui.", "0x"} {
		id = strings.TrimPrefix(id, prefix)
	}
	id = strings.NewReplacer(":", "", "-", "").Replace(id)
	isHex := strings.Trim(id, "0123456789abcdef") == ""
	isPlaceholder := strings.Trim(id, "0") == "" || strings.Trim(id, "f") == ""
	if !isHex || isPlaceholder || (len(id) != 16 && len(id) != 32) {
		return ""
	}
	return id
}
