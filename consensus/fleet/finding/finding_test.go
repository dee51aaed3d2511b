package finding

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

var placeholder = regexp.MustCompile(`\{(\w+)[:}]`)

// made returns the kinds that the planners make, each with the names of its arguments.
func made(t *testing.T) map[string][][]string {
	kinds := map[string][][]string{"plan_missing": {{"machine"}}, "plan_unsound": {{"machine"}}} // by the rules
	files, err := filepath.Glob("../*planner/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			call, isCall := node.(*ast.CallExpr)
			if !isCall || types.ExprString(call.Fun) != "found" {
				continue
			}
			kind, names := strings.Trim(types.ExprString(call.Args[0]), `"`), []string{}
			for i := 1; i < len(call.Args); i += 2 {
				names = append(names, strings.Trim(types.ExprString(call.Args[i]), `"`))
			}
			if len(call.Args)%2 == 0 {
				t.Errorf("%s: an argument of %s has no value", name, kind)
			}
			kinds[kind] = append(kinds[kind], names)
		}
	}
	return kinds
}

func TestEveryKindHasASentenceThatFitsItsArguments(t *testing.T) {
	t.Parallel()
	kinds := made(t)
	for kind, calls := range kinds {
		if current[kind] == "" {
			t.Errorf("%s has no sentence", kind)
		}
		for _, names := range calls {
			for _, match := range placeholder.FindAllStringSubmatch(strings.ReplaceAll(current[kind], "{{", ""), -1) {
				if match[1] != "because" && !slices.Contains(names, match[1]) {
					t.Errorf("the sentence of %s has {%s}, and a planner gives only %q", kind, match[1], names)
				}
			}
		}
	}
	for kind := range current {
		if kinds[kind] == nil {
			t.Errorf("no planner finds %s", kind)
		}
	}
}

func TestWording(t *testing.T) {
	t.Parallel()
	stick := New("passed_over", "name", "sdb", "disk", "{name} [B]|", "because", New("removable"))
	hinted := New("no_disk_fits", "image", "debian", "because", []*wire.Finding{stick, stick})
	hinted.Hints = []wire.Finding{*New("use_512_byte_image")}
	const variant = "use the standard variant of the image, which is built for 512-byte sectors"
	for _, c := range []struct {
		finding     *wire.Finding
		text, wayOn string
	}{
		{New("no_disk_fits", "image", "debian"), "no suitable disk for image debian", ""},
		{hinted, "no suitable disk for image debian (sdb {name} [B]|: removable; select it explicitly to use it; sdb {name} [B]|: removable; select it explicitly to use it); " + variant, "select it explicitly to use it; " + variant},
		{New("no_disk_matches", "rule", `a"b`, "disks", "none"), `no disk on this machine matches "a\"b"; it has none`, ""},
		{New("disk_on_fire", "disk", "A", "because", New("read_only")), "disk on fire, disk A: read-only; see a node with a newer version for details", "see a node with a newer version for details"},
	} {
		if got := Worded(c.finding); got.Text != c.text || got.WayOn != c.wayOn {
			t.Errorf("%s reads\n%s\nwith the way on %q, want\n%s\nwith %q", c.finding.Kind, got.Text, got.WayOn, c.text, c.wayOn)
		}
	}
}

func TestOnlyANoteIsLessThanAWarning(t *testing.T) {
	t.Parallel()
	p := WordedPlan(&wire.Plan{Findings: []wire.Finding{{Kind: "method_quick", Severity: wire.SeverityNote}, {Kind: "no_gateway", Severity: "of a newer build"}}})
	if len(p.Notes) != 1 || len(p.Warnings) != 1 || p.Warnings[0] != p.Findings[1].Text {
		t.Errorf("the notes are %q, and the warnings %q", p.Notes, p.Warnings)
	}
}

func FuzzWording(f *testing.F) {
	f.Add("no_disk_matches", "rule", "{disks}[|")
	f.Add("newer_kind{", "a}[", "value")
	f.Fuzz(func(t *testing.T, kind, name, value string) {
		worded := Worded(New(kind, name, value))
		if current[kind] == "" && !strings.HasSuffix(worded.Text, "see a node with a newer version for details") {
			t.Errorf("an unknown kind reads %q", worded.Text)
		}
	})
}
