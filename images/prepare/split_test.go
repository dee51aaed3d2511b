package prepare

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/images/examine"
)

func splits(t *testing.T, values ...string) []Split {
	t.Helper()
	all, err := ParseSplits(values)
	must(t, err)
	return all
}

// splittable returns a tree with the real programs that move a directory.
func splittable(t *testing.T, files contents) string {
	t.Helper()
	dir := runnable(t, fakeDebian.with(files), "/sbin/mkfs.ext4", "/usr/bin/cp")
	must(t, os.Remove(dir+"/bin/sh"))
	tool(t, "cp", "/bin/dash", dir+"/bin/sh")
	return dir
}

func imageOf(t *testing.T, dir string) string {
	t.Helper()
	return makeImage(t, part{number: 1, mib: 320, code: "8300", dir: dir})
}

func wantOrder(t *testing.T, sys *examine.System, onDisk, inFstab string) {
	t.Helper()
	var parts, lines []string
	for _, p := range sys.Parts {
		parts = append(parts, p.Mount)
	}
	for line := range strings.Lines(sys.Fstab) {
		lines = append(lines, strings.Fields(line)[1])
	}
	if strings.Join(parts, " ") != onDisk || strings.Join(lines, " ") != inFstab {
		t.Fatalf("got %v on the disk and %v in fstab, want %s and %s", parts, lines, onDisk, inFstab)
	}
}

func TestNestedDirectoriesAreSplitOffInTwoRuns(t *testing.T) {
	dir := splittable(t, contents{"var/a": "var", "var/log/a": "log", "var/log/audit/a": "audit", "var/tmp/": "-"})
	must(t, os.Chmod(dir+"/var/tmp", os.ModeSticky|0o777))
	first, err := prepared(t.Context(), t, imageOf(t, dir), Options{Splits: splits(t, "/var/log/=40MiB,nodev", "/var/tmp=40MiB")})
	must(t, err)
	sys, err := inspect(openDisk(t, first), Options{})
	must(t, err)
	wantOrder(t, sys, "/var/log /var/tmp /", "/ /var/log /var/tmp")
	wantExactly(t, sys.Root.Files, contents{"etc/growroot-disabled": "", "var/log/a": ""})
	inode := tool(t, "debugfs", "-R", "stat /", fmt.Sprintf("%s?offset=%d", first, sys.MountedAt("/var/tmp").Start))
	if !strings.Contains(inode, "01777") {
		t.Errorf("/var/tmp lost the mode 1777:\n%s", inode)
	}
	_, err = arrange(sys, Options{Splits: splits(t, "/var/log=32MiB")})
	wantError(t, err, "cannot shrink")

	sys = preparedSystem(t, first, Options{Mirror: true, Var: true, RootBytes: 2500 * mib,
		Script: script(t, "echo script >/var/log/audit/b"),
		Splits: splits(t, "/var=64MiB,nosuid", "/var/log=80MiB,nodev,noexec", "/var/log/audit=40MiB", "/srv/new=40MiB")})
	wantOrder(t, sys, "/var/log /var/tmp /var/log/audit /srv/new / /var", "/ /var /var/log /var/tmp /srv/new /var/log/audit")
	wantExactly(t, sys.MountedAt("/var").Files, contents{"a": "var", "log/a": ""})
	wantExactly(t, sys.MountedAt("/var/log").Files, contents{"a": "log", "audit/a": ""})
	wantExactly(t, sys.MountedAt("/var/log/audit").Files, contents{"a": "audit", "b": "script\n"})
	wantIn(t, sys.Root.Files, "etc/fstab", "/var/log ext4 defaults,nodev,noexec 0 2", "/var ext4 defaults,nosuid,x-systemd.growfs")
	wantIn(t, sys.Root.Files, "etc/systemd/system/cloud-init-local.service.d/lpmos-partitions.conf", "/var/tmp", "/srv/new")
	for path, want := range map[string]int64{"/var/log": 76 * mib, "/var/tmp": 36 * mib} {
		if sys.MountedAt(path).FS.Bytes != want {
			t.Errorf("%s has %d bytes, want %d", path, sys.MountedAt(path).FS.Bytes, want)
		}
	}
}

func TestAnImageWithATmpPartitionCanBeMirrored(t *testing.T) {
	root := runnable(t, fakeDebian.with(contents{"etc/fstab": "/dev/vda2 /tmp/ ext4 noexec 0 2\n"}))
	image := makeImage(t, part{number: 2, mib: 8, code: "8300", dir: t.TempDir()}, part{number: 1, mib: 320, code: "8300", dir: root})
	sys := preparedSystem(t, image, Options{Mirror: true})
	wantIn(t, sys.Root.Files, "etc/fstab", "UUID="+sys.Parts[0].FS.UUID+" /tmp ext4 noexec")
}

func TestASplitThatDoesNotSuitTheImageIsRefused(t *testing.T) {
	dir := splittable(t, contents{"etc/fstab": "nas:/home /home nfs defaults\n", "opt/big": strings.Repeat("x", 32e6)})
	outside := t.TempDir()
	must(t, os.Symlink(outside, dir+"/var/link"))
	image := imageOf(t, dir)
	for values, want := range map[string]string{
		"/var/link/a=40MB":    `"/var/link" in the image is a link`,
		"/opt/big=40MB":       "not a directory",
		"/opt=32MB":           "larger --split size",
		"/home=40MB":          "already mounts",
		"/a/b=40MB /a-b=40MB": "same array name",
		"/a=40GB /b=40GB":     "limit of 68.7 GB",
	} {
		_, err := prepared(t.Context(), t, image, Options{Splits: splits(t, strings.Fields(values)...)})
		wantError(t, err, want)
	}
	must(t, os.Remove(outside)) // it is still empty
}

func TestBadSplitsAreRefused(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"": "absolute", "home=1GB": "absolute", "/my home=1GB": "letters", "/a/../b=1GB": `".."`, "/=1GB": "--root-size",
		"/etc/ssh=1GB": "early", "/usr=1GB": "early", "/tmp=1GB": "tmpfs", "/home": "a size", "/home=8": "a size",
		"/home=0GB": "between", "/home=1TB": "between", "/home=1GB,nodve": `"nodve"`, "/var,noexec": "runs scripts",
		"/usr/local/=2GB": "twice",
	} {
		_, err := ParseSplits([]string{"/usr/local=1GB", value})
		wantError(t, err, want)
	}
}

func FuzzParseSplit(f *testing.F) {
	f.Add("/var/log=8GB,nodev,nosuid")
	f.Add("/var/,nodev")
	f.Fuzz(func(t *testing.T, value string) {
		s, err := parseSplit(value)
		if err != nil {
			return
		}
		p := &placed{options: s.Options, Volume: examine.Volume{Mount: s.Path, FS: examine.Filesystem{Kind: "ext4"}}}
		fields := strings.Fields(newMountLine(p))
		if len(fields) != 6 || slices.Index(fields, s.Path) != 1 || s.Bytes < 0 {
			t.Errorf("%+v gives the fstab line %q", s, fields)
		}
	})
}
