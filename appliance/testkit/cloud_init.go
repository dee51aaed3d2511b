package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// SuppliedCloudInit returns the directory in LPMOS_CLOUD_INIT, or "". Tests run the cloud-init in it as well as
// Debian's.
func SuppliedCloudInit(t testing.TB) string {
	t.Helper()
	dir := os.Getenv("LPMOS_CLOUD_INIT")
	if dir == "" {
		return ""
	}
	for _, name := range []string{"cloudinit/version.py", "cloud.cfg"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil || !filepath.IsAbs(dir) {
			t.Fatalf("LPMOS_CLOUD_INIT must be the absolute path of a directory with %s; see docs/development/testing.md", name)
		}
	}
	return dir
}
