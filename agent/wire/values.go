package wire

import (
	"slices"
	"strings"
)

// cloud-init fills in its templates itself. Ignition and Talos have none, so the agent puts each
// machine's values where their files say {{name}} or {{ lpmos.name }}. The node uses the same code to
// find the variables of a plan, so finding more or less needs a new level of the log.
//
// Such files also carry the braces of other languages, in manifests and dashboards. Whatever is not one
// of our variables stays, and {{"{{"}}name}} or {{'{{'}}name}} gives {{name}}.

// Variables are the names that need no "lpmos." in front, beside labels.KEY. Newer variables need it, because
// existing files may have their bare names for other programs.
func Variables() []string {
	return []string{"name", "serial", "uuid", "mac", "address", "prefix", "gateway"}
}

// Variable is one place where a file has a name between double braces.
type Variable struct {
	Name string // without "lpmos."
	// Foreign says that the name is not meant for us, unless it is a slip. It stays as it is.
	Foreign bool
	// Embedded says that it stands in a script, a unit or a manifest inside the file, whose rules for
	// quoting are not known.
	Embedded bool
}

// Lookup returns the value of a variable.
type Lookup func(Variable) string

// FillValues puts values into an Ignition file or a Talos configuration. Other text, and a file without
// variables, comes back byte for byte.
func FillValues(userData string, lookup Lookup) string {
	switch FormatOf(userData) {
	case FormatIgnition:
		return fillIgnition(userData, lookup)
	case FormatTalos:
		return fillYAML(userData, lookup)
	}
	return userData
}

// FillYAML puts values into any YAML text, quoted so that none can change its structure.
func FillYAML(text string, lookup Lookup) string { return fillYAML(text, lookup) }

// FilledUserData is the user data with the machine's values in it.
func (f FirstBoot) FilledUserData() string {
	return FillValues(f.UserData, func(v Variable) string { return f.Values[v.Name] })
}

// fillText replaces the variables in plain text. escape prepares a value for where the text stands.
func fillText(text string, embedded bool, lookup Lookup, escape func(string) string) string {
	var out strings.Builder
	for {
		at := strings.Index(text, "{{")
		if at < 0 {
			return out.String() + text
		}
		out.WriteString(text[:at])
		text = text[at:]
		if kept, size := readEscaped(text); size > 0 {
			out.WriteString(kept)
			text = text[size:]
			continue
		}
		v, size := readVariable(text)
		v.Embedded = embedded
		switch {
		case size == 0: // the second brace may begin a pair
			size = 1
			out.WriteByte('{')
		case v.Foreign:
			lookup(v)
			out.WriteString(text[:size])
		default:
			out.WriteString(escape(lookup(v)))
		}
		text = text[size:]
	}
}

func asItIs(value string) string { return value }

// longestVariable bounds the search for closing braces, in bytes.
const longestVariable = 128

// readVariable reads "{{ name }}" at the start of text. size is 0 if something else stands there.
func readVariable(text string) (v Variable, size int) {
	inside, opens := strings.CutPrefix(text[:min(len(text), longestVariable)], "{{")
	inside, _, closes := strings.Cut(inside, "}}")
	name := strings.Trim(inside, " \t")
	if !opens || !closes || !isName(name) {
		return Variable{}, 0
	}
	name, prefixed := strings.CutPrefix(strings.TrimPrefix(name, "ds.meta_data."), "lpmos.")
	ours := prefixed || strings.HasPrefix(name, "labels.") || slices.Contains(Variables(), name)
	return Variable{Name: name, Foreign: !ours}, len("{{" + inside + "}}")
}

func isName(s string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	return strings.IndexAny(s, letters) == 0 && strings.Trim(s, letters+"0123456789_-./") == ""
}

// readEscaped reads a variable of ours whose opening braces are quoted, and returns it with plain ones.
func readEscaped(text string) (kept string, size int) {
	for _, quoted := range []string{`{{"{{"}}`, `{{'{{'}}`} {
		rest, found := strings.CutPrefix(text, quoted)
		if !found {
			continue
		}
		plain := "{{" + rest[:min(len(rest), longestVariable)]
		if v, n := readVariable(plain); n > 0 && !v.Foreign {
			return plain[:n], len(quoted) + n - len("{{")
		}
	}
	return "", 0
}
