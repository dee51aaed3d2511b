package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func TestAPlainGoBuildHasAVersionNumber(t *testing.T) {
	t.Parallel()
	release := "v" + cli.Release
	for module, want := range map[string]string{
		"":                                   release + "+dev",
		"(devel)":                            release + "+dev",
		"v0.0.0-20270105093000-1a2b3c4d5e6f": release + "+20270105093000.1a2b3c4d",
		"v0.4.1-0.20270105093000-1a2b3c4d5e6f+dirty": release + "+20270105093000.1a2b3c4d.dirty",
		"v1.2.0":     "v1.2.0",
		"v1.2.0-rc1": "v1.2.0-rc1",
	} {
		if got := versionOfModule(module); got != want {
			t.Errorf("module version %q gives %q, want %q", module, got, want)
		}
	}
}

func TestMakeHasAVersionNumberWithAndWithoutTags(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "git")
	dir := t.TempDir()
	for _, name := range []string{"appliance/host/packaging/describe", "cmd/lpmos/cli/version.go"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	release, commit := regexp.QuoteMeta("v"+cli.Release), `\+20270105093000\.[0-9a-f]{8}`
	const newCommit = "git commit -q --allow-empty -am change"
	for _, step := range []struct{ command, want string }{
		{"true", release + `\+dev`},
		{"git init -q; git add .; " + newCommit, release + commit},
		{"git tag v0.1.0; " + newCommit, release + commit},
		{"git tag v99.0.0-rc1", `v99\.0\.0-rc1`},
		{"echo >>cmd/lpmos/cli/version.go", `v99\.0\.0-rc1` + commit + `\.dirty`},
		{`echo 'const Release = "99.0.0"' >cmd/lpmos/cli/version.go; ` + newCommit, `v99\.0\.0` + commit},
	} {
		shell := exec.Command("bash", "-ec", step.command+"; bash appliance/host/packaging/describe")
		shell.Dir = dir
		shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GIT_CONFIG_NOSYSTEM=1", "EMAIL=test@example.com",
			"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_DATE=2027-01-05T11:30:00+02:00"}
		output, err := shell.CombinedOutput()
		got := strings.TrimSpace(string(output))
		if err != nil || !regexp.MustCompile("^"+step.want+"$").MatchString(got) {
			t.Fatalf("after %q: got %q (%v), want %s", step.command, got, err, step.want)
		}
	}
}

func TestTheLatestReleaseIsTheSameEverywhere(t *testing.T) {
	t.Parallel()
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	newest := regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+) \(\d{4}-\d\d-\d\d\)$`).FindSubmatch(changelog)
	if newest == nil || string(newest[1]) != cli.Release {
		t.Errorf("the newest release in CHANGELOG.md is %q, want %s with its date", newest, cli.Release)
	}
	api := "appliance/e2e/released/goclient/release_" + strings.ReplaceAll(cli.Release, ".", "_") + "_test.go"
	if _, err := os.Stat("../../" + api); err != nil {
		t.Errorf("the Go client of %s is not recorded; see docs/development/release.md: %v", cli.Release, err)
	}
}
