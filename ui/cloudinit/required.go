package cloudinit

import (
	"slices"
	"strings"
)

// Required lists the machine's variables, such as labels.rack, without which cloud-init discards or garbles a template.
type Required []string

// RequiredBy finds the required variables of all templates in user data.
func RequiredBy(userData string) Required {
	names := merge(userData).required
	slices.Sort(names)
	return slices.Compact(names)
}

// MissingFrom returns the variables that a plan's values lack.
func (r Required) MissingFrom(values map[string]string) (missing []string) {
	if len(r) == 0 {
		return nil
	}
	underscores := strings.NewReplacer("-", "_", ".", "_") // cloud-init adds such aliases
	has := map[string]bool{}
	for name := range values {
		has[underscores.Replace(name)] = true
	}
	for _, name := range r {
		if !has[underscores.Replace(name)] {
			missing = append(missing, name)
		}
	}
	return missing
}
