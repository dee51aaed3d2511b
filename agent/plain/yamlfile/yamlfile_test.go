package yamlfile

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"go.yaml.in/yaml/v4"
)

// outline writes a tree on one line, with the line of each value.
func outline(nodes ...*yaml.Node) string {
	var all []string
	for _, n := range nodes {
		if n.Kind == yaml.ScalarNode {
			all = append(all, fmt.Sprintf("%s@%d", n.Value, n.Line))
		} else {
			all = append(all, "("+outline(n.Content...)+")")
		}
	}
	return strings.Join(all, " ")
}

var unusualForms = map[string]string{
	"%YAML 1.2\n---\na: b\n":          "(a@3 b@3)",
	"# \x07\u0085\na: x\x1by\u2028\n": "(a@2 x\x1by\u2028@2)",
	"a: '{b:[c]}'\nd: [e:f]\n":        "(a@1 {b:[c]}@1 d@2 (e:f@2))",

	"{\n\t\"a\": [\n\t\t\"b\\/c\"\n\t]\n}":      "(a@2 (b/c@3))",
	`{"\ud83d\udc4d": "\\\uD83D\uDC4D\\ud83d"}`: `(👍@1 \👍\ud83d@1)`,
	`- \ud83d\udc4d: '\ud83d\udc4d'`:            `((\ud83d\udc4d@1 \ud83d\udc4d@1))`,
}

func TestUnusualFormsAreRead(t *testing.T) {
	t.Parallel()
	for text, want := range unusualForms {
		roots, fault := ParseStrictly(text)
		if fault != nil || outline(roots...) != want {
			t.Errorf("%q is %q (%v), not %q", text, outline(roots...), fault, want)
		}
	}
}

func TestAFaultNamesItsLikelyCauseAndNoValue(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a:\n\t- b\n":                      "2:1: this line is indented with a tab",
		"bmc:\n  \taddress: hunter2\n":     "2:3: this line is indented with a tab",
		"a:\n  \t- b\n  - c\n":             "2:3: this line is indented with a tab",
		"- {a: b, password:hunter2}":       "1:18: YAML requires a space after this colon",
		"{a: b, dns:[c,d]}":                "1:",
		"{\n\t\"a\": \"b\"\n\t\"c\": 1\n}": "3:2: invalid YAML",
		`["\ud83d\udc4d", "\ud83d"]`:       "1:21: invalid YAML",
		"- note: %5 off\n":                 "1:9: invalid YAML",
		"args:\nquiet\nb: c\n":             "3:",
		"a: b\n=======\nc: d\n":            "2:1: found a merge conflict marker",
		"a: b\npassword: *hunter2\n":       "2:11: unknown YAML anchor",
		"password: !a{hunter2\n":           "1:13: invalid YAML; quote values that start with !",
		"a: b\nc: \"hunter2\nd: e\n":       "4:1: invalid YAML: found unexpected end of stream while scanning a quoted scalar that starts on line 2",
	} {
		_, fault := ParseStrictly(text)
		if fault == nil {
			t.Fatalf("%q is read", text)
		}
		got := fmt.Sprintf("%d:%d: %s", fault.Line, fault.Column, fault.Text)
		if !strings.HasPrefix(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func FuzzJSONStrings(f *testing.F) {
	f.Add("repaired 👍 \\ud83d\\udc4d \"/\t")
	f.Fuzz(func(t *testing.T, text string) {
		var escaped strings.Builder
		for _, unit := range utf16.Encode([]rune(text)) {
			_, _ = fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
		roots, fault := Parse("{\n\t\"a\": \"" + escaped.String() + "\"\n}")
		if want := "(a@2 " + string([]rune(text)) + "@2)"; fault != nil || outline(roots...) != want {
			t.Errorf("got %q (%v), want %q", outline(roots...), fault, want)
		}
	})
}

func FuzzParseStrictly(f *testing.F) {
	for text := range unusualForms {
		f.Add(text)
	}
	f.Add("{a:b, c: [d]}")
	f.Fuzz(func(t *testing.T, text string) {
		roots, fault := ParseStrictly(text)
		if fault != nil && (roots != nil || fault.Line < 1 || fault.Column < 1) {
			t.Errorf("%d documents, and the fault %v", len(roots), fault)
		}
	})
}
