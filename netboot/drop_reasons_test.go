package netboot

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var updateDrops = flag.Bool("update-drops", false, "rewrite the tables of dropped requests in docs/reference/drops.md")

// inspectSource visits every node of the package's functions, without tests.
func inspectSource(t *testing.T, visit func(file, function string, n ast.Node)) {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if function, ok := decl.(*ast.FuncDecl); ok {
				for n := range ast.Preorder(function) {
					visit(name, function.Name.Name, n)
				}
			}
		}
	}
}

// reasonIn returns the expression by which a call or a return statement names a drop reason, or nil.
func reasonIn(function string, n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.ReturnStmt:
		if function == "parseRequest" {
			return n.Results[1]
		}
	case *ast.CallExpr:
		called := types.ExprString(n.Fun)
		switch {
		case len(n.Args) == 3 && (strings.HasSuffix(called, ".drop") || strings.HasSuffix(called, ".explain")):
			return n.Args[1]
		case strings.HasSuffix(called, ".drops.add"), function == "behindNAT" && called == "l.add":
			return n.Args[0]
		}
	}
	return nil
}

func TestEveryDropReasonHasAnEntry(t *testing.T) {
	t.Parallel()
	constants := map[string]string{"dropInfiniBand": dropInfiniBand, "dropCard": dropCard}
	passOn := []string{"drop", "explain", "take"} // a reason that they were given
	found := 0
	inspectSource(t, func(file, function string, n ast.Node) {
		expr := reasonIn(function, n)
		_, isVariable := expr.(*ast.Ident)
		if expr == nil || (isVariable && slices.Contains(passOn, function)) {
			return
		}
		found++
		name := strings.Trim(types.ExprString(expr), `"`)
		if name != "" && dropReasons[cmp.Or(constants[name], name)] == nil {
			t.Errorf("%s: %s drops a request with %q, which dropReasons lacks", file, function, name)
		}
	})
	if found < len(dropReasons) {
		t.Errorf("found %d drops in the source, want at least %d", found, len(dropReasons))
	}
	kinds := map[string]bool{}
	for name, reason := range dropReasons {
		if reason.kind == "" || kinds[reason.kind] || reason.text == "" {
			t.Errorf("%q needs a text and a kind of its own", name)
		}
		kinds[reason.kind] = true
		if reason.problem && reason.fix == "" {
			t.Errorf("%q is a problem without a fix", name)
		}
		if d := reason.describe(dropped{}); strings.Contains(d.Text+d.Fix, "{") {
			t.Errorf("%q has an unknown placeholder: %s; %s", name, d.Text, d.Fix)
		}
	}
}

func TestNoHandlerIsSilentWithoutADropReason(t *testing.T) {
	t.Parallel()
	neverAnswered := []string{"decline", "release"} // RFC 2131 has no response to these
	inspectSource(t, func(file, function string, n ast.Node) {
		ret, ok := n.(*ast.ReturnStmt)
		if !ok || len(ret.Results) != 2 || strings.HasPrefix(file, "drop") || slices.Contains(neverAnswered, function) {
			return
		}
		if types.ExprString(ret.Results[0]) == "reply{}" && types.ExprString(ret.Results[1]) == "false" {
			t.Errorf("%s: %s leaves a request unanswered without r.drop or r.explain", file, function)
		}
	})
}

func TestTheManualListsEveryDropReason(t *testing.T) {
	t.Parallel()
	example := strings.NewReplacer("{interface}", "eno2", "{network}", "10.9.0.0/24", "{subnet}", "10.9.0.0/24",
		"{source}", "10.8.0.1", "{relay}", "10.9.0.2", "{relays}", "10.9.0.1,10.9.0.2",
		"{flags}", "--range FIRST-LAST --gateway IP")
	byKind := func(a, b *dropReason) int { return cmp.Compare(a.kind, b.kind) }
	rows := map[bool]string{}
	for _, r := range slices.SortedFunc(maps.Values(dropReasons), byKind) {
		rows[r.problem] += example.Replace(fmt.Sprintf("| `%s` | %s | %s |\n", r.kind, r.text, cmp.Or(r.fix, "nothing")))
	}
	const header = "\n\n| kind | example message | what to do |\n|---|---|---|\n"
	want := "\n## Drops that are problems" + header + rows[true] + "\n## Routine drops" + header + rows[false]

	const (
		path    = "../docs/reference/drops.md"
		command = "go test ./netboot -run DropReason -update-drops"
		begin   = "<!-- generated: " + command + " -->\n"
		end     = "\n<!-- end of generated drops -->"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(page), begin)
	have, tail, ok := strings.Cut(rest, end)
	switch {
	case !ok:
		t.Errorf("%s lacks the marks %q and %q", path, begin, end)
	case *updateDrops:
		if err := os.WriteFile(path, []byte(head+begin+want+end+tail), 0o644); err != nil {
			t.Fatal(err)
		}
	case have != want:
		t.Errorf("%s is out of date: run %s", path, command)
	}
}
