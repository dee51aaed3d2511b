package released

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// release is a released commit, with what its test data holds.
type release struct {
	commit   string
	version  string
	level    int
	machines int // in its state
	keys     int // of its configuration
}

const releaseList = "testdata/releases.txt"

func eachRelease(t *testing.T, test func(*testing.T, release)) {
	for line := range strings.Lines(string(read(t, releaseList))) {
		var r release
		_, err := fmt.Sscanf(line, releaseFormat, &r.commit, &r.version, &r.level, &r.machines, &r.keys)
		check(t, err)
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

const releaseFormat = "%s %s level %d machines %d keys %d\n"

// file returns the path of one of the release's files.
func (r release) file(suffix string) string { return "testdata/" + r.commit + suffix }

var quiet = slog.New(slog.DiscardHandler)

// then is the time at which the test data was written.
func then() time.Time { return time.Date(2026, 1, 15, 12, 0, 0, 0, time.UTC) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	check(t, err)
	return b
}

func unzstd(t *testing.T, path string) io.Reader {
	z, err := zstd.NewReader(bytes.NewReader(read(t, path)))
	check(t, err)
	t.Cleanup(z.Close)
	return z
}

// unpack returns a directory with a copy of the test data.
func (r release) unpack(t *testing.T) string {
	dir, archive := t.TempDir(), tar.NewReader(unzstd(t, r.file(".tar.zst")))
	for {
		h, err := archive.Next()
		if err == io.EOF {
			return dir
		}
		check(t, err)
		b, err := io.ReadAll(archive)
		check(t, err)
		if path := filepath.Join(dir, h.Name); h.Typeflag == tar.TypeDir {
			check(t, os.MkdirAll(path, 0o700))
		} else {
			check(t, os.WriteFile(path, b, 0o600))
		}
	}
}

// open starts a node on a log and waits until it has applied all of it.
func open(t *testing.T, dir string) *consensus.Node {
	n, err := consensus.Open(consensus.Config{Dir: dir, Name: "n1", Logger: quiet, Now: then})
	check(t, err)
	t.Cleanup(func() { check(t, n.Close()) })
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	check(t, n.Ready(ctx))
	check(t, n.Verify(ctx))
	return n
}

func stateOf(n *consensus.Node) (s *fleet.State) {
	n.View(func(current *fleet.State) { s = current.Clone() })
	return s
}

func decode(t *testing.T, text []byte) (v any) {
	t.Helper()
	check(t, json.Unmarshal(text, &v))
	return v
}

// kept fails unless every value of was is at the same place in is. Objects may gain members. At
// paths that match free, a value only has to be present.
func kept(t *testing.T, path string, was, is any, free *regexp.Regexp) {
	t.Helper()
	if is != nil && free != nil && free.MatchString(path) {
		return
	}
	switch was := was.(type) {
	case map[string]any:
		is, _ := is.(map[string]any)
		for key := range was {
			kept(t, path+"."+key, was[key], is[key], free)
		}
	case []any:
		is, _ := is.([]any)
		if len(is) != len(was) {
			t.Fatalf("%s had %d elements and now has %d", path, len(was), len(is))
		}
		for i := range was {
			kept(t, path, was[i], is[i], free)
		}
	default:
		if was != is {
			t.Fatalf("%s was %v and is now %v", path, was, is)
		}
	}
}
