package cloudinit

import (
	"slices"
	"strings"
)

// Required lists the machine's variables, such as labels.rack, without which cloud-init discards a template.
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

// requiredVariables are used in a way that fails for an undefined value, whichever branches are taken.
func (t *template) requiredVariables() (names []string) {
	root := []string{"ds", "meta_data", "lpmos"}
	for _, r := range t.references {
		if r.conditional || len(r.path) <= len(root) || !slices.Equal(r.path[:len(root)], root) {
			continue
		}
		keys := r.path[len(root):]
		length := 1
		if keys[0] == "labels" {
			length = 2
		}
		if len(keys) < length || isDictMethod(keys[length-1]) {
			continue
		}
		if r.needsValue || len(keys) > length {
			names = append(names, strings.Join(keys[:length], "."))
		}
	}
	return names
}
