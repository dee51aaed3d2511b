package fleet

import (
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
)

// The list is kept by hand: -update must not be able to change it.
func TestTheConstantsOfTheLogDoNotChange(t *testing.T) {
	var now []string
	for _, name := range []string{"log_constants.go", "settings/constants.go", "planning/constants.go", "oldplanner/constants.go",
		"audit/constants.go", "people/constants.go", "../../agent/plain/stored.go"} {
		now = append(now, constantsOf(t, name)...)
	}
	text, err := os.ReadFile("testdata/constants.txt")
	if err != nil {
		t.Fatal(err)
	}
	pinned := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, line := range pinned {
		if !slices.Contains(now, line) {
			t.Errorf("%s has changed.\n%s", line, needsALevel)
		}
	}
	if t.Failed() {
		return
	}
	for _, line := range now {
		if !slices.Contains(pinned, line) {
			t.Errorf("add the new constant to testdata/constants.txt: %s", line)
		}
	}
}

func constantsOf(t *testing.T, name string) (lines []string) {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ValueSpec); ok {
			var value strings.Builder
			if err := printer.Fprint(&value, token.NewFileSet(), spec.Values[0]); err != nil {
				t.Fatal(err)
			}
			lines = append(lines, spec.Names[0].Name+" = "+value.String())
		}
	}
	return lines
}
