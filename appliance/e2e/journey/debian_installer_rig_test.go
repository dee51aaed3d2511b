//go:build system

package journey

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/initramfs"
)

// startupScript is a path at which Debian's installer runs a script before its first step.
const startupScript = "lib/debian-installer-startup.d/S99probe"

// emulatedInstallerArgs adds what an emulated CPU needs, for the installer and for the installed OS. A busy host fails
// the timer check, and random addresses make QEMU translate every program again. Without a framebuffer, the
// screen can be read as text.
const emulatedInstallerArgs = debian.InstallerArgs +
	" fb=false --- no_timer_check norandmaps mitigations=off init_on_alloc=0 cryptomgr.notests"

// installerSilence is longer than usual, because the installer writes nothing while it starts and parses the preseed.
const installerSilence = 10 * time.Minute

// debianMedia returns the directory that testdata/debian-installer/make-media has filled.
func debianMedia(t *testing.T) string {
	t.Helper()
	testkit.NeedRoot(t)
	return testkit.Made(t, "build/debian-installer/media")
}

// addDebianProfile adds the profile "debian". The netboot installer comes from the repository's package cache.
func (r *rack) addDebianProfile(flags ...string) {
	r.t.Helper()
	add := r.lpmos(append([]string{"profile", "add", "debian"}, flags...)...)
	add.Env = append(add.Env, "XDG_CACHE_HOME="+filepath.Join(repository(r.t), "build/cache"))
	r.run(add)
}

// extraInitrd writes an initramfs with executable files, and returns its path.
func (r *rack) extraInitrd(files map[string]string) string {
	r.t.Helper()
	archive := initramfs.New()
	for name, content := range files {
		archive.File(name, 0o755, []byte(content))
	}
	var packed bytes.Buffer
	_, err := archive.WriteTo(&packed)
	r.do(err)
	path := filepath.Join(r.t.TempDir(), "extra.cpio")
	r.do(os.WriteFile(path, packed.Bytes(), 0o600))
	return path
}
