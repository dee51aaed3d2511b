package released

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"
	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

var (
	recordCommit  = flag.String("record", "", "add this build to testdata as the release with this commit (make record-release)")
	recordVersion = flag.String("version", "", "the version of the release that -record adds")
)

// Without -record, this test only shows that the next release can be recorded.
func TestRecordThisBuild(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	t.Parallel()
	dir := t.TempDir()
	recordData(t, dir, "recorded")
	_, s := readBackup(t, dir)
	withValue, empty := fieldsOf(s)
	files := map[string][]byte{
		".tar.zst":          compress(t, archive(t, dir)),
		"-fields.txt":       []byte(strings.Join(withValue, "\n") + "\n"),
		"-openapi.json.zst": compress(t, apiDocument(t)),
		"-config.yaml":      configWithoutProse(),
	}
	sameState(t, dir, "state.jsonl", stateOf(open(t, dir+"/data/raft")), recomputed)
	if *recordCommit == "" {
		return
	}

	r := release{commit: *recordCommit}
	for suffix, content := range files {
		write(t, r.file(suffix), os.O_CREATE|os.O_EXCL, content) // the files of a release never change
	}
	line := fmt.Appendf(nil, releaseFormat, r.commit, *recordVersion, fleet.Level, len(s.Machines()), len(config.Keys))
	write(t, releaseList, os.O_APPEND, line)
	t.Logf("these stored fields have no value in the recorded state:\n%s", strings.Join(empty, "\n"))
}

func write(t *testing.T, name string, mode int, content []byte) {
	file, err := os.OpenFile(name, os.O_WRONLY|mode, 0o644)
	check(t, err)
	_, err = file.Write(content)
	check(t, errors.Join(err, file.Close()))
}

func archive(t *testing.T, dir string) []byte {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	check(t, w.AddFS(os.DirFS(dir)))
	check(t, w.Close())
	return out.Bytes()
}

func compress(t *testing.T, content []byte) []byte {
	w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	check(t, err)
	return w.EncodeAll(content, nil)
}

// apiDocument returns /openapi.json with the schema of what clients send on the socket, which it lacks.
func apiDocument(t *testing.T) []byte {
	var document map[string]any
	check(t, json.Unmarshal(newDashboard(t).get(t, "/openapi.json"), &document))
	schemas := document["components"].(map[string]any)["schemas"].(map[string]any)
	if schemas["Subscribe"] == nil {
		registry := huma.NewMapRegistry("", huma.DefaultSchemaNamer)
		schemas["Subscribe"] = huma.SchemaFromType(registry, reflect.TypeFor[types.Subscribe]())
	}
	text, err := json.MarshalIndent(document, "", "  ")
	check(t, err)
	return text
}

// configWithoutProse returns the keys of "lpmos config reference" with their variables, flags and examples.
func configWithoutProse() []byte {
	keyOrExample := regexp.MustCompile(`(?m)^(# \(LPMOS_.*|\w+:.*|# \w+:|#  +[^ #].*)\n`)
	// A key whose default depends on its being unset is commented out.
	text := regexp.MustCompile(`(?m)^(# \(LPMOS_.*\n)# (\w+: )`).ReplaceAllString(config.Reference(), "$1$2")
	return []byte(strings.Join(keyOrExample.FindAllString(text, -1), ""))
}
