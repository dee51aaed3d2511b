package images

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyTheLogThatKnewAnImageDeletesIt(t *testing.T) {
	for name, c := range map[string]struct {
		ledger, epoch string
		kept          int
	}{
		"deleted while the node was down": {"ledger", "1", 0},
		"recovered":                       {"ledger", "2", 1},
		"restored to the same epoch":      {"new ledger", "1", 1},
	} {
		t.Run(name, func(t *testing.T) {
			s, dir := newSite(t, 1, nil), t.TempDir()
			n := s.nodes[0]
			n.replica.KeepUnknown(filepath.Join(dir, "ledger"), "1")
			_, digest := mustImport(t, n.store, diskImage(4*wire.ChunkBytes, 1))
			s.want(Want{Digest: digest, Name: "golden"})
			s.wants = nil
			for range 2 {
				n.open()
				n.replica.KeepUnknown(filepath.Join(dir, c.ledger), c.epoch)
				n.replica.forget(t.Context())
				if got := n.store.Unregistered(); len(got) != c.kept || len(n.store.Manifests()) != c.kept {
					t.Fatalf("got %+v and the files %v, want %d unregistered", got, files(t, n.dir), c.kept)
				}
			}
			s.want(Want{Digest: digest, Name: "registered"})
			s.want()
			n.replica.forget(t.Context())
			if left := files(t, n.dir); len(left) > 0 {
				t.Errorf("got %v after the image was registered and deleted, want no files", left)
			}
		})
	}
}

func TestAProfileFileIsNoDisk(t *testing.T) {
	s := openStore(t, t.TempDir())
	digest, _, err := s.ImportFile(t.Context(), strings.NewReader("a kernel"), ImportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var refused *RefusedError
	if err := s.CheckDisk(t.Context(), digest); !errors.As(err, &refused) {
		t.Errorf("got %v, want a refusal", err)
	}
}
