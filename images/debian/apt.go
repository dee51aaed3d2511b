package debian

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// apt is one set of sources, with the lists of their packages.
type apt struct {
	conf string // its configuration file; none for the host's own
}

// run runs one of apt's programs.
func (a apt) run(ctx context.Context, dir, program string, args ...string) ([]byte, error) {
	if a.conf != "" {
		args = append([]string{"-c", a.conf}, args...)
	}
	return run(ctx, dir, program, args...)
}

// apartConf configures an apt for one architecture, with its own state directory. It keeps the host's
// proxies and passwords, but not its post-update hooks and the lists that those read.
const apartConf = `#clear APT::Architectures;
#clear APT::Update;
APT::Architecture "%[1]s";
APT::Architectures { "%[1]s"; };
APT::Sandbox::User "root";
Acquire::Languages "none";
Acquire::GzipIndexes "false";
#clear Acquire::IndexTargets::deb::DEP-11;
#clear Acquire::IndexTargets::deb::DEP-11-icons;
#clear Acquire::IndexTargets::deb::DEP-11-icons-small;
#clear Acquire::IndexTargets::deb::Contents-deb;
#clear Acquire::IndexTargets::deb::CNF;
Dir::State "%[2]s/state";
Dir::State::status "/dev/null";
Dir::Cache "%[2]s/cache";
Dir::Cache::pkgcache "pkgcache.bin";
`

// ownSourcesConf replaces the host's sources, keys and preferences.
const ownSourcesConf = `#clear APT::Default-Release;
Acquire::AllowInsecureRepositories "false";
APT::Get::AllowUnauthenticated "false";
Dir::Etc::sourcelist "%[1]s/sources.list";
Dir::Etc::sourceparts "/dev/null";
Dir::Etc::preferences "/dev/null";
Dir::Etc::preferencesparts "/dev/null";
Dir::Etc::trusted "%[1]s/none.gpg";
Dir::Etc::trustedparts "%[1]s/keys";
`

// listsLife is how long lists of packages are used. A mirror drops a version soon after it is replaced.
const listsLife = 6 * time.Hour

// ownApt returns an apt that knows the cache's release and nothing else, whatever the host runs.
func (c Cache) ownApt(ctx context.Context) (apt, error) {
	// Asking the host's apt for its mirror can take a second, so that waits until the lists are old.
	base, err := c.aptDir(c.codename())
	if err != nil {
		return apt{}, err
	}
	if isFresh(base) {
		return aptIn(base), nil
	}
	m, err := findMirror(ctx)
	if err != nil {
		return apt{}, err
	}
	sources := m.sources(c.codename(), "main non-free-firmware")
	err = errors.Join(writeKeys(filepath.Join(base, "keys")), os.WriteFile(filepath.Join(base, "sources.list"), []byte(sources), 0o600))
	if err != nil {
		return apt{}, fmt.Errorf("package cache: %w", err)
	}
	return c.fetchLists(ctx, base, fmt.Sprintf(ownSourcesConf, base))
}

// hostApt returns an apt with the host's sources. Another architecture gets one of its own, because
// "dpkg --add-architecture" would change what the host may install.
func (c Cache) hostApt(ctx context.Context) (apt, error) {
	if c.arch() == runtime.GOARCH {
		return apt{}, nil
	}
	base, err := c.aptDir("host")
	if err != nil {
		return apt{}, err
	}
	if isFresh(base) {
		return aptIn(base), nil
	}
	return c.fetchLists(ctx, base, "")
}

func (c Cache) arch() string { return cmp.Or(c.Arch, runtime.GOARCH) }

func aptIn(base string) apt { return apt{conf: filepath.Join(base, "apt.conf")} }

// aptDir makes the folder of an apt.
func (c Cache) aptDir(name string) (string, error) {
	base, err := filepath.Abs(filepath.Join(c.Dir, "apt-"+name+"-"+c.arch()))
	if err != nil {
		return "", fmt.Errorf("package cache: %w", err)
	}
	for _, dir := range []string{"state/lists/partial", "cache/archives/partial"} {
		if err := os.MkdirAll(filepath.Join(base, dir), 0o755); err != nil {
			return "", fmt.Errorf("package cache: %w", err)
		}
	}
	return base, nil
}

// fetchLists configures the apt in base and updates it. Old or incomplete lists serve if there are no
// better ones: the host may be offline, or its mirror may lack a suite.
func (c Cache) fetchLists(ctx context.Context, base, moreConf string) (apt, error) {
	a := aptIn(base)
	if err := os.WriteFile(a.conf, []byte(fmt.Sprintf(apartConf, c.arch(), base)+moreConf), 0o644); err != nil {
		return apt{}, fmt.Errorf("package cache: %w", err)
	}
	c.log("fetching the package list for %s", c.arch())
	_, failure := a.run(ctx, "", "apt-get", "update", "-q", "--error-on=any")
	if failure != nil {
		lists, _ := a.run(ctx, "", "apt-get", "indextargets", "Created-By: Packages")
		if len(lists) == 0 {
			return apt{}, fmt.Errorf("failed to fetch the package list for %s: %w; set %s to use another mirror", c.arch(), failure, mirrorVariable)
		}
		c.log("warning: the package list for %s is outdated or incomplete: %v", c.arch(), failure)
	}
	stamp := filepath.Join(base, "fetched")
	if err := os.WriteFile(stamp, []byte(fetchedFor(base)), 0o600); err != nil {
		return apt{}, fmt.Errorf("package cache: %w", err)
	}
	if failure != nil {
		// Such lists last for this build, and the next one tries again.
		nearlyOld := time.Now().Add(2*time.Minute - listsLife)
		return a, os.Chtimes(stamp, nearlyOld, nearlyOld)
	}
	return a, nil
}

// fetchedFor is what must not have changed since lists were fetched.
func fetchedFor(base string) string {
	return strings.Join([]string{base, os.Getenv(mirrorVariable), os.Getenv(securityMirrorVariable)}, "\n")
}

// isFresh reports whether the apt in base can be used as it is.
func isFresh(base string) bool {
	stamp := filepath.Join(base, "fetched")
	info, err := os.Stat(stamp)
	if err != nil || time.Since(info.ModTime()) > listsLife {
		return false
	}
	text, err := os.ReadFile(stamp)
	return err == nil && string(text) == fetchedFor(base)
}

// hostRuns reports whether this host runs a release of Debian.
func hostRuns(codename string) bool {
	text, _ := os.ReadFile("/etc/os-release") // without it, it does not
	return strings.Contains(string(text), "\nVERSION_CODENAME="+codename+"\n")
}
