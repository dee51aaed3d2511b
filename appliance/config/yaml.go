package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
)

// places maps the names used in errors ("listen", "reservations[3]") to "FILE:LINE:COLUMN".
type places map[string]string

// parseYAML reads a file into cfg and returns the keys it found. Look-alike characters are an error
// unless lenient is set.
func parseYAML(file, text string, cfg *Config, lenient bool) (keys []string, at places, err error) {
	if err := checkSpaces(file, text); err != nil && !lenient {
		return nil, nil, err
	}
	roots, fault := yamlfile.ParseStrictly(text)
	if fault != nil {
		return nil, nil, &Error{Where: fmt.Sprintf("%s:%d:%d", file, fault.Line, fault.Column), Text: fault.Text}
	}
	at = places{}
	roots = slices.DeleteFunc(roots, yamlfile.IsNull) // an empty document leaves the defaults as they are
	if len(roots) == 0 {
		return nil, at, nil
	}
	d, root := &decoder{file: file}, roots[0] // only the first document counts
	d.value(root, reflect.ValueOf(cfg).Elem())
	if d.mistake != nil {
		return nil, nil, d.mistake
	}
	for _, e := range d.entries(root) {
		key := e.Key.Value
		keys = append(keys, key)
		at[key] = d.position(e.Key)
		if e.Value.Kind != yaml.SequenceNode {
			continue
		}
		for i, item := range e.Value.Content {
			if item.Kind == yaml.MappingNode && len(item.Content) > 0 {
				item = item.Content[0]
			}
			at[fmt.Sprintf("%s[%d]", key, i)] = d.position(item)
		}
	}
	return keys, at, nil
}

// fieldsOf maps a struct's YAML keys to its fields, including those of inlined structs.
func fieldsOf(t reflect.Type) map[string]reflect.StructField {
	out := map[string]reflect.StructField{}
	if t.Kind() != reflect.Struct {
		return out
	}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); name != "" {
			out[name] = f
		}
	}
	return out
}

// checkSpaces finds characters that look like a space or a quotation mark but that YAML reads as part
// of a word. They come from web pages and word processors, and are fine inside quotes and comments.
func checkSpaces(file, text string) error {
	for number, line := range strings.Split(text, "\n") {
		quote, before := rune(0), ' '
		for column, r := range []rune(line) {
			if quote == 0 && r == '#' && unicode.IsSpace(before) {
				break
			}
			name := ""
			switch {
			case quote != 0:
				if r == quote {
					quote = 0
				}
			case r == '"' || r == '\'':
				quote = r
			default:
				name = textfile.Lookalike(r)
			}
			if name != "" {
				return &Error{Where: fmt.Sprintf("%s:%d:%d", file, number+1, column+1), Text: "found " + name, Hint: "replace it with an ordinary space or quotation mark"}
			}
			before = r
		}
	}
	return nil
}

// located adds the position in the file to an error about a key.
func located(err error, at places, from Origins, file string) error {
	var e *Error
	if !errors.As(err, &e) {
		return err
	}
	key, _, _ := strings.Cut(e.Where, "[")
	if where := at[e.Where]; where != "" && from[key] == file {
		return &Error{Where: where + ": " + e.Where, Text: e.Text, Hint: e.Hint}
	}
	return err
}
