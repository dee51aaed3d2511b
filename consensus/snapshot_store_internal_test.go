package consensus

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// A flipped bit in the description of a snapshot costs that snapshot and no other.
func TestADamagedDescriptionCostsOneSnapshot(t *testing.T) {
	t.Parallel()
	for name, flip := range map[string][2]string{
		"without a name":     {`"ID"`, `"HD"`},
		"newer than the log": {`"Index":10`, `"Index":90`},
	} {
		t.Run(name, func(t *testing.T) { testDamagedDescription(t, flip[0], flip[1]) })
	}
}

func testDamagedDescription(t *testing.T, was, is string) {
	s, err := openSnapshots(&dataDir{path: t.TempDir()}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	_, trans := raft.NewInmemTransport("")
	take := func(index uint64) string {
		t.Helper()
		sink, err := s.Create(1, index, 1, raft.Configuration{}, 1, trans)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := sink.Write([]byte("state")); err != nil {
			t.Fatal(err)
		}
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
		return sink.ID()
	}
	damaged := take(10)
	name := filepath.Join(s.dir, damaged, metaFile)
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Replace(b, []byte(was), []byte(is), 1)
	if bytes.Equal(b, flipped) {
		t.Fatalf("no %s in %s", was, b)
	}
	if err := os.WriteFile(name, flipped, 0o600); err != nil {
		t.Fatal(err)
	}
	var whole []string
	for index := range uint64(keepSnapshots) {
		whole = append(whole, take(20+index))
	}
	for _, id := range whole {
		_, r, err := s.Open(id)
		if err != nil {
			t.Errorf("snapshot %s: %v", id, err)
			continue
		}
		r.Close()
	}
	if list, err := s.List(); err != nil || len(list) == 0 || list[0].ID != whole[len(whole)-1] {
		t.Errorf("the newest is %v (%v), want %s", list, err, whole[len(whole)-1])
	}
	if entries, err := os.ReadDir(s.dir); err != nil || len(entries) != keepSnapshots {
		t.Errorf("%v are left (%v), want the %d whole ones", entries, err, keepSnapshots)
	}
}
