//go:build system

package journey

import (
	"bytes"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

const signScript = "../../host/packaging/sign"

// newKeyring gives gpg a folder of the test's own, with a key for good@lpmos.invalid. That key is also in
// the file secret.asc there.
func newKeyring(t *testing.T) string {
	testkit.Need(t, "gpg", "gpg-agent")
	dir := t.TempDir()
	t.Setenv("GNUPGHOME", dir)
	t.Cleanup(func() { _ = shell(`gpgconf --homedir "$1" --kill all`, dir) })
	err := shell(`cd "$1"; chmod 700 .; gpg --batch --passphrase '' --quick-generate-key good@lpmos.invalid ed25519 sign never
		gpg --armor --export-secret-keys >secret.asc`, dir)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

//tier:no-qemu
func TestSignedRepository(t *testing.T) {
	needDebian(t)
	packages := packagesOf(t, "last")
	isolated(t, func() {
		d, release := bootDebian(t), t.TempDir()
		key := newKeyring(t) + "/secret.asc"
		d.must(shell(`cp "$1"/* "$2"; "$3" "$4" "$2"; cd "$2"; cp lpmos.gpg "$5"/root
			gpgv --keyring ./lpmos.gpg SHA256SUMS.asc SHA256SUMS; sha256sum -c SHA256SUMS`, packages, release, signScript, key, d.dir))
		port, err := net.Listen("tcp", "10.0.0.2:80")
		d.must(err)
		defer func() { _ = port.Close() }()
		go func() { _ = http.Serve(port, http.FileServer(http.Dir(release))) }()
		// The mirror and its proxy are out of reach.
		d.run(`rm -f /etc/apt/sources.list /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/99mmdebstrap
			install -D -m 644 /root/lpmos.gpg /etc/apt/keyrings/lpmos.gpg
			echo 'deb [signed-by=/etc/apt/keyrings/lpmos.gpg] http://10.0.0.2/apt ./' >/etc/apt/sources.list.d/lpmos.list`)

		const install = "rm -rf /var/lib/apt/lists/*; apt-get clean; apt-get update -q; apt-get install -qy lpmos"
		for _, change := range []struct{ file, after, refusal string }{
			{"InRelease", "Label: ", "BADSIG"},
			{"Packages", "Description: ", "Hash Sum mismatch"},
			// A digit of a time, which dpkg would not mind.
			{"lpmos_0.0.1-1_" + runtime.GOARCH + ".deb", "debian-binary   ", "Hash Sum mismatch"},
		} {
			path := release + "/apt/" + change.file
			d.flipBit(path, change.after)
			said, err := d.try(install)
			if err == nil || !strings.Contains(said, change.refusal) {
				t.Fatalf("with a byte of %s changed, apt does not fail with %q:\n%s", change.file, change.refusal, said)
			}
			d.run("test ! -e /usr/bin/lpmos")
			d.flipBit(path, change.after)
		}
		said := d.run(install+"; lpmos version", "1 newly installed", "v0.0.1")
		if strings.Contains(said, "W: ") {
			t.Error("apt warns")
		}

		d.flipBit(release+"/compose.yaml", "name: ")
		d.must(shell(`"$1" "$2" "$3" 2>&1 | grep 'do not match SHA256SUMS'`, signScript, key, release))
		d.flipBit(release+"/SHA256SUMS", "\n")
		d.must(shell(`cd "$1"; gpgv --keyring ./lpmos.gpg SHA256SUMS.asc SHA256SUMS 2>&1 | grep 'BAD signature'`, release))
	})
}

// flipBit changes the byte that follows a text in a file. A second call undoes that.
func (s *site) flipBit(path, after string) {
	s.Helper()
	data, err := os.ReadFile(path)
	s.must(err)
	_, rest, found := bytes.Cut(data, []byte(after))
	if !found {
		s.Fatalf("%q is not in %s", after, path)
	}
	rest[0] ^= 1
	s.must(os.WriteFile(path, data, 0o644))
}

//tier:no-qemu
func TestSignedReleaseTriesItsKeyFirst(t *testing.T) {
	dir := newKeyring(t)
	err := shell(`cd "$1"; gpg --armor --export >public.asc; echo words >text
		gpg --batch --passphrase '' --quick-generate-key weak@lpmos.invalid rsa1024 sign never
		gpg --batch --passphrase '' --faked-system-time 20200101T000000 --quick-generate-key expired@lpmos.invalid ed25519 sign 1d`, dir)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{
		dir + "/missing":        "neither a file nor a secret key",
		dir + "/text":           "is not an OpenPGP key",
		dir + "/public.asc":     "0 secret keys",
		"lpmos.invalid":         "3 secret keys",
		"weak@lpmos.invalid":    "too weak",
		"expired@lpmos.invalid": "cannot sign",
	} {
		// Without Go, a key that slips through starts no build.
		said, err := exec.Command("make", "-C", testkit.Repository(t), "release", "GO=false", "KEY="+key).CombinedOutput()
		if err == nil || !strings.Contains(string(said), want) || strings.Count(string(said), "error: ") != 1 {
			t.Errorf("KEY=%s does not stop at %q:\n%s", key, want, said)
		}
	}
	if err := shell(`"$1" good@lpmos.invalid; said=$("$1" ''); echo "$said" | grep unsigned`, signScript); err != nil {
		t.Error(err)
	}
}
