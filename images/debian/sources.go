package debian

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"unicode"
)

// Release is the Debian that boot images and system images are made of: Debian 12.
const Release = "bookworm"

// archiveKeys are the public keys that sign Debian 12 and 13, from the package debian-archive-keyring.
// Other distributions do not have them.
//
//go:embed archive-keys.asc
var archiveKeys []byte

// These variables name another mirror than the host's.
const (
	mirrorVariable         = "LPMOS_DEBIAN_MIRROR"
	securityMirrorVariable = "LPMOS_DEBIAN_SECURITY_MIRROR"
)

func mirrorIsSet() bool {
	return os.Getenv(mirrorVariable) != "" || os.Getenv(securityMirrorVariable) != ""
}

// mirror has the addresses of Debian's two archives.
type mirror struct{ main, security string }

// findMirror returns the mirror that was set, or else the host's, or else Debian's own.
func findMirror(ctx context.Context) (mirror, error) {
	for _, name := range []string{mirrorVariable, securityMirrorVariable} {
		value := os.Getenv(name)
		if value != "" && !isMirror(value) {
			return mirror{}, fmt.Errorf("%s is %.100q; specify a URL such as http://mirror.example/debian", name, value)
		}
	}
	// A host whose sources cannot be read has no mirror to offer.
	targets, _ := run(ctx, "", "apt-get", "indextargets", "--format", "$(LABEL)|$(REPO_URI)", "Origin: Debian", "Created-By: Packages")
	host := mirrorAmong(string(targets))
	return mirror{
		main:     cmp.Or(os.Getenv(mirrorVariable), host.main, "http://deb.debian.org/debian"),
		security: cmp.Or(os.Getenv(securityMirrorVariable), host.security, "http://deb.debian.org/debian-security"),
	}, nil
}

// mirrorAmong takes the first address of each archive from lines of "LABEL|URL".
func mirrorAmong(targets string) (m mirror) {
	for line := range strings.Lines(targets) {
		label, address, _ := strings.Cut(strings.TrimSpace(line), "|")
		// Debian's cloud images name a file of mirrors, which a new root would not have.
		if list, ok := strings.CutPrefix(address, "mirror+file:"); ok {
			address = firstMirrorIn(filepath.Clean(list))
		}
		switch {
		case !isMirror(address):
		case label == "Debian":
			m.main = cmp.Or(m.main, address)
		case label == "Debian-Security":
			m.security = cmp.Or(m.security, address)
		}
	}
	return m
}

// firstMirrorIn reads a list in the format of apt-transport-mirror(1).
func firstMirrorIn(list string) string {
	text, _ := os.ReadFile(list) // without it, another source is taken
	for line := range strings.Lines(string(text)) {
		address, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if isMirror(address) {
			return address
		}
	}
	return ""
}

// isMirror reports whether an address can stand in a sources.list. apt would ask for a CD to be inserted.
func isMirror(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme != "" && u.Scheme != "cdrom" && u.Opaque == "" && !strings.ContainsFunc(address, unicode.IsSpace)
}

// sources returns a sources.list with a release, its updates and its security fixes.
func (m mirror) sources(release, components string) string {
	return fmt.Sprintf("deb %[1]s %[3]s %[4]s\ndeb %[1]s %[3]s-updates %[4]s\ndeb %[2]s %[3]s-security %[4]s\n", m.main, m.security, release, components)
}

// writeKeys makes a folder for apt's Dir::Etc::trustedparts.
func writeKeys(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "debian.asc"), archiveKeys, 0o644)
}
