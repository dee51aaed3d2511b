package fleet

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// A node that starts from a snapshot must not look different from one that has applied the log.
func TestTheDigestFollowsTheLogAndSurvivesSnapshots(t *testing.T) {
	t.Parallel()
	logs, err := filepath.Glob("testdata/log-*.jsonl")
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}
	for _, name := range logs {
		log, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		s, seen := NewState(), map[string]bool{}
		for line := range bytes.Lines(log) {
			commands, err := DecodeEntry(bytes.TrimSpace(line))
			if err != nil {
				t.Fatal(err)
			}
			s.ApplyAll(s.Index()+1, commands, func(Command, any, error) {})
			var stored bytes.Buffer
			if err := s.Snapshot().Write(&stored); err != nil {
				t.Fatal(err)
			}
			restored, err := Restore(&stored)
			digest := s.Snapshot().Digest()
			if err != nil || restored.Snapshot().Digest() != digest {
				t.Fatalf("%s, entry %d: a restored state has another digest (%v)", name, s.Index(), err)
			}
			if seen[digest] && !commands[0].Retry {
				t.Errorf("%s, entry %d does not change the digest", name, s.Index())
			}
			seen[digest] = true
		}
	}
}
