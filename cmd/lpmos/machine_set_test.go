package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
)

func TestANodeWithoutPatternsStoresNoPatternAsText(t *testing.T) {
	t.Parallel()
	var edits atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request map[string]any
		_ = json.NewDecoder(r.Body).Decode(&request) // not every request has a body
		if request["assignment"] != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"status":400,"detail":"assignment: unexpected property"}`)
			return
		}
		if request["action"] == "edit" {
			edits.Add(1)
		}
		_, _ = io.WriteString(w, `{"machines":[{"name":"web","result":"changed"}]}`)
	}))
	defer node.Close()
	set := func(label string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "lpmos", "machine", "set", "--select", "rack=r7", "--label", label)
		cmd.Env = []string{"HOME=" + t.TempDir(), "LPMOS_NODE=" + node.URL}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := set("san=10.0.30.{11..50}")
	if err == nil || edits.Load() != 0 || !strings.Contains(out, "upgrade the node") {
		t.Errorf("a pattern made %d edits (%v), want none and advice to upgrade:\n%s", edits.Load(), err, out)
	}
	edits.Store(0)
	out, err = set("unit={1..40}")
	if err != nil || edits.Load() != 1 {
		t.Errorf("a text label made %d edits (%v), want 1:\n%s", edits.Load(), err, out)
	}
}
