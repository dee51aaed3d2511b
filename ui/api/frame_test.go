package api_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"testing"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// snapshotOf is the full snapshot as a viewer reads it.
func snapshotOf(t *testing.T, s *api.Server) (snap types.Snapshot) {
	t.Helper()
	var b bytes.Buffer
	w, p := bufio.NewWriter(&b), s.Picture()
	err := s.WriteSnapshot(w, auth.Caller{}, s.SnapshotHead(p), p, func(_, _ string) bool { return true })
	if err := errors.Join(err, w.Flush(), json.Unmarshal(b.Bytes(), &snap)); err != nil {
		t.Fatal(err)
	}
	return snap
}
