package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhatAJoinChoseReplacesOnlyDefaults(t *testing.T) {
	t.Parallel()
	dir, noVariables := t.TempDir(), func(string) string { return "" }
	if err := (Joined{Name: "n2", ClusterListen: "10.0.0.2:4747"}).Save(dir); err != nil {
		t.Fatal(err)
	}
	c, from, err := Load("", noVariables, map[string]string{"data_dir": dir, "name": "n1"})
	if err != nil || c.Name != "n1" || c.ClusterListen != "10.0.0.2:4747" || from["cluster_listen"] != filepath.Join(dir, joinedFile) {
		t.Errorf("name %s, cluster_listen %s from %s, error %v", c.Name, c.ClusterListen, from["cluster_listen"], err)
	}
	// A damaged file must not turn the node into a second n1.
	if err := os.WriteFile(filepath.Join(dir, joinedFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, _, err := LoadToStart("", noVariables, map[string]string{"data_dir": dir}); err == nil || !strings.Contains(err.Error(), joinedFile) {
		t.Errorf("a damaged file gives %v", err)
	}
}
