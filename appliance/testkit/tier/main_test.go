package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

const systemTests = `//go:build system

package p

import ("os"; "os/exec"; "testing")

` + fullDebianMark + `
func TestMirror(t *testing.T) {}

` + noQEMUMark + `
func TestMoody(t *testing.T) {
	switch os.Getenv("MOOD") {
	case "fail":
		t.Fatal("no")
	case "skip":
		t.Run("part", func(t *testing.T) { t.Skip() })
	case "read":
		t.Log("` + testkit.ManualMark + `")
	case "boot":
		if out, err := exec.Command("qemu-system-x86_64", "--version").CombinedOutput(); err != nil {
			t.Fatalf("%s", out)
		}
	case "exit":
		os.Exit(0)
	case "edit":
		os.WriteFile(os.Getenv("EDITED"), nil, 0o644)
	}
}
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func commit(t *testing.T) {
	t.Helper()
	_, err := output("sh", "-ec", "git init -q; git add -A; git -c user.name=t -c user.email=t@example.org commit -q --allow-empty -m t")
	must(t, err)
}

// enterProject makes a committed module with tests of every tier.
func enterProject(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "git", "go", "make")
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module m\ngo 1.26\n", ".gitignore": "/build\n",
		"p/system_test.go": systemTests,
		"p/soak_test.go":   "//go:build soak\n\npackage p\nimport \"testing\"\nfunc TestLong(t *testing.T) {}",
		"p/unit_test.go":   "package p\nimport \"testing\"\nfunc TestUnit(t *testing.T) { t.Fail() }\nfunc FuzzIt(f *testing.F) {}",
	} {
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o644))
	}
	commit(t)
}

// expect runs the tier system, and compares its output and error with a pattern.
func expect(t *testing.T, o options, succeeds bool, pattern string) {
	t.Helper()
	o.tier, o.size = system, 100
	var out strings.Builder
	err := run(t.Context(), o, &out)
	if err != nil {
		out.WriteString(err.Error())
	}
	if (err == nil) != succeeds || !regexp.MustCompile("(?s)"+pattern).MatchString(out.String()) {
		t.Fatalf("want success %t and %q, got:\n%s", succeeds, pattern, &out)
	}
}

func TestARunGoesOnUntilAllHasPassedOnTheSource(t *testing.T) {
	enterProject(t)
	expect(t, options{subject: "nothing"}, false, "none of the 2 tests")
	expect(t, options{subject: "mirror"}, true, "1 of the tier's 2 tests")
	for _, mood := range []string{"fail", "skip", "exit"} {
		t.Setenv("MOOD", mood)
		expect(t, options{}, false, `^1 tests to run.*TestMirror +\w+ +passed.*TestMoody +\w+ +FAILED`)
		expect(t, options{check: true}, false, "p TestMoody; run make test-system")
	}
	t.Setenv("MOOD", "")
	expect(t, options{}, true, "passed in run 4")
	expect(t, options{check: true}, true, "^$")
	commit(t)
	expect(t, options{check: true}, true, "^$")
	must(t, os.WriteFile("p/p.go", []byte("package p"), 0o644))
	commit(t)
	expect(t, options{check: true}, false, "2 of 2 tests have not passed")
}

func TestDocumentationConcernsOnlyTheTestsThatReadIt(t *testing.T) {
	enterProject(t)
	t.Setenv("MOOD", "read")
	expect(t, options{}, true, "2 of the tier's 2 tests")
	must(t, os.WriteFile("README.md", []byte("new"), 0o644))
	commit(t)
	expect(t, options{check: true}, false, "1 of 2 tests have not passed.* p TestMoody")
	expect(t, options{}, true, "^1 tests to run")
	expect(t, options{check: true}, true, "^$")
}

func TestPassIsOutdatedByEverythingButOtherPackagesTests(t *testing.T) {
	enterProject(t)
	expect(t, options{}, true, "2 of the tier's 2 tests")
	for file, stillCounts := range map[string]bool{
		"q/q_test.go": true, "q/testdata/input": true, "p/q/q_test.go": true, "testdata/input": true,
		"q/q.go": false, "q/script": false, "p/new_test.go": false, "p/testdata/q/q_test.go": false,
		"appliance/e2e/journey/testdata/make-cloud-image": false,
	} {
		t.Log("adding", file)
		must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, []byte("package "+filepath.Base(filepath.Dir(file))), 0o644))
		expect(t, options{check: true}, stillCounts, "^$|2 of 2 tests have not passed")
		must(t, os.Remove(file))
	}
}

func TestLintPassIsOutdatedByAnyTest(t *testing.T) {
	_, err := os.Stat(filepath.Join(testkit.Repository(t), lintPackage, "lint_soak_test.go"))
	must(t, err)
	enterProject(t)
	before, err := readSource(".")
	must(t, err)
	must(t, os.WriteFile("p/new_test.go", []byte("package p"), 0o644))
	after, err := readSource(".")
	must(t, err)
	if before.key(lintPackage) == after.key(lintPackage) {
		t.Error("the linters' pass still counts after a test was added to another package")
	}
}

func TestTestdataOfTheMakefileIsShared(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(testkit.Repository(t), name))
		must(t, err)
		return string(text)
	}
	rules := read("Makefile")
	for _, include := range regexp.MustCompile(`(?m)^include (\S+)$`).FindAllStringSubmatch(rules, -1) {
		rules += read(include[1])
	}
	files := regexp.MustCompile(`\S+/testdata/\S+`).FindAllString(rules, -1)
	if len(files) == 0 {
		t.Fatal("the Makefile names no testdata")
	}
	for _, file := range files {
		if _, owned := testOwner(file); owned {
			t.Errorf("any test may depend on %s through make; add it to sharedTestdata", file)
		}
	}
}

func TestWhatIsDocumentation(t *testing.T) {
	for file, want := range map[string]bool{
		"README.md": true, "netboot/BOOTING.md": true, "docs/install.md": true, "docs/dashboard.png": true,
		"docs/examples/install-rack.sh": false, "ui/manual/testdata/page.md": false, "ui/static/logo.png": false,
	} {
		if got := isDocumentation(file); got != want {
			t.Errorf("isDocumentation(%q) = %t, want %t", file, got, want)
		}
	}
}

func TestAChangedSourceEarnsNothingForTheCommit(t *testing.T) {
	enterProject(t)
	t.Setenv("MOOD", "edit")
	t.Setenv("EDITED", "new.txt") // in the copy
	expect(t, options{subject: "Moody"}, false, "the source has changed")
	expect(t, options{check: true}, false, "2 of 2 tests have not passed")
	t.Setenv("MOOD", "")
	expect(t, options{}, true, `2 of the tier's 2 tests have passed on source \w{12}\n$`)
	expect(t, options{check: true}, true, "^$")
}

func TestASoakHasItsTestsTheFuzzTargetsAndTheRaceDetector(t *testing.T) {
	enterProject(t)
	jobs, err := findJobs(soak)
	must(t, err)
	var names []string
	for _, j := range jobs {
		names = append(names, j.String())
	}
	got := strings.Join(names, ", ")
	if got != "p TestLong, p FuzzIt, p race-detector" {
		t.Errorf("the soak is %s", got)
	}
}
