package appliance

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// eachSourceFile calls f with every file that is not a test, and its path from the top of the module.
func eachSourceFile(t *testing.T, f func(name string, file *ast.File)) {
	t.Helper()
	for dir, p := range packages(t) {
		for _, name := range p.GoFiles {
			f(path.Join(dir, name), parseSource(t, path.Join(dir, name)))
		}
	}
}

func parseSource(t *testing.T, name string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path.Join("..", name), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// oldLevels returns the names of the log levels up to fleet.OldestLevel.
func oldLevels(t *testing.T) (names []string) {
	t.Helper()
	for node := range ast.Preorder(parseSource(t, "consensus/fleet/log_level.go")) {
		constant, ok := node.(*ast.ValueSpec)
		if !ok || len(constant.Values) != 1 {
			continue
		}
		if value, ok := constant.Values[0].(*ast.BasicLit); ok {
			if level, err := strconv.Atoi(value.Value); err == nil && level <= fleet.OldestLevel {
				names = append(names, constant.Names[0].Name)
			}
		}
	}
	if !slices.Contains(names, "LevelFirst") {
		t.Fatalf("the old levels were not found: %v", names)
	}
	return names
}

func TestOnlyTheRulesKnowOldLogLevels(t *testing.T) {
	t.Parallel()
	old := oldLevels(t)
	eachSourceFile(t, func(name string, file *ast.File) {
		if room(path.Dir(name)) == "consensus/fleet" {
			return
		}
		for node := range ast.Preorder(file) {
			if selector, ok := node.(*ast.SelectorExpr); ok && slices.Contains(old, selector.Sel.Name) {
				t.Errorf("%s names %s; remove the check, because no change is accepted below fleet.OldestLevel", name, selector.Sel.Name)
			}
		}
	})
}

func TestOnlyReplayUsesTheOldPlanner(t *testing.T) {
	t.Parallel()
	allowed := []string{"consensus/fleet/level4_plan.go", "consensus/fleet/task_record.go"}
	oldPlanner := strconv.Quote(module + "/consensus/fleet/oldplanner")
	eachSourceFile(t, func(name string, file *ast.File) {
		for _, imported := range file.Imports {
			if imported.Path.Value == oldPlanner && !slices.Contains(allowed, name) {
				t.Errorf("%s imports oldplanner, which only replays old logs; use planner", name)
			}
		}
	})
}
