package appliance

import (
	"errors"
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/lpmos/lpmos"

// packages returns every package of the module, by its folder.
func packages(t *testing.T) map[string]*build.Package {
	t.Helper()
	all, err := readPackages()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// readPackages reads the files itself: go test would cache what a child process finds.
var readPackages = sync.OnceValues(func() (map[string]*build.Package, error) {
	out := map[string]*build.Package{}
	err := filepath.WalkDir("..", func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		name := d.Name()
		if path != ".." && (strings.HasPrefix(name, ".") || slices.Contains([]string{"testdata", "node_modules", "build", "bin"}, name)) {
			return fs.SkipDir
		}
		p, err := build.ImportDir(path, 0)
		var none *build.NoGoError
		if errors.As(err, &none) {
			return nil
		}
		rel, relErr := filepath.Rel("..", path)
		out[filepath.ToSlash(rel)] = p
		return errors.Join(err, relErr)
	})
	return out, err
})

// room is the part of the house a package belongs to.
func room(pkg string) string {
	for _, r := range []string{".", "cmd/lpmos-agent", "cmd", "appliance/agents", "appliance/testkit", "appliance", "netboot", "agent/plain", "agent/quirks", "agent/wire", "agent/disk",
		"agent/pefile", "agent/sbat", "agent/efikeys", "agent/inflate", "agent/luks", "agent", "images", "ui", "consensus/consensustest", "consensus/fleet", "consensus"} {
		if pkg == r || strings.HasPrefix(pkg, r+"/") {
			return r
		}
	}
	return ""
}

// arrows are the rooms each room may import, beside itself and the leaf agent/plain. They run down only,
// and rooms on one floor do not know each other.
var arrows = map[string][]string{
	"cmd":                     {"appliance", "netboot", "appliance/agents", "images", "ui", "consensus", "consensus/fleet", "agent/quirks", "agent/wire", "agent/disk", "agent"},
	"appliance":               {"netboot", "appliance/agents", "images", "ui", "consensus", "consensus/fleet", "agent/quirks", "agent/wire", "agent/disk", "agent/pefile", "agent/sbat", "agent/luks", "agent"},
	"netboot":                 {"consensus", "consensus/fleet", "agent/wire"},
	"appliance/agents":        {"consensus", "consensus/fleet", "agent/quirks", "agent/wire", "agent/luks"},
	"images":                  {"consensus", "consensus/fleet", "agent/wire", "agent/disk", "agent/pefile", "agent/sbat", "agent/efikeys", "agent/inflate"},
	"ui":                      {"consensus", "consensus/fleet", "agent/quirks", "agent/wire"},
	"consensus/consensustest": {"consensus", "consensus/fleet", "agent/wire"},
	"appliance/testkit":       {"appliance"},
	"consensus":               {"consensus/fleet", "agent/wire"},
	"consensus/fleet":         {"agent/quirks", "agent/sbat", "agent/wire"},
	"cmd/lpmos-agent":         {"agent", "agent/quirks", "agent/wire", "agent/disk", "agent/luks"},
	"agent":                   {"agent/quirks", "agent/wire", "agent/disk", "agent/pefile", "agent/sbat", "agent/efikeys", "agent/inflate", "agent/luks"},
	"agent/quirks":            {"agent/wire"},
	"agent/disk":              {},
	"agent/pefile":            {},
	"agent/sbat":              {"agent/pefile", "agent/wire"},
	"agent/efikeys":           {"agent/disk", "agent/wire"},
	"agent/inflate":           {},
	"agent/luks":              {},
	"agent/plain":             {},
	"agent/wire":              {},
}

func TestArrowsRunDownOnly(t *testing.T) {
	t.Parallel()
	arrowsSeen := 0
	for pkg, p := range packages(t) {
		from := room(pkg)
		if from == "" {
			t.Errorf("%s is in no room of the house; its folder belongs below one of them", pkg)
			continue
		}
		for _, imported := range p.Imports {
			inside, ours := strings.CutPrefix(imported, module+"/")
			if !ours {
				continue
			}
			arrowsSeen++
			if to := room(inside); to != from && to != "agent/plain" && !slices.Contains(arrows[from], to) {
				t.Errorf("%s imports %s: %s may import %v only", pkg, inside, from, arrows[from])
			}
		}
	}
	if arrowsSeen < 20 {
		t.Errorf("only %d imports were looked at", arrowsSeen)
	}
}

// layers orders the packages within a room, top first. A package may import only from later layers.
// Packages that are not listed come after those that are.
var layers = map[string][]string{
	"appliance": {"appliance/bench/raft appliance/bench/scale appliance/e2e/journey appliance/e2e/released", "appliance/lab/scenario",
		"appliance/lab appliance/doctor", "appliance/lab/sim", "appliance", "appliance/power/discover appliance/emergency",
		"appliance/backup appliance/bootevents appliance/cluster appliance/power/console appliance/power appliance/presence appliance/webhook", "appliance/host/datadir"},
	"netboot":   {"netboot/bench", "netboot/pxeclient", "netboot", "netboot/stall netboot/bootloader", "netboot/lease netboot/tftp", "netboot/event"},
	"ui":        {"ui", "ui/internal/live", "ui/api/apitest ui/api/client", "ui/api", "ui/api/shared ui/api/internal/auditfilter ui/api/internal/openapi", "ui/api/view", "ui/api/types"},
	"consensus": {"consensus/chaos", "consensus"},
	"cmd": {"cmd/lpmos/machinecmd cmd/lpmos/labcmd cmd/lpmos/sitecmd", "cmd/lpmos/powercmd cmd/lpmos/poolcmd cmd/lpmos/networkcmd", "cmd/lpmos/installcmd", "cmd/lpmos/hostcmd",
		"cmd/lpmos/clustercmd cmd/lpmos/confirm cmd/lpmos/imagecmd cmd/lpmos/peoplecmd", "cmd/lpmos/cli"},
}

func TestArrowsRunDownWithinARoom(t *testing.T) {
	t.Parallel()
	for pkg, p := range packages(t) {
		order := layers[room(pkg)]
		layer := func(pkg string) int {
			return slices.IndexFunc(order, func(l string) bool { return slices.Contains(strings.Fields(l), pkg) })
		}
		if p.Name == "main" {
			continue // nothing can import it
		}
		for _, imported := range p.Imports {
			inside := strings.TrimPrefix(imported, module+"/")
			if from, to := layer(pkg), layer(inside); to >= 0 && (from < 0 || to <= from) {
				t.Errorf("%s imports %s, which is not below it in %q", pkg, inside, order)
			}
		}
	}
}

func TestTheRulesAreFreeOfTheWorld(t *testing.T) {
	t.Parallel()
	p := packages(t)["consensus/fleet"]
	for _, never := range []string{"net", "net/http", "os", "os/exec", "syscall", "math/rand", "math/rand/v2", "crypto/rand", "log/slog"} {
		if slices.Contains(p.Imports, never) {
			t.Errorf("consensus/fleet imports %s", never)
		}
	}
}

func TestTrustIsKeysAndNothingElse(t *testing.T) {
	t.Parallel()
	for _, imported := range packages(t)["appliance/trust"].Imports {
		// The signer has to know what it signs.
		if strings.HasPrefix(imported, module) && imported != module+"/agent/wire" || imported == "net" || imported == "net/http" {
			t.Errorf("appliance/trust imports %s", imported)
		}
	}
}

// linked returns each package that a package of ours links, with one that imports it. Of other modules, it
// names only what we import.
func linked(t *testing.T, pkg string) map[string]string {
	t.Helper()
	all, importer := packages(t), map[string]string{}
	for queue := []string{pkg}; len(queue) > 0; queue = queue[1:] {
		p := all[queue[0]]
		if p == nil {
			t.Fatalf("%s links %s, which is not there", pkg, queue[0])
		}
		for _, imported := range p.Imports {
			inside, ours := strings.CutPrefix(imported, module+"/")
			if ours && importer[inside] == "" {
				queue = append(queue, inside)
			}
			importer[inside] = queue[0]
		}
	}
	return importer
}

func TestTheAgentLinksTheStandardLibraryOnly(t *testing.T) {
	t.Parallel()
	all := linked(t, "cmd/lpmos-agent")
	for pkg, by := range all {
		first, _, _ := strings.Cut(pkg, "/")
		if strings.Contains(first, ".") {
			t.Errorf("the agent links %s, by %s", pkg, by)
		}
	}
	if all["agent/wire"] == "" {
		t.Error("the agent does not link agent/wire: the test looks at the wrong things")
	}
}

func TestTheClientLinksNoServer(t *testing.T) {
	t.Parallel()
	all := linked(t, "ui/api/client")
	for _, server := range []string{"ui/api", "ui/api/view", "ui/auth", "consensus", "github.com/danielgtaylor/huma/v2"} {
		if all[server] != "" {
			t.Errorf("the client links %s, by %s", server, all[server])
		}
	}
	if all["ui/api/types"] == "" {
		t.Error("the client does not link ui/api/types: the test looks at the wrong things")
	}
}

// Commands that run a node link the server through package appliance, so only direct imports are checked for those.
func TestCLIDoesNotImportTheAPIServer(t *testing.T) {
	t.Parallel()
	for pkg, p := range packages(t) {
		if room(pkg) == "cmd" && slices.Contains(p.Imports, module+"/ui/api") {
			t.Errorf("%s imports ui/api; move what it needs to ui/api/shared", pkg)
		}
	}
	all := linked(t, "cmd/lpmos/cli")
	if all["ui/api"] != "" {
		t.Errorf("cmd/lpmos/cli links ui/api, through %s", all["ui/api"])
	}
	if all["ui/api/shared"] == "" {
		t.Error("cmd/lpmos/cli does not link ui/api/shared, so this test checks the wrong packages")
	}
}

func TestEveryPackageSaysWhatItIsFor(t *testing.T) {
	t.Parallel()
	for pkg, p := range packages(t) {
		want := "Package " + p.Name + " "
		if p.Name == "main" {
			want = "Command "
		}
		if len(p.GoFiles) > 0 && !strings.HasPrefix(p.Doc, want) && (p.Name != "main" || p.Doc == "") {
			t.Errorf("%s: the package comment begins %q, want %q", pkg, p.Doc, want)
		}
	}
}

var (
	linkInDoc = regexp.MustCompile(`\]\(([^)#\s]+)(#[^)\s]*)?\)`)
	pathInDoc = regexp.MustCompile("`([a-z][\\w-]*(?:/[\\w-]+)*/[\\w-]+\\.(?:go|md|js|jsonl))`")
)

// A doc that names a file which has moved sends people looking for it.
func TestDocsNameFilesThatExist(t *testing.T) {
	t.Parallel()
	named := 0
	err := filepath.WalkDir("..", func(path string, d os.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != ".." && (strings.HasPrefix(d.Name(), ".") || slices.Contains([]string{"testdata", "node_modules", "build", "bin"}, d.Name())):
			return fs.SkipDir
		case d.IsDir() || filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		check := func(name string, from ...string) {
			named++
			if !slices.ContainsFunc(from, func(dir string) bool { _, err := os.Stat(filepath.Join(dir, name)); return err == nil }) {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
		for _, m := range linkInDoc.FindAllStringSubmatch(string(text), -1) {
			if !strings.Contains(m[1], "://") {
				check(m[1], filepath.Dir(path))
			}
		}
		for _, m := range pathInDoc.FindAllStringSubmatch(string(text), -1) {
			check(m[1], "..", filepath.Dir(path), "../consensus")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if named < 50 {
		t.Errorf("only %d names were found in the docs", named)
	}
}
