package prepare

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tool runs a program of the host.
func tool(t testing.TB, args ...string) string {
	t.Helper()
	testkit.Need(t, args[0])
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// contents are the files of a tree. A name that ends in a slash is a folder.
type contents map[string]string

// with returns a copy with more files. An empty one is removed.
func (c contents) with(more contents) contents {
	all := maps.Clone(c)
	for name, content := range more {
		all[name] = content
		if content == "" {
			delete(all, name)
		}
	}
	return all
}

func (c contents) writeTo(t testing.TB, dir string) string {
	t.Helper()
	for name, content := range c {
		must(t, os.MkdirAll(filepath.Dir(dir+"/"+name), 0o755))
		if !strings.HasSuffix(name, "/") {
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755))
		}
	}
	return dir
}

// smallDebian is enough to be taken for a system, but cannot be run.
var smallDebian = contents{
	"etc/os-release":              "PRETTY_NAME=\"Debian 12\"\nID=debian\nVERSION_CODENAME=bookworm\n",
	"bin/sh":                      "\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x03\x00\x3e\x00",
	"usr/bin/apt-get":             "-",
	"sbin/mkfs.ext4":              "-",
	"boot/grub/grub.cfg":          "-",
	"boot/vmlinuz-6.1":            "-",
	"lib/modules/6.1/modules.dep": "kernel/drivers/md/raid1.ko: kernel/drivers/md/md-mod.ko\n",
}

// part is a partition of a test's image. Its file system fills it, as in publishers' images.
type part struct {
	number, mib int
	code        string // sgdisk's: ef02 stays empty, ef00 gets FAT, and others get ext4 or head
	label       string
	dir         string // its files
	head        string // its first bytes
}

// makeImage returns a raw disk with the partitions in this order.
func makeImage(t testing.TB, parts ...part) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "stock.raw")
	f, err := os.Create(name)
	must(t, err)
	defer func() { must(t, f.Close()) }()
	table, at := []string{"sfdisk", "-q", "--no-tell-kernel", name}, int64(mib)
	script := "label: gpt\n"
	for _, p := range parts {
		kind := map[string]disk.GUID{"ef02": disk.TypeBIOSBoot, "ef00": disk.TypeESP, "8300": disk.TypeLinux}[p.code]
		script += fmt.Sprintf("%s%d: start=%d, size=%dMiB, type=%s, name=%q, attrs=GUID:59\n", name, p.number, at/512, p.mib, kind, p.label)
		at += int64(p.mib) * mib
	}
	must(t, f.Truncate(at+mib))
	tool(t, "sfdisk", "--version")
	tool(t, append([]string{"sh", "-c", `printf %s "$0" | "$@"`, script}, table...)...)
	at = mib
	for _, p := range parts {
		switch {
		case p.head != "":
			_, err = f.WriteAt([]byte(p.head), at)
			must(t, err)
		case p.code == "ef00":
			volume := fmt.Sprintf("%s@@%d", name, at)
			tool(t, "mformat", "-i", volume, "-T", fmt.Sprint(p.mib*2048), "-h", "64", "-s", "32", "-N", "0a1b2c3d", "::")
			if p.dir != "" {
				tool(t, "mcopy", "-s", "-i", volume, p.dir+"/EFI", "::")
			}
		case p.code == "8300":
			tool(t, "mke2fs", "-qF", "-t", "ext4", "-b", "4096", "-O", "^has_journal", "-L", p.label, "-d", p.dir,
				"-E", fmt.Sprintf("offset=%d,nodiscard", at), name, fmt.Sprintf("%dM", p.mib))
		}
		at += int64(p.mib) * mib
	}
	return name
}

// rootPart has so much room that it need not grow.
func rootPart(t testing.TB, number int, files contents) part {
	return part{number: number, mib: 320, code: "8300", label: "root", dir: files.writeTo(t, t.TempDir())}
}

func openDisk(t testing.TB, name string) *Disk {
	t.Helper()
	f, err := os.Open(name)
	must(t, err)
	t.Cleanup(func() { _ = f.Close() })
	d, err := OpenFile(f)
	must(t, err)
	return d
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got the error %v, want one with %q", err, want)
	}
}
