// Package finding turns the planner's findings into sentences for the dashboard and the CLI. Plans and refusals store
// only kinds and arguments, so rewording a sentence needs no new cluster level, and no code has to match on message
// text.
package finding

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Wording has a template for each kind:
//
//	{disk}      an argument
//	{rule:.70q} an argument in a format of package fmt
//	{because}   the finding's reasons
//	[ … ]       left out if an argument in it is empty
//	|           the first begins the way on
//	{{          a brace
type Wording map[string]string

// current is this build's wording. No hash covers it, so any sentence may be changed. A kind stays for as
// long as a stored plan may have it, and so do the names of its arguments.
var current = func() Wording {
	all := Wording{}
	for _, part := range []Wording{aboutDisks, aboutDefaultDisk, aboutImage, aboutBootCheck, aboutBootChain, aboutStorage, aboutReinstall, aboutErase, aboutFirstBoot, aboutCarriedNetwork, aboutProfiles, aboutEncryption} {
		maps.Copy(all, part)
	}
	return all
}()

// New makes a finding from pairs of a name and a value. The value of "because" is a finding or a list of them.
func New(kind string, pairs ...any) *wire.Finding {
	f := &wire.Finding{Kind: kind}
	for pair := range slices.Chunk(pairs, 2) {
		switch value := pair[1].(type) {
		case *wire.Finding:
			f.Because = append(f.Because, *value)
		case []*wire.Finding:
			for _, reason := range value {
				f.Because = append(f.Because, *reason)
			}
		default:
			if f.Args == nil {
				f.Args = map[string]string{}
			}
			f.Args[asText(pair[0])] = asText(value)
		}
	}
	return f
}

// asText is fmt.Sprint, without its copy of a string.
func asText(value any) string {
	text, isText := value.(string)
	if isText {
		return text
	}
	return fmt.Sprint(value)
}

// Includes reports whether the finding or one of its reasons is of the kind.
func Includes(f wire.Finding, kind string) bool {
	return f.Kind == kind || slices.ContainsFunc(f.Because, func(reason wire.Finding) bool { return Includes(reason, kind) })
}

// Text returns the full message for a finding, including the suggested fix.
func Text(f wire.Finding) string { return current.Text(f) }

// Text words a finding by these templates, and by the current ones where it has none.
func (w Wording) Text(f wire.Finding) string {
	what, wayOn, _ := strings.Cut(w.template(f), "|")
	text := w.fill(what+wayOn, f)
	for _, hint := range f.Hints {
		text += "; " + w.Text(hint)
	}
	return text
}

// Cause is the part of Text that says what is wrong.
func Cause(f wire.Finding) string {
	what, _, _ := strings.Cut(current.template(f), "|")
	return current.fill(what, f)
}

// WayOn is the part of Text that says what to do. It may be empty.
func WayOn(f wire.Finding) string { return strings.Join(waysOn(f, nil), "; ") }

func waysOn(f wire.Finding, ways []string) []string {
	for _, reason := range f.Because {
		ways = waysOn(reason, ways)
	}
	_, template, _ := strings.Cut(current.template(f), "|")
	if way := strings.TrimLeft(current.fill(template, f), ";:, "); way != "" && !slices.Contains(ways, way) {
		ways = append(ways, way)
	}
	for _, hint := range f.Hints {
		ways = waysOn(hint, ways)
	}
	return ways
}

// template also has an answer for a kind of a newer planner: a warning must not get lost in an upgrade.
func (w Wording) template(f wire.Finding) string {
	if step := relayedSteps[f.Kind]; step != "" && f.Args[relayedArg] != "" {
		what, _, _ := strings.Cut(current[f.Kind], "|")
		return what + "|" + step
	}
	if template := cmp.Or(w[f.Kind], current[f.Kind]); template != "" {
		return template
	}
	template := strings.Join(strings.FieldsFunc(f.Kind, isNoLetter), " ")
	for _, name := range slices.Sorted(maps.Keys(f.Args)) {
		if !strings.ContainsAny(name, "{}[]|:") {
			template += "[, " + name + " {" + name + "}]"
		}
	}
	return template + "[: {because}]|; see a node with a newer version for details"
}

func isNoLetter(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }

func (w Wording) fill(template string, f wire.Finding) string {
	var text strings.Builder
	for template != "" {
		always, rest, _ := strings.Cut(template, "[")
		optional, rest, _ := strings.Cut(rest, "]")
		filled, _ := w.fillPart(always, f)
		text.WriteString(filled)
		if filled, whole := w.fillPart(optional, f); whole {
			text.WriteString(filled)
		}
		template = rest
	}
	return text.String()
}

// fillPart also reports whether each argument had a value.
func (w Wording) fillPart(template string, f wire.Finding) (text string, whole bool) {
	whole = true
	for {
		before, rest, opens := strings.Cut(template, "{")
		text += before
		if !opens {
			return text, whole
		}
		if after, isBrace := strings.CutPrefix(rest, "{"); isBrace {
			text, template = text+"{", after
			continue
		}
		placeholder, rest, _ := strings.Cut(rest, "}")
		name, format, _ := strings.Cut(placeholder, ":")
		value := w.value(name, f)
		whole = whole && value != ""
		if format != "" {
			value = fmt.Sprintf("%"+format, value)
			if strings.HasSuffix(format, "q") {
				value = plain.EscapeUnprintable(value)
			}
		}
		text, template = text+value, rest
	}
}

func (w Wording) value(name string, f wire.Finding) string {
	if name != "because" {
		return f.Args[name]
	}
	var reasons []string
	for _, reason := range f.Because {
		reasons = append(reasons, w.Text(reason))
	}
	return strings.Join(reasons, "; ")
}
