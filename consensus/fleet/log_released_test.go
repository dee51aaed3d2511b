package fleet

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"strings"
	"testing"
)

// releasedFiles returns the checksums of the logs, snapshots and corpora that releases wrote, by file name.
// make record-release adds to the list.
func releasedFiles(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("testdata/released.sha256")
	if err != nil {
		t.Fatal(err)
	}
	checksums := map[string]string{}
	for line := range strings.Lines(string(text)) {
		checksum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		checksums[name] = checksum
	}
	return checksums
}

func isReleased(t *testing.T, keptLog string) bool {
	t.Helper()
	return releasedFiles(t)[path.Base(keptLog)+".jsonl"] != ""
}

func TestAnOldLogIsNeverRewritten(t *testing.T) {
	t.Parallel()
	for name, want := range releasedFiles(t) {
		content, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%x", sha256.Sum256(content)); got != want {
			t.Errorf("testdata/%s was written by a release and has changed. Restore it from Git.\n%s", name, needsALevel)
		}
	}
	for _, name := range keptLogs[:len(keptLogs)-1] {
		if !isReleased(t, name) {
			t.Errorf("%s is not in testdata/released.sha256; only the newest log may be unreleased", name)
		}
	}
}
