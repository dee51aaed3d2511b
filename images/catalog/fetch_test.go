package catalog_test

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/catalog/catalogtest"
)

// All of httptest's servers have one certificate, which the fetcher is to trust as it does the system's.
func TestMain(m *testing.M) {
	server := httptest.NewTLSServer(nil)
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	server.Close()
	if err := os.Setenv("GODEBUG", "x509usefallbackroots=1"); err != nil {
		panic(err)
	}
	x509.SetFallbackRoots(roots)
	os.Exit(m.Run())
}

func diskOf(name string) []byte { return bytes.Repeat([]byte("the disk of "+name+"\n"), 5000) }

// site is a node whose catalogue points at a local publisher.
type site struct {
	*catalogtest.Publisher
	t       *testing.T
	server  *httptest.Server
	mirror  string
	recipes []byte
}

func newSite(t *testing.T, key *catalogtest.Key) *site {
	p := catalogtest.New(key, diskOf)
	server := httptest.NewTLSServer(p)
	t.Cleanup(server.Close)
	return &site{Publisher: p, t: t, server: server, mirror: server.URL, recipes: p.Catalog()}
}

// elsewhere serves a file as it is now on another host, and returns its URL.
func (s *site) elsewhere(path string, start func(http.Handler) *httptest.Server) string {
	content := s.File(path)
	other := start(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) }))
	s.t.Cleanup(other.Close)
	return other.URL
}

func (s *site) entries() []catalog.Entry {
	file := filepath.Join(s.t.TempDir(), "catalog.yaml")
	if err := os.WriteFile(file, s.recipes, 0o600); err != nil {
		s.t.Fatal(err)
	}
	entries, err := catalog.Load(file, s.mirror)
	if err != nil {
		s.t.Fatal(err)
	}
	return entries
}

func (s *site) fetchInto(name string, store catalog.Store) (build string, proof catalog.Proof, err error) {
	entries := s.entries()
	e := entries[slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Name == name })]
	fetcher := images.NewFetcher([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
	finder := catalog.Finder{Fetcher: fetcher}
	build, err = finder.Newest(s.t.Context(), e)
	if err != nil {
		return "", proof, err
	}
	proof, err = catalog.Fetch(s.t.Context(), fetcher, e, build, store)
	return build, proof, err
}

// fetch returns what a store would have kept.
func (s *site) fetch(name string) (kept []byte, build string, proof catalog.Proof, err error) {
	build, proof, err = s.fetchInto(name, func(image io.Reader, _ uint64) error {
		all, err := io.ReadAll(image)
		if err == nil {
			kept = all
		}
		return err
	})
	return kept, build, proof, err
}

func TestEveryRecipeFindsAndVerifiesItsNewestBuild(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	s := newSite(t, catalogtest.NewKey(0))
	entries := s.entries()
	if len(entries) != 35 || s.Requests() != 0 {
		t.Fatalf("%d entries were listed with %d requests, want 35 with none", len(entries), s.Requests())
	}
	for _, e := range entries {
		kept, build, proof, err := s.fetch(e.Name)
		if err != nil || build != catalogtest.Newest[e.OS] || !bytes.Equal(kept, diskOf(e.Name)) {
			t.Errorf("%s: build %q with %.30q: %v", e.Name, build, kept, err)
		}
		verified, unverified := "valid signature from key "+s.Key.Fingerprint(), "is the latest build"
		switch e.OS {
		case "debian":
			verified, unverified = "SHA-512 matches SHA512SUMS, downloaded over HTTPS", "no signature was checked"
		case "talos":
			verified, unverified = "only that the image was downloaded over HTTPS", "no signature or checksum"
		}
		if !strings.Contains(proof.Verified, verified) || !strings.Contains(proof.Unverified, unverified) {
			t.Errorf("%s: %+v, want %q and %q", e.Name, proof, verified, unverified)
		}
	}
}

const (
	almaFolder   = "repo.almalinux.org/almalinux/9/cloud/x86_64/images/"
	almaImage    = almaFolder + "AlmaLinux-9-GenericCloud-9.10-20261102.x86_64.qcow2"
	almaKey      = "repo.almalinux.org/almalinux/RPM-GPG-KEY-AlmaLinux-9"
	debianSums   = "cloud.debian.org/images/cloud/trixie/20261201-2650/SHA512SUMS"
	fedoraSums   = "dl.fedoraproject.org/pub/fedora/linux/releases/44/Cloud/x86_64/images/Fedora-Cloud-44-1.10-x86_64-CHECKSUM"
	flatcarDisk  = "stable.release.flatcar-linux.net/amd64-usr/4593.2.1/flatcar_production_image.bin.bz2"
	flatcarKey   = "www.flatcar.org/security/image-signing-key/Flatcar_Image_Signing_Key.asc"
	rockySums    = "dl.rockylinux.org/pub/rocky/9/images/x86_64/CHECKSUM"
	flatcarIndex = "stable.release.flatcar-linux.net/amd64-usr/current/version.txt"
	suseSums     = "download.opensuse.org/distribution/leap/16.0/appliances/Leap-16.0-Minimal-VM.x86_64-Cloud-Build18.101.qcow2.sha256"
	suseKey      = "download.opensuse.org/distribution/leap/16.0/repo/oss/repodata/repomd.xml.key"
	talosDisk    = catalogtest.TalosImages + "v1.14.10/nocloud-amd64.raw.xz"
	talosIndex   = "factory.talos.dev/versions"
)

func put(path, content string) func(*site) { return func(s *site) { s.Put(path, []byte(content)) } }

func replace(path, old, with string) func(*site) {
	return func(s *site) { s.Put(path, bytes.Replace(s.File(path), []byte(old), []byte(with), 1)) }
}

func redirect(path string) func(*site) {
	return func(s *site) { s.Redirect(path, s.elsewhere(path, httptest.NewTLSServer)) }
}

func overHTTP(s *site) {
	plain := httptest.NewServer(s.Publisher)
	s.t.Cleanup(plain.Close)
	s.mirror = plain.URL
}

// toOwnHost redirects a file to a server that takes the place of a host in its recipe.
func toOwnHost(path, named string, start func(http.Handler) *httptest.Server) func(*site) {
	return func(s *site) {
		to := s.elsewhere(path, start)
		s.Redirect(path, to)
		_, host, _ := strings.Cut(to, "://")
		s.recipes = bytes.Replace(s.recipes, []byte(named), []byte(`"`+host+`"`), 1)
	}
}

func TestWhatCannotBeVerifiedIsNotKept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		entry string
		spoil func(*site)
		want  string
	}{
		"another form":    {"talos", put(talosIndex, "<html>We have moved</html>"), "index format changed"},
		"no index":        {"talos", func(s *site) { s.Put(talosIndex, nil) }, "failed to download the index .*404"},
		"no internet":     {"talos", func(s *site) { s.server.Close() }, "failed to download the index .*refused"},
		"index elsewhere": {"talos", redirect(talosIndex), "the index .*redirected .* to another host.*add it to the recipe's redirects"},
		"image elsewhere": {"talos", redirect(talosDisk), "the image .*redirected .* to another host"},
		"own host, http":  {"talos", toOwnHost(talosDisk, "assets.factory.talos.dev", httptest.NewServer), "the image .*redirected"},
		"index by http":   {"flatcar", toOwnHost(flatcarIndex, "flatcar.cdn.cncf.io", httptest.NewServer), "the index .*redirected"},
		"list elsewhere":  {"debian-13", redirect(debianSums), "the checksum list .*redirected"},
		"image by http":   {"talos", overHTTP, "plain HTTP"},
		"list by http":    {"debian-13", overHTTP, "plain HTTP"},
		"wrong digest":    {"alma-9", replace(almaImage, "disk", "dusk"), "does not match the SHA-256 checksum in CHECKSUM"},
		"changed list":    {"alma-9", replace(almaFolder+"CHECKSUM", "latest", "oldest"), "the signature of CHECKSUM is invalid"},
		"changed image":   {"flatcar", replace(flatcarDisk, "disk", "dusk"), "the signature of the image is invalid"},
		"changed inline":  {"fedora-44", replace(fedoraSums, "bytes", "bites"), "CHECKSUM is invalid"},
		"stripped inline": {"fedora-44", replace(fedoraSums, "-----BEGIN PGP SIGNED", ""), "should be signed"},
		"no signature":    {"alma-9", func(s *site) { s.Put(almaFolder+"CHECKSUM.asc", nil) }, "failed to download the signature"},
		"empty signature": {"flatcar", put(flatcarDisk+".sig", ""), "not a readable OpenPGP signature"},
		"no key":          {"alma-9", put(almaKey, "<html>"), "does not contain the key"},
		"foreign key file": {"alma-9", func(s *site) {
			other := catalogtest.NewKey(0)
			s.Put(almaKey, other.Public())
			s.Put(almaFolder+"CHECKSUM.asc", other.Sign(s.File(almaFolder+"CHECKSUM")))
		}, "does not contain the key"},
		"foreign key beside ours": {"flatcar", func(s *site) {
			other := catalogtest.NewKey(0)
			s.Put(flatcarKey, append(s.Key.Public(), other.Public()...))
			s.Put(flatcarDisk+".sig", other.Sign(s.File(flatcarDisk)))
		}, "this catalog entry does not trust.*fingerprints in a custom catalog"},
		"revoked key": {"alma-9", func(s *site) {
			if err := s.Key.RevokeKey(packet.KeyCompromised, "", s.Key.Config); err != nil {
				s.t.Fatal(err)
			}
			s.Put(almaKey, s.Key.Public())
		}, "revoked key"},
		"expired subkey": {"flatcar", func(s *site) {
			s.Key.Config.KeyLifetimeSecs = 3600
			if err := s.Key.AddSigningSubkey(s.Key.Config); err != nil {
				s.t.Fatal(err)
			}
			s.Put(flatcarKey, s.Key.Public())
			s.Put(flatcarDisk+".sig", s.Key.Sign(s.File(flatcarDisk)))
		}, "expired key.*keys field.*in a custom catalog"},
		"the signed list of another image": {"rocky-9", func(s *site) {
			other := strings.ReplaceAll(rockySums, "x86_64", "aarch64")
			for _, suffix := range []string{"", ".asc"} {
				s.Put(rockySums+suffix, s.File(other+suffix))
			}
		}, "does not contain a unique SHA-256"},
		"a digest outside the signed text": {"fedora-44", func(s *site) {
			line := regexp.MustCompile(`SHA256 \(.*\n`).Find(s.File(fedoraSums))
			s.Put(fedoraSums, append(line, s.Key.SignInline([]byte("nothing\n"))...))
		}, "does not contain a unique SHA-256"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, catalogtest.NewKey(0))
			c.spoil(s)
			kept, _, _, err := s.fetch(c.entry)
			if kept != nil || !regexp.MustCompile(`^[^\n]*`+c.want+`[^\n]*$`).MatchString(fmt.Sprint(err)) {
				t.Errorf("kept %d bytes with the error %v, want none and %q", len(kept), err, c.want)
			}
			want := strings.Contains(fmt.Sprint(err), "failed to download")
			if got := errors.Is(err, catalog.ErrDownload); got != want {
				t.Errorf("%v: is a download error: %t, want %t", err, got, want)
			}
		})
	}
}

func TestAnExpiredKeyVerifiesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t, catalogtest.NewKey(time.Hour))
	for _, name := range []string{"ubuntu-24.04", "fedora-44", "fedora-coreos"} {
		kept, _, _, err := s.fetch(name)
		if kept != nil || !strings.Contains(fmt.Sprint(err), "expired key "+s.Key.Fingerprint()) {
			t.Errorf("%s: kept %d bytes with the error %v", name, len(kept), err)
		}
	}
}

func TestWhatIsVerifiedMayComeFromAnywhere(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		entry  string
		change func(*site)
	}{
		"a mirror's image":         {"alma-9", redirect(almaImage)},
		"a mirror's signed list":   {"rocky-9", redirect(rockySums)},
		"a signed image by http":   {"flatcar", overHTTP},
		"the publisher's own host": {"talos", toOwnHost(talosDisk, "assets.factory.talos.dev", httptest.NewTLSServer)},
		"an index on that host":    {"flatcar", toOwnHost(flatcarIndex, "flatcar.cdn.cncf.io", httptest.NewTLSServer)},
		"a list on that host": {"debian-13", func(s *site) {
			s.recipes = bytes.Replace(s.recipes, []byte("sums: SHA512SUMS"), []byte("sums: SHA512SUMS\n    redirects: [cdn.example.org]"), 1)
			toOwnHost(debianSums, "cdn.example.org", httptest.NewTLSServer)(s)
		}},
		"the second armoured key": {"alma-9", func(s *site) {
			s.Put(almaKey, append(catalogtest.Armour(openpgp.PublicKeyType, catalogtest.NewKey(0).Public()), s.File(almaKey)...))
		}},
	} {
		s := newSite(t, catalogtest.NewKey(0))
		c.change(s)
		if kept, _, _, err := s.fetch(c.entry); !bytes.Equal(kept, diskOf(c.entry)) {
			t.Errorf("%s: kept %d bytes: %v", name, len(kept), err)
		}
	}
}

func TestAStoreThatStopsEarlyHasNoProof(t *testing.T) {
	t.Parallel()
	s := newSite(t, catalogtest.NewKey(0))
	full := errors.New("the disk is full")
	if _, _, err := s.fetchInto("flatcar", func(io.Reader, uint64) error { return full }); !errors.Is(err, full) {
		t.Errorf("got %v, want the store's own error", err)
	}
	if _, proof, err := s.fetchInto("flatcar", func(io.Reader, uint64) error { return nil }); err == nil {
		t.Errorf("an image that was not read has the proof %+v", proof)
	}
}

// gpg makes a key and signatures as publishers do, and judges one of those that the other tests use.
func TestGnuPGAgrees(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "gpg", "gpgconf", "gpg-agent")
	home, err := os.MkdirTemp("", "gpg") // the path of a test's own folder is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = exec.Command("gpgconf", "--homedir", home, "--kill", "all").Run()
		_ = os.RemoveAll(home)
	})
	gpg := func(input []byte, args ...string) []byte {
		t.Helper()
		var said bytes.Buffer
		cmd := exec.Command("gpg", append([]string{"--homedir", home, "--batch", "--disable-dirmngr", "--passphrase", ""}, args...)...)
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &said
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("gpg %v: %v\n%s", args, err, &said)
		}
		return out
	}
	s := newSite(t, catalogtest.NewKey(0))
	gpg(nil, "--quick-generate-key", "Publisher <images@example.org>", "rsa2048", "sign", "never")
	fingerprint := regexp.MustCompile(`[0-9A-F]{40}`).Find(gpg(nil, "--with-colons", "--fingerprint"))
	s.recipes = bytes.ReplaceAll(s.recipes, []byte(s.Key.Fingerprint()), fingerprint)
	s.Put(almaKey, gpg(nil, "--export", "--armor"))
	s.Put(flatcarKey, gpg(nil, "--export", "--armor"))
	s.Put("fedoraproject.org/fedora.gpg", gpg(nil, "--export"))

	gpg(s.Key.Public(), "--import")
	list := gpg(s.File(fedoraSums), "--decrypt") // fails unless the signature is good

	s.Put(fedoraSums, gpg(list, "--clearsign"))
	s.Put(almaFolder+"CHECKSUM.asc", gpg(s.File(almaFolder+"CHECKSUM"), "--detach-sign", "--armor"))
	s.Put(flatcarDisk+".sig", gpg(s.File(flatcarDisk), "--detach-sign"))
	for _, name := range []string{"fedora-44", "alma-9", "flatcar"} {
		if _, _, proof, err := s.fetch(name); err != nil || !strings.Contains(proof.Verified, string(fingerprint)) {
			t.Errorf("%s: %+v: %v", name, proof, err)
		}
	}

	suse := newSite(t, catalogtest.NewRSAKey(0))
	old := catalogtest.Armour(openpgp.SignatureType, suse.Key.SignV3(suse.File(suseSums), crypto.SHA512))
	suse.Put(suseSums+".asc", old)
	if err := os.WriteFile(filepath.Join(home, "old.asc"), old, 0o600); err != nil {
		t.Fatal(err)
	}
	gpg(suse.File(suseKey), "--import")
	gpg(suse.File(suseSums), "--verify", filepath.Join(home, "old.asc"), "-")
	if _, _, _, err := suse.fetch("opensuse-16.0"); err != nil {
		t.Errorf("a signature of version 3: %v", err)
	}

	s.Put(flatcarDisk+".sig", gpg(s.File(flatcarDisk), "--detach-sign", "--digest-algo", "SHA1"))
	if kept, _, _, err := s.fetch("flatcar"); kept != nil || !strings.Contains(fmt.Sprint(err), "insecure hash algorithm SHA-1") {
		t.Errorf("a signature with SHA-1: kept %d bytes with the error %v", len(kept), err)
	}
}
