package yamlfile

import (
	"fmt"
	"strings"
	"testing"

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

var releasedForms = map[string]string{
	"%YAML 1.2\n---\na: b\n":          "(a@3 b@3)",
	"# \x07\u0085\na: x\x1by\u2028\n": "(a@2 x\x1by\u2028@2)",
	"{mac:52:54:00,n:\"x y\",c: d}":   "(mac@1 52:54:00@1 n@1 x y@1 c@1 d@1)",
	"{a: b, dns:[c,d]}":               "(a@1 b@1 dns@1 (c@1 d@1))",
	"a:\n  \t- b\n  - c\n":            "(a@1 (b@2 c@3))",
	"- note: %5 off # why\n":          "((note@1 %5 off@1))",
	"hosts:\n[a, b]\nargs:\nquiet\n":  "(hosts@1 (a@2 b@2) args@3 quiet@4)",
	"a: '{b:[c]}'\nd: [e:f]\n":        "(a@1 {b:[c]}@1 d@2 (e:f@2))",
}

func TestWhatReleasedVersionsReadIsReadTheSame(t *testing.T) {
	t.Parallel()
	for text, want := range releasedForms {
		roots, fault := ParseLeniently(text, 1)
		if fault != nil || outline(roots...) != want {
			t.Errorf("%q is %q (%v), not %q", text, outline(roots...), fault, want)
		}
	}
}

func TestAFaultNamesItsLikelyCauseAndNoValue(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a:\n\t- b\n":                "12:1: this line is indented with a tab",
		"a: b\n=======\nc: d\n":      "12:1: found a merge conflict marker",
		"a: b\npassword: *hunter2\n": "12:11: unknown YAML anchor",
		"password: !a{hunter2\n":     "11:13: invalid YAML; quote values that start with !",
		"a: b\nc: \"hunter2\nd: e\n": "14:1: invalid YAML: found unexpected end of stream while scanning a quoted scalar that starts on line 12",
	} {
		_, fault := ParseLeniently(text, 11)
		if fault == nil {
			t.Fatalf("%q is read", text)
		}
		got := fmt.Sprintf("%d:%d: %s", fault.Line, fault.Column, fault.Text)
		if !strings.HasPrefix(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func FuzzParseLeniently(f *testing.F) {
	for text := range releasedForms {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, strict := Parse(text)
		_, lenient := ParseLeniently(text, 1)
		if lenient != nil && (strict == nil || *lenient != *strict || lenient.Line < 1 || lenient.Column < 1) {
			t.Errorf("the lenient parser finds %v, and the strict one %v", lenient, strict)
		}
	})
}
