package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
)

// A 0.9 node would import active servers without boots_by: disk.
func TestNetBoxImportIsRefusedByAnOlderNode(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name := range r.URL.Query() {
			if !slices.Contains([]string{"dry_run", "unknown_as_labels", "adopt", "rename", "cells", "column"}, name) {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusBadRequest)
				_, _ = io.WriteString(w, `{"status": 400, "detail": "`+name+`: unknown query parameter"}`)
				return
			}
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"added": 1}`)
	}))
	defer node.Close()
	netBox := httptest.NewServer(&netboxmock.Server{Devices: netboxmock.Servers(1)})
	defer netBox.Close()
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte(netboxmock.TokenV1), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "lpmos", "machine", "import", "--netbox", netBox.URL, "--token-file", tokenFile,
		"--filter", "role=server")
	cmd.Env = []string{"HOME=" + t.TempDir(), "LPMOS_NODE=" + node.URL}
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "upgrade") {
		t.Errorf("got %v, want a refusal with advice to upgrade:\n%s", err, out)
	}
}
