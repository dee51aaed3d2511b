package site

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const heading = "# LPMOS site configuration. Preview changes with lpmos apply -f FILE --dry-run.\n"

// shortLine is how long a list or a mapping may be to stay on the line of its key.
const shortLine = 72

// Write returns a site as YAML. It leaves out what is not set, and the values of references.
func Write(s *Site) []byte {
	var w writer
	w.WriteString(heading)
	site := reflect.ValueOf(s).Elem()
	for _, k := range keysOf(site.Type()) {
		if v := k.in(site); !v.IsNil() {
			if !bytes.HasSuffix(w.Bytes(), []byte("\n\n")) { // a further empty line would become part of a block
				w.WriteString("\n")
			}
			w.WriteString(k.name + ":")
			w.value(v, "  ")
		}
	}
	return w.Bytes()
}

type writer struct{ bytes.Buffer }

// member is a key of an object or a map, with a value that is set.
type member struct {
	name  string
	value reflect.Value
}

func membersOf(v reflect.Value) (all []member) {
	if pairs, is := v.Interface().(map[string]string); is {
		for _, name := range slices.Sorted(maps.Keys(pairs)) {
			all = append(all, member{name, reflect.ValueOf(pairs[name])})
		}
		return all
	}
	for _, k := range keysOf(v.Type()) {
		value := k.in(v)
		isEmpty := (value.Kind() == reflect.Slice || value.Kind() == reflect.Map) && value.Len() == 0
		if !value.IsZero() && !isEmpty {
			all = append(all, member{k.name, value})
		}
	}
	return all
}

// value writes what follows the colon of a key or the dash of an item. Further lines get the indent.
func (w *writer) value(v reflect.Value, indent string) {
	v = reflect.Indirect(v)
	if text, fits := oneLine(v); fits {
		w.WriteString(" " + text + "\n")
		return
	}
	switch v.Kind() {
	case reflect.String:
		w.block(v.String(), indent)
	case reflect.Slice:
		w.WriteString("\n")
		w.items(v, indent)
	default:
		w.WriteString("\n")
		w.members(v, indent, indent)
	}
}

func (w *writer) items(list reflect.Value, indent string) {
	for i := range list.Len() {
		item := list.Index(i)
		if item.Kind() == reflect.Struct && len(membersOf(item)) > 0 {
			w.members(item, indent+"- ", indent+"  ")
			continue
		}
		w.WriteString(indent + "-")
		w.value(item, indent+"  ")
	}
}

func (w *writer) members(v reflect.Value, firstIndent, indent string) {
	start := firstIndent
	for _, m := range membersOf(v) {
		w.WriteString(start + quoted(m.name, false) + ":")
		w.value(m.value, indent+"  ")
		start = indent
	}
}

// oneLine returns a value that needs no lines of its own.
func oneLine(v reflect.Value) (text string, fits bool) {
	switch v.Kind() {
	case reflect.String:
		return quoted(v.String(), false), !fitsBlock(v.String())
	case reflect.Slice:
		var words []string
		for i := range v.Len() {
			if v.Index(i).Kind() != reflect.String {
				return "", false
			}
			words = append(words, quoted(v.Index(i).String(), true))
		}
		text = "[" + strings.Join(words, ", ") + "]"
		return text, len(text) <= shortLine
	case reflect.Struct, reflect.Map:
		members := membersOf(v)
		if v.Type() == reflect.TypeFor[Reference]() && len(members) == 1 {
			return "{" + members[0].name + ": " + quoted(members[0].value.String(), true) + "}", true
		}
		return "{}", len(members) == 0
	}
	return fmt.Sprint(v.Interface()), true
}

// fitsBlock reports whether a text has several lines, and can be written without escapes.
func fitsBlock(text string) bool {
	needsEscape := func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsGraphic(r) }
	return strings.Contains(text, "\n") && strings.TrimSpace(text) != "" && !strings.ContainsFunc(text, needsEscape)
}

// block writes a literal block scalar.
func (w *writer) block(text, indent string) {
	w.WriteString(" |")
	if strings.ContainsAny(text[:1], " \t\n") {
		w.WriteString("2") // the indentation cannot be told from the first line
	}
	if !strings.HasSuffix(text, "\n") {
		w.WriteString("-")
	} else if strings.HasSuffix(text, "\n\n") {
		w.WriteString("+")
	}
	w.WriteString("\n")
	for line := range strings.SplitSeq(strings.TrimSuffix(text, "\n"), "\n") {
		if line != "" {
			w.WriteString(indent + line)
		}
		w.WriteString("\n")
	}
}

var (
	// notText matches what a reader of YAML 1.1 or 1.2 may take for a switch, nothing, a number, a time of
	// day (52:54:00:12:34:56 is one) or a date.
	notText = regexp.MustCompile(`^(?i:y|n|yes|no|on|off|true|false|null|[0-9][0-9_,]*(\.[0-9_]*)?(e[-+]?[0-9]+)?|0[xob][0-9a-f_]+|[0-9][0-9_]*(:[0-9]+)+(\.[0-9_]*)?|[0-9]{4}-[0-9]+-[0-9]+([t ].*)?)$`)
	// plainText and plainWord match what needs no quotes on a line of its own, and between brackets.
	plainText = regexp.MustCompile(`^[\pL0-9/][\pL0-9 _./@=+,;:()<>*?&%~!'{}-]*$`)
	plainWord = regexp.MustCompile(`^[\pL0-9/][\pL0-9_./@=+-]*$`)
)

// quoted returns a text as one line that every reader takes for that text.
func quoted(text string, inBrackets bool) string {
	plain := plainText
	if inBrackets {
		plain = plainWord
	}
	endsEarly := strings.Contains(text, ": ") || strings.HasSuffix(text, ":") || strings.HasSuffix(text, " ")
	if plain.MatchString(text) && !endsEarly && !notText.MatchString(text) {
		return text
	}
	return strconv.Quote(text) // YAML has all of Go's escapes
}
