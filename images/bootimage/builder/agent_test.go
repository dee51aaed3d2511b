package builder

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lpmos/lpmos"
)

// A package or an embedded file that the patterns miss would only fail on a user's host.
func TestTheEmbeddedSourceIsComplete(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := Compiler(t.Context(), lpmos.AgentSource, "dev", dir, t.Logf); err != nil {
		t.Fatal(err)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		list := goCommand(t.Context(), "go", "list", "-C", dir, "-deps", "./cmd/lpmos-agent")
		list.Env = append(list.Env, "GOARCH="+arch, "GOCACHE="+dir+"/cache", "GOPATH="+dir+"/gopath")
		if out, err := list.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", arch, err, out)
		}
	}
}

// Not parallel: a fork in another test would keep the scripts open for writing.
func TestAnOldGoIsPassedOver(t *testing.T) {
	var tools []string
	for _, version := range []string{"go1.9.7", "go1.26.10 X:nodwarf5"} {
		tool := filepath.Join(t.TempDir(), "go")
		if err := os.WriteFile(tool, []byte("#!/bin/sh\necho "+version), 0o755); err != nil {
			t.Fatal(err)
		}
		tools = append(tools, tool)
	}
	if got, err := findGo(t.Context(), tools, "go1.26.6"); got != tools[1] {
		t.Errorf("got %q: %v", got, err)
	}
	for n, want := range []string{"Go was not found", tools[0] + " is go1.9.7"} {
		if _, err := findGo(t.Context(), tools[:n], "go1.26.6"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheEmbeddedSourceHasAllCodeAndNoTests(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"cmd/lpmos-agent/*.go", "agent/*.go", "agent/*/*.go"} {
		names, err := fs.Glob(os.DirFS("../../.."), pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("found no %s (%v)", pattern, err)
		}
		for _, name := range names {
			_, err := fs.Stat(lpmos.AgentSource, name)
			if got, want := err == nil, !strings.HasSuffix(name, "_test.go"); got != want {
				t.Errorf("%s is embedded: %t, want %t; change the patterns in agent_source.go", name, got, want)
			}
		}
	}
}

func TestTheDigestFollowsTheCode(t *testing.T) {
	t.Parallel()
	digest := func(code, module string) string {
		sum, err := SourceDigest(fstest.MapFS{"agent/a.go": {Data: []byte(code)}, "go.mod": {Data: []byte(module)}})
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	if digest("a", "a") == digest("b", "a") || digest("a", "a") != digest("a", "b") {
		t.Error("the digest must change with the code, and only with it")
	}
}
