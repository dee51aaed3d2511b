package jinja

import (
	"fmt"
	"slices"
	"strings"
)

// UseRaw is the advice for text that only looks like Jinja.
const UseRaw = "wrap non-Jinja text in {% raw %} and {% endraw %}"

// MissingMarker begins the text that cloud-init prints for an undefined variable.
const MissingMarker = "CI_MISSING_JINJA_VAR"

const standardKeys = `_beta_keys availability_zone cloud_id cloud_name distro distro_release distro_version instance_id
	kernel_release local_hostname machine platform public_ssh_keys python_version region subplatform system_platform variant`

// instanceData tells, by path, which keys a template finds on a machine that has our seed. Paths that are not
// listed are not checked here; the planner checks those below ds.meta_data.lpmos.
var instanceData = map[string]func(string) bool{
	"": among(standardKeys + ` v1 ds sys_info merged_cfg merged_system_cfg features base64_encoded_keys sensitive_keys
		true false none True False None range dict lipsum cycler joiner namespace loop caller varargs kwargs self super`),
	"v1":           among(standardKeys),
	"ds":           among("meta_data _doc"),
	"ds.meta_data": among("instance_id local_hostname hostname public_keys lpmos dsmode"), // see agent/install/seed.go
}

var isDictMethod = among("get items keys values copy update pop setdefault")

// undefinedPart returns a path up to its first key that does not exist, or nil.
func (t *Template) undefinedPart(path []string) []string {
	if t.assigned[path[0]] > 0 {
		return nil
	}
	for i, key := range path {
		exists := instanceData[strings.Join(path[:i], ".")]
		if exists == nil || (i > 0 && isDictMethod(key)) {
			return nil
		}
		if !exists(strings.ReplaceAll(key, "-", "_")) {
			return path[:i+1]
		}
	}
	return nil
}

// Problems lists what cloud-init cannot run or does not define.
func (t *Template) Problems() []Problem { return slices.Concat(t.unavailable, t.undefinedVariables()) }

// undefinedVariables reports variables that cloud-init does not define, unless the template tests them or gives a default.
func (t *Template) undefinedVariables() (problems []Problem) {
	tested, printed := map[string]bool{}, map[string]bool{}
	for _, r := range t.references {
		if r.use != usePrinted {
			for _, key := range r.path {
				tested[key] = true
			}
		}
		if r.use == usePrinted {
			printed[r.path[0]] = true
		}
	}
	asksForCloud := tested["cloud_name"] || tested["cloud_id"] || tested["platform"] || tested["region"]
	garbled := map[string]bool{}
	for _, r := range t.resolvedReferences() {
		if r.printsMarker() && !t.handlesMissing {
			garbled[strings.Join(r.path, ".")] = true
		}
	}
	for _, r := range t.references {
		missing := t.undefinedPart(r.path)
		if missing == nil {
			continue
		}
		// A template for several clouds has branches with metadata that only those clouds have.
		forOtherCloud := asksForCloud && missing[0] == "ds" && !isMisplaced(missing)
		key := missing[len(missing)-1]
		mayBeGuarded := forOtherCloud || t.testedKeys[key] || (tested[key] && !isMisplaced(missing))
		if r.conditional && mayBeGuarded {
			continue
		}
		name := strings.Join(missing, ".")
		text := fmt.Sprintf("cloud-init has no variable %.100q (%s)", name, variableAdvice(r.path, missing))
		printedLater := printed[r.storedIn] && !tested[r.storedIn]
		switch {
		case r.needsValue || len(missing) < len(r.path):
			problems = append(problems, Problem{Line: r.line, Text: text, Fatal: !r.conditional})
		case r.use == usePrinted || printedLater:
			text += ", and writes " + MissingMarker + " in its place"
			problems = append(problems, Problem{Line: r.line, Text: text, Garbles: garbled[name]})
		}
	}
	return problems
}

// isMisplaced reports whether an undefined path ends in lpmos, as ds.lpmos does.
func isMisplaced(missing []string) bool { return missing[len(missing)-1] == "lpmos" }

func variableAdvice(path, missing []string) string {
	switch {
	case isMisplaced(missing):
		return fmt.Sprintf("use ds.meta_data.%.100s", strings.Join(path[len(missing)-1:], "."))
	case slices.Contains([]string{"local", "instance", "public"}, missing[len(missing)-1]) && len(missing) > 1:
		return "use _ instead of - in the variable name"
	case len(missing) > 1:
		return "the machine's variables are under ds.meta_data.lpmos"
	}
	return "the machine's variables are under ds.meta_data.lpmos; " + UseRaw
}

// resolvedReferences replaces each name that is only short for a variable, as in {% set labels = … %}, by that variable.
func (t *Template) resolvedReferences() []reference {
	const longestPath = 10 // or a chain of such names would take quadratic memory
	resolved := slices.Clone(t.references)
	aliases := map[string][]string{}
	for i, r := range resolved {
		if start, isAlias := aliases[r.path[0]]; isAlias {
			resolved[i].path = slices.Concat(start, r.path[1:])
		}
		isOnlyValue := r.use == useStored && r.isAlone && !r.conditional && t.assigned[r.storedIn] == 1
		if isOnlyValue && len(resolved[i].path) < longestPath {
			aliases[r.storedIn] = resolved[i].path
		}
	}
	return resolved
}

// RequiredVariables returns the machine's variables that the template needs, whichever branches are taken. Without one
// of the first list, rendering fails. Without one of the second list, the output has MissingMarker.
func (t *Template) RequiredVariables() (toRender, printed []string) {
	root := []string{"ds", "meta_data", "lpmos"}
	for _, r := range t.resolvedReferences() {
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
		name := strings.Join(keys[:length], ".")
		switch {
		case r.needsValue || len(keys) > length:
			toRender = append(toRender, name)
		case r.printsMarker() && !t.handlesMissing:
			printed = append(printed, name)
		}
	}
	return toRender, printed
}

func among(words string) func(string) bool {
	all := strings.Fields(words)
	return func(s string) bool { return slices.Contains(all, s) }
}
