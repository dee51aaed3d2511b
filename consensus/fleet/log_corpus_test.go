package fleet

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
)

// The corpus is logs that a release has applied, with what it made of each entry. The kept logs show every
// command once; these reach the corners of the rules, including their refusals. corpus_write_test.go records
// them, and testdata/corpus-*.txt wrote the random logs of 0.2.0 to 0.4.0.
// LPMOS_CORPUS names a folder with a larger corpus to replay instead.

type corpusLog struct {
	Name     string
	Entries  []corpusEntry
	Snapshot string // after the last entry
}

type corpusEntry struct {
	Entry    string
	Index    uint64 `json:",omitempty"` // 0 means the next one
	Refusals []Code // for each command; empty if it was accepted
	Digest   string // how Snapshot.Digest began after the entry
}

func TestRandomLogsOfAReleaseMeanWhatTheyMeantThen(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(cmp.Or(os.Getenv("LPMOS_CORPUS"), "testdata"), "corpus-*.jsonl.zst"))
	if err != nil || len(files) == 0 {
		t.Fatalf("found no corpus (%v)", err)
	}
	if testing.Short() && os.Getenv("LPMOS_CORPUS") == "" {
		files = []string{newestCorpus(t)}
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			replayCorpus(t, file)
		})
	}
}

// newestCorpus returns the corpus of the last recorded release. The files are named by commit, so their order is no help.
func newestCorpus(t *testing.T) string {
	t.Helper()
	list, err := os.ReadFile("../../appliance/e2e/released/testdata/releases.txt")
	if err != nil {
		t.Fatal(err)
	}
	releases := strings.Split(strings.TrimSpace(string(list)), "\n")
	commit, _, _ := strings.Cut(releases[len(releases)-1], " ")
	return filepath.Join("testdata", "corpus-"+commit+".jsonl.zst")
}

func replayCorpus(t *testing.T, file string) {
	const maxFailures = 3 // one changed rule shows in many logs
	logs := readCorpus(t, file)
	entries, failures := 0, 0
	for _, log := range logs {
		entries += len(log.Entries)
		difference := log.replay(t)
		if difference == "" {
			continue
		}
		t.Errorf("%s: %s", log.Name, difference)
		failures++
		if failures == maxFailures {
			break
		}
	}
	if failures > 0 {
		t.Fatal(needsALevel)
	}
	t.Logf("replayed %d logs with %d entries", len(logs), entries)
}

func readCorpus(t *testing.T, file string) (logs []corpusLog) {
	t.Helper()
	packed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	unpacked, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	defer unpacked.Close()
	for lines := json.NewDecoder(unpacked); lines.More(); {
		var log corpusLog
		if err := lines.Decode(&log); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		logs = append(logs, log)
	}
	if len(logs) == 0 {
		t.Fatalf("%s has no logs", file)
	}
	return logs
}

// replay says where and how this build first departs from the release, or returns "".
func (log corpusLog) replay(t *testing.T) string {
	s := NewState()
	for i, e := range log.Entries {
		if i == len(log.Entries)/2 { // as a node does that restarts
			s = mustRestore(t, snapshotOf(t, s))
		}
		refusals, answers := e.applyTo(t, s)
		if !slices.Equal(refusals, e.Refusals) {
			return fmt.Sprintf("entry %d was refused with %q then, and with %q now %q:\n%s", i+1, e.Refusals, refusals, answers, e.Entry)
		}
		if !strings.HasPrefix(releasedDigest(s.Snapshot()), e.Digest) {
			return fmt.Sprintf("entry %d gives another digest:\n%s\n%s", i+1, e.Entry, log.explain(t, i))
		}
	}
	if diff := snapshotDiff(t, []byte(log.Snapshot), snapshotOf(t, s)); diff != "" {
		return "the digests agree, but the last state differs (-then +now):\n" + diff
	}
	restored := mustRestore(t, []byte(log.Snapshot))
	if diff := snapshotDiff(t, []byte(log.Snapshot), snapshotOf(t, restored)); diff != "" {
		return "the release's snapshot changes when it is restored (-then +now):\n" + diff
	}
	if restored.Snapshot().Digest() != s.Snapshot().Digest() {
		return "the release's snapshot has another digest when it is restored"
	}
	return ""
}

func (e corpusEntry) applyTo(t *testing.T, s *State) (refusals []Code, answers []string) {
	cmds, err := DecodeEntry([]byte(e.Entry))
	if err != nil {
		t.Fatalf("%s: %v", e.Entry, err)
	}
	s.ApplyAll(cmp.Or(e.Index, s.Index()+1), cmds, func(_ Command, _ any, err error) {
		refusals = append(refusals, ErrorCode(err))
		if err != nil {
			answers = append(answers, err.Error())
		}
	})
	return refusals, answers
}

// explain shows what the entry at a place does now, and what has come of that by the end of the log,
// which is the only state of the release that is kept.
func (log corpusLog) explain(t *testing.T, place int) string {
	s, effect := NewState(), ""
	for i, e := range log.Entries {
		if i != place {
			e.applyTo(t, s)
			continue
		}
		before := snapshotOf(t, s)
		e.applyTo(t, s)
		effect = snapshotDiff(t, before, snapshotOf(t, s))
	}
	return fmt.Sprintf("what it does now (-before +after):\n%s\nthe last state (-then +now):\n%s", effect, snapshotDiff(t, []byte(log.Snapshot), snapshotOf(t, s)))
}

func mustRestore(t *testing.T, snapshot []byte) *State {
	t.Helper()
	s, err := Restore(bytes.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// snapshotDiff returns the start of the differences in meaning, or "".
func snapshotDiff(t *testing.T, a, b []byte) string {
	const maxLines = 70
	if bytes.Equal(a, b) {
		return ""
	}
	lines := strings.SplitAfter(gocmp.Diff(meaning(t, a), meaning(t, b)), "\n")
	return strings.Join(lines[:min(len(lines), maxLines)], "")
}
