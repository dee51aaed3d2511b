package fleet

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A replay notices a changed rule only if some log happens to reach the change. A pin notices every change, and makes
// its author decide whether it needs a log level.

const pinFile = "testdata/frozen.txt"

var accept = flag.String("accept", "", "comma-separated declarations whose change is intended; rewrites their pins")

const howToAccept = `
Stored logs are replayed by every later build, including the commands that were refused. A rule that decides
differently rewrites history: it can delete a machine or change the audit log when a node is upgraded.

A change NEEDS A LEVEL if any command could now be accepted, refused, stored or audited differently. This holds for a
single node too. Keep the old behavior, and use the new one only from an unreleased level on (README.md, "Log levels").
Vendor lists need no level in agent/quirks, and neither does other code that runs in State.Prepare.

If the change is behind an unreleased level, or gives the same result for every input (such as a rename), accept it:

	go test ./consensus/fleet -run TheBorder -accept %s`

// refusalFunctions create the error of a refused command. Their message is displayed, and no hash covers it.
var refusalFunctions = []string{"fleet.refuse", "fleet.invalid", "refusal.New", "refusal.Field",
	"errors.New", "fmt.Errorf"}

// wordingFiles hold only display text, which may be reworded without a level.
var wordingFiles = []string{"consensus/fleet/audit/wording.go", "consensus/fleet/finding/wording_*.go"}

func checkPins(t *testing.T, code *program, frozen []*declaration) {
	pins := readPins(t)
	current := map[string]string{}
	byName := map[string]*declaration{}
	for _, d := range frozen {
		if !matchesAny(wordingFiles, d.file) {
			current[d.name] = shortHash(current[d.name] + code.canonical(d)) // a package may have several init functions
			byName[d.name] = d
		}
	}
	// Rules store these sentences, and most of them come from a wording file.
	current["audit.StoredWording"] = shortHash(current["audit.StoredWording"] + fmt.Sprint(audit.StoredWording))
	if *accept != "" {
		for name := range strings.SplitSeq(*accept, ",") {
			pins[name] = current[name]
		}
		maps.DeleteFunc(pins, func(_, hash string) bool { return hash == "" })
		writePins(t, pins)
	}

	all := maps.Clone(pins)
	maps.Copy(all, current)
	var names []string
	var report strings.Builder
	for _, name := range slices.Sorted(maps.Keys(all)) {
		d := byName[name]
		switch {
		case pins[name] == current[name]:
			continue
		case d == nil:
			fmt.Fprintf(&report, "no rule uses %s any more\n", name)
		case pins[name] == "":
			fmt.Fprintf(&report, "a rule now uses %s in %s, which freezes it:\n\t%s\n", name, d.file, d.trail())
		default:
			fmt.Fprintf(&report, "%s in %s has changed:\n\t%s\n", name, d.file, d.trail())
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		t.Errorf("the replicated state machine has changed:\n%s"+howToAccept, &report, strings.Join(names, ","))
	}
}

func readPins(t *testing.T) map[string]string {
	text, err := os.ReadFile(pinFile)
	if err != nil {
		t.Fatal(err)
	}
	pins := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, hash, _ := strings.Cut(strings.TrimSpace(line), " ")
		pins[name] = hash
	}
	return pins
}

func writePins(t *testing.T, pins map[string]string) {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(pins)) {
		fmt.Fprintln(&text, name, pins[name])
	}
	if err := os.WriteFile(pinFile, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func shortHash(text string) string { return fmt.Sprintf("%.4x", sha256.Sum256([]byte(text))) }

// canonical returns the declaration's syntax tree as text, without comments, layout and the wording of refusals.
func (p *program) canonical(d *declaration) string {
	if c, ok := d.object.(*types.Const); ok { // its source does not show the value of iota
		return c.Type().String() + " " + c.Val().ExactString()
	}
	var text strings.Builder
	wording := map[ast.Node]bool{}
	ast.Inspect(d.node, func(node ast.Node) bool {
		if wording[node] {
			// %w decides what kind of error it is.
			message := p.info.Types[node.(ast.Expr)].Value.ExactString()
			fmt.Fprintf(&text, "(wording %d)", strings.Count(message, "%w"))
			return false
		}
		if call, ok := node.(*ast.CallExpr); ok {
			p.markWording(call, wording)
		}
		if node == nil {
			text.WriteString(")")
		} else {
			fmt.Fprintf(&text, "(%T %s", node, p.detail(node))
		}
		return true
	})
	return text.String()
}

// detail returns what a node means apart from its type and its children.
func (p *program) detail(node ast.Node) string {
	switch node := node.(type) {
	case *ast.Ident:
		if imported, ok := p.info.Uses[node].(*types.PkgName); ok {
			return imported.Imported().Path()
		}
		return node.Name
	case *ast.BasicLit:
		return node.Value
	case *ast.BinaryExpr:
		return node.Op.String()
	case *ast.UnaryExpr:
		return node.Op.String()
	case *ast.AssignStmt:
		return node.Tok.String()
	case *ast.IncDecStmt:
		return node.Tok.String()
	case *ast.BranchStmt:
		return node.Tok.String()
	case *ast.GenDecl:
		return node.Tok.String()
	case *ast.RangeStmt:
		return node.Tok.String()
	case *ast.CallExpr:
		return fmt.Sprint(node.Ellipsis != token.NoPos)
	case *ast.TypeSpec:
		return fmt.Sprint(node.Assign != token.NoPos)
	case *ast.ChanType:
		return fmt.Sprint(node.Dir)
	// The children of these nodes are optional, so their order alone does not tell which is which.
	case *ast.SliceExpr:
		return fmt.Sprint(node.Low != nil, node.High != nil)
	case *ast.ForStmt:
		return fmt.Sprint(node.Init != nil, node.Post != nil)
	case *ast.ValueSpec:
		return fmt.Sprint(len(node.Names), len(node.Values))
	}
	return ""
}

// markWording marks the constant text in the message of a refusal. Its code and field name are not wording.
func (p *program) markWording(call *ast.CallExpr, wording map[ast.Node]bool) {
	callee := call.Fun
	if selector, ok := callee.(*ast.SelectorExpr); ok {
		callee = selector.Sel
	}
	name, _ := callee.(*ast.Ident)
	function, ok := p.info.Uses[name].(*types.Func)
	if !ok || function.Pkg() == nil || !slices.Contains(refusalFunctions, function.Pkg().Name()+"."+function.Name()) {
		return
	}
	message := function.Signature().Params().Len() - 1
	if function.Signature().Variadic() {
		message--
	}
	for _, argument := range call.Args[message:] {
		for node := range ast.Preorder(argument) {
			if expression, ok := node.(ast.Expr); ok && p.isConstantText(expression) {
				wording[node] = true
			}
		}
	}
}

func (p *program) isConstantText(expression ast.Expr) bool {
	known := p.info.Types[expression]
	return known.Value != nil && known.Value.Kind() == constant.String
}
