package fleet

import (
	"go/build"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// The rules are pure: the same commands give the same state on every node.
func TestTheRulesReachNothingOutside(t *testing.T) {
	allowed := []string{"bufio", "bytes", "cmp", "compress/flate", "context", "crypto/sha256", "encoding/base64", "encoding/binary", "encoding/hex", "encoding/json", "errors", "fmt", "hash/maphash", "io", "maps", "math", "net/netip", "path", "reflect", "slices", "strconv", "strings", "time",
		"github.com/lpmos/lpmos/agent/plain", "github.com/lpmos/lpmos/agent/quirks", "github.com/lpmos/lpmos/agent/wire"}
	// The planner runs before the log, so it may use code whose results differ between versions of Go.
	const lazyRegexp = "github.com/lpmos/lpmos/agent/plain/lazyregexp"
	onlyPlanner := []string{"crypto/x509", "github.com/lpmos/lpmos/agent/sbat", lazyRegexp}
	// Packed tasks keep buffers and decoded tasks for reuse, which changes no result.
	onlyInFile := map[string]string{"sync": "task_past_pack.go", "sync/atomic": "task_past_pack.go", "unique": "task_past_install.go"}
	const below = "github.com/lpmos/lpmos/consensus/fleet/"
	for folders := []string{"."}; len(folders) > 0; folders = folders[1:] {
		p, err := build.ImportDir(folders[0], 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, imported := range p.Imports {
			if p.Name == "planner" && slices.Contains(onlyPlanner, imported) {
				continue
			}
			if p.Name == "answers" && imported == lazyRegexp {
				continue // no rule calls it, which TheBorder would show
			}
			if places := p.ImportPos[imported]; len(places) == 1 && places[0].Filename == onlyInFile[imported] {
				continue
			}
			folder, isBelow := strings.CutPrefix(imported, below)
			if isBelow {
				folders = append(folders, folder)
			}
			if !isBelow && !slices.Contains(allowed, imported) {
				t.Errorf("%s imports %s; it may import %v", p.Name, imported, allowed)
			}
		}
	}
}

// A rule that called this build's planner would make nodes of two builds diverge.
func TestOnlyWhatRunsBeforeTheLogKnowsThePlanner(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	places := p.ImportPos["github.com/lpmos/lpmos/consensus/fleet/planner"]
	isInRule := func(place token.Position) bool { return !strings.HasPrefix(place.Filename, "plan_prepare") }
	if len(places) == 0 || slices.ContainsFunc(places, isInRule) {
		t.Errorf("the planner is imported at %v; rules ask State.planner", places)
	}
}
