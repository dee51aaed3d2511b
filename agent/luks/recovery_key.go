package luks

import "strings"

// The letters of a recovery key are on the same keys in the US, German and French layouts, and so is the space. An
// initramfs and a BMC's remote console rarely agree on the layout.
const (
	recoveryLetters = "cbdefghijklnrtuv"
	recoveryGroups  = 8
	lettersInGroup  = 4
)

// NewRecoveryKey returns 128 random bits as eight groups of four letters.
func NewRecoveryKey() string {
	groups := make([]string, recoveryGroups)
	for i := range groups {
		group := random(lettersInGroup)
		for j, b := range group {
			group[j] = recoveryLetters[int(b)%len(recoveryLetters)]
		}
		groups[i] = string(group)
	}
	return strings.Join(groups, " ")
}

// IsRecoveryKey reports whether text has the form of NewRecoveryKey.
func IsRecoveryKey(text string) bool {
	groups := strings.Split(text, " ")
	for _, group := range groups {
		if len(group) != lettersInGroup || strings.Trim(group, recoveryLetters) != "" {
			return false
		}
	}
	return len(groups) == recoveryGroups
}
