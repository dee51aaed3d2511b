//go:build system

package main

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

var tutorialPackages = regexp.MustCompile("on Debian, `apt install ([a-z0-9 -]+)`")

// enterDebian runs the line of shell $3 in the root $1, with the folder $2 as its /mnt. The mounts end with
// that command. It uses pivot_root because the kernel refuses user namespaces after a chroot.
const enterDebian = `mount --bind "$1" "$1"
cd "$1"
for dir in dev proc sys; do mount --rbind /$dir $dir; done
mount --bind -o ro "$2" mnt
mkdir -p .host
pivot_root . .host
cd /root
exec /usr/bin/env -i PATH=/usr/sbin:/usr/bin HOME=/root NO_COLOR=1 /bin/sh -c "$3"`

// The tests' own Debian has every tool, so it hides dependencies that the page does not name. This one has
// only apt, the .deb and the page's packages.
//
//tier:no-qemu
func TestTheTutorialFromTheDebInAMinimalDebian(t *testing.T) {
	testkit.ReadsManual(t)
	testkit.NeedRoot(t)
	testkit.Need(t, "mmdebstrap", "unshare", "pivot_root")
	named := tutorialPackages.FindStringSubmatch(readPage(t, "tutorial.md"))
	if named == nil {
		t.Fatalf("docs/tutorial.md names no packages: want text like %s", tutorialPackages)
	}
	packages := filepath.Dir(testkit.Made(t, "build/test-packages/last/SHA256SUMS"))
	root := filepath.Join(t.TempDir(), "debian")
	mkroot := exec.CommandContext(t.Context(), testkit.Made(t, "build/tools/mkroot"), "bookworm", root,
		"--format=directory", "--variant=apt", "--dpkgopt=force-unsafe-io",
		"--include="+strings.ReplaceAll(named[1], " ", ","))
	if out, err := mkroot.CombinedOutput(); err != nil {
		t.Fatalf("make a minimal Debian: %v\n%s", err, out)
	}
	inDebian := func(line string) string {
		command := "exec unshare --mount sh -ec"
		for _, word := range []string{enterDebian, "sh", root, packages, line} {
			command += " " + cli.SingleQuoted(word)
		}
		return command
	}
	install := exec.CommandContext(t.Context(), "sh", "-c", inDebian("dpkg -i /mnt/*.deb"))
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("install the .deb: %v\n%s", err, out)
	}
	followPage(t, "tutorial.md", filepath.Join(root, "root"), inDebian)
}
