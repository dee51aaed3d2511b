// Package debian takes files out of Debian 12's packages, on any host that has apt, and installs nothing
// there. apt fetches them from sources and with keys of our own. They are kept in a cache by digest, so a
// second run needs no network.
package debian

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Package is one version of a binary package.
type Package struct {
	Name         string
	Version      string
	Architecture string // Debian's name: "amd64", "arm64", "all"
	SHA256       string // of the .deb
	Depends      string // the control field
}

// Cache fetches and unpacks packages below Dir.
type Cache struct {
	Dir  string
	Arch string                           // of the packages, as Debian calls it; empty: this machine's
	Log  func(format string, args ...any) // logs progress; may be nil

	hostFirst bool
	release   string // empty: Release
}

func (c Cache) log(format string, args ...any) {
	if c.Log != nil {
		c.Log(format, args...)
	}
}

// HostFirst returns a cache for packages that a person has named. They may be from backports or a vendor,
// so the host's own sources are asked before Debian 12.
func (c Cache) HostFirst() Cache {
	c.hostFirst = true
	return c
}

// Debian13 returns a cache that takes packages from Debian 13, verified like those of Debian 12.
func (c Cache) Debian13() Cache {
	c.release = "trixie"
	return c
}

func (c Cache) codename() string { return cmp.Or(c.release, Release) }

// Lookup returns the version of a package that Unpack would take.
func (c Cache) Lookup(ctx context.Context, name string) (Package, error) {
	p, _, err := c.find(ctx, name)
	return p, err
}

// find returns a package and the apt that has it.
func (c Cache) find(ctx context.Context, name string) (Package, apt, error) {
	if c.hostFirst {
		if p, a, err := findIn(ctx, c.hostApt, name); err == nil {
			return p, a, nil
		}
	}
	p, a, err := findIn(ctx, c.ownApt, name)
	// The only mirror of a host with the same release may be one that its company has signed.
	if err != nil && hostRuns(c.codename()) && !mirrorIsSet() {
		if p, a, err := findIn(ctx, c.hostApt, name); err == nil {
			return p, a, nil
		}
	}
	return p, a, err
}

func findIn(ctx context.Context, open func(context.Context) (apt, error), name string) (Package, apt, error) {
	a, err := open(ctx)
	if err != nil {
		return Package{}, a, err
	}
	out, err := a.run(ctx, "", "apt-cache", "show", "--no-all-versions", name)
	if err != nil {
		return Package{}, a, fmt.Errorf("package %s: %w", name, err)
	}
	p := parseControl(out)
	wanted, _, _ := strings.Cut(name, "=") // apt takes NAME=VERSION too
	if p.Name != wanted || p.Version == "" || len(p.SHA256) != 64 {
		return Package{}, a, fmt.Errorf("package %s not found on the mirror", name)
	}
	return p, a, nil
}

// parseControl reads the first paragraph of a control file.
func parseControl(data []byte) Package {
	var p Package
	s := bufio.NewScanner(bytes.NewReader(data))
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		key, value, _ := strings.Cut(s.Text(), ": ")
		switch key {
		case "":
			return p
		case "Package":
			p.Name = value
		case "Version":
			p.Version = value
		case "Architecture":
			p.Architecture = value
		case "SHA256":
			p.SHA256 = strings.ToLower(value)
		case "Depends":
			p.Depends = value
		}
	}
	return p
}

// Unpack returns a directory with the files of a package, fetching it when it is
// not in the cache.
func (c Cache) Unpack(ctx context.Context, name string) (Package, string, error) {
	p, from, err := c.find(ctx, name)
	if err != nil {
		return Package{}, "", err
	}
	if err := c.download(ctx, from, []Package{p}); err != nil {
		return Package{}, "", err
	}
	return p, c.treeOf(p), nil
}

// UnpackAll is Unpack for several packages. A run of apt takes half a second, for one package or for many.
func (c Cache) UnpackAll(ctx context.Context, names []string) ([]Unpacked, error) {
	found, from := c.findAll(ctx, names)
	if err := c.download(ctx, from, found); err != nil {
		return nil, err
	}
	var all []Unpacked
	for _, name := range names {
		if i := slices.IndexFunc(found, func(p Package) bool { return p.Name == name }); i >= 0 {
			all = append(all, Unpacked{found[i], c.treeOf(found[i])})
			continue
		}
		p, tree, err := c.Unpack(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, Unpacked{p, tree})
	}
	return all, nil
}

// findAll returns the packages that one run of our own apt finds. It reports no error, because Unpack tries
// other sources for the rest, and explains what is wrong.
func (c Cache) findAll(ctx context.Context, names []string) (found []Package, from apt) {
	if c.hostFirst {
		return nil, from
	}
	from, err := c.ownApt(ctx)
	if err != nil {
		return nil, from
	}
	out, err := from.run(ctx, "", "apt-cache", append([]string{"show", "--no-all-versions"}, names...)...)
	if err != nil {
		return nil, from
	}
	wanted := slices.Clone(names)
	for paragraph := range bytes.SplitSeq(out, []byte("\n\n")) {
		p := parseControl(paragraph)
		if i := slices.Index(wanted, p.Name); i >= 0 && p.Version != "" && len(p.SHA256) == 64 {
			found = append(found, p)
			wanted = slices.Delete(wanted, i, i+1)
		}
	}
	return found, from
}

// treeOf is where the cache keeps a package's files.
func (c Cache) treeOf(p Package) string { return filepath.Join(c.Dir, p.Name+"_"+p.SHA256[:16]) }

// download adds the packages that the cache lacks, with one run of apt.
func (c Cache) download(ctx context.Context, from apt, packages []Package) error {
	var missing []Package
	var versions []string
	for _, p := range packages {
		if _, err := os.Stat(c.treeOf(p)); err != nil {
			c.log("fetching package %s %s", p.Name, p.Version)
			missing = append(missing, p)
			versions = append(versions, p.Name+"="+p.Version)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	work, err := c.workDir()
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	args := append([]string{"download", "-q", "-o", "APT::Sandbox::User=root"}, versions...)
	if _, err := from.run(ctx, work, "apt-get", args...); err != nil {
		return fmt.Errorf("package %s: %w", strings.Join(versions, ", "), err)
	}
	for _, p := range missing {
		if err := c.store(ctx, work, p); err != nil {
			return fmt.Errorf("package %s: %w", p.Name, err)
		}
	}
	return nil
}

// store moves a package that apt has downloaded to work into the cache, if it has the signed SHA-256.
func (c Cache) store(ctx context.Context, work string, p Package) error {
	debs, err := fs.Glob(os.DirFS(work), p.Name+"_*.deb")
	if err != nil || len(debs) != 1 {
		return fmt.Errorf("apt-get download produced %d files instead of one", len(debs))
	}
	deb := filepath.Join(work, debs[0])
	if err := checkSum(deb, p.SHA256); err != nil {
		return err
	}
	return extract(ctx, deb, work, c.treeOf(p))
}

// checkSum compares a file with its SHA-256.
func checkSum(path, want string) error {
	got, err := sumOf(path)
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("SHA-256 is %s, expected %s", got, want)
	}
	return nil
}

// CheckTools reports the first program that fetching a kernel needs and this host lacks.
func CheckTools() error {
	for _, tool := range []struct{ program, pkg string }{{"apt-get", "apt"}, {"dpkg-deb", "dpkg"}} {
		if _, err := exec.LookPath(locate(tool.program)); err != nil {
			return fmt.Errorf("%s not found on this host; install the Debian package %s", tool.program, tool.pkg)
		}
	}
	return nil
}

// locate also finds programs that are not on the PATH.
func locate(program string) string {
	for _, dir := range []string{"", "/usr/bin/", "/usr/sbin/", "/sbin/"} {
		if path, err := exec.LookPath(dir + program); err == nil {
			return path
		}
	}
	return program
}

// run returns a program's output; its stderr becomes part of the error.
func run(ctx context.Context, dir, program string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, locate(program), args...)
	cmd.Dir = dir
	return output(cmd)
}

// output is run for a command that is made already.
func output(cmd *exec.Cmd) ([]byte, error) {
	cmd.Env = append(cmd.Environ(), "LC_ALL=C.UTF-8")
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Args[0]), err, reason(complaint.String()))
	}
	return out, nil
}

// reason picks a line of a complaint: apt's first error, since its last only sums up, or else the last line.
func reason(s string) string {
	for line := range strings.Lines(s) {
		if strings.HasPrefix(line, "E: ") {
			return strings.TrimSpace(line)
		}
	}
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}
