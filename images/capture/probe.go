package capture

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/images/internal/netstack"
	"github.com/lpmos/lpmos/images/prepare"
)

// machine is what the source says about itself.
type machine struct {
	release      map[string]string // os-release
	arch         string            // as uname -m prints it
	hostnames    []string
	programs     []string // those of interest that are installed
	networkFiles []string // those of netstack.Files that exist
	processes    []process
	hasGRUB      bool
	isOSTree     bool
	swapFiles    []string
	mounts       []mount
	devices      map[string]*device // by kernel name
	firstUID     int                // of people
	accounts     []account
	withPassword []string // accounts
	cloudUser    string
	sshd         []sshdSetting
	repositories string // all files that name one
	aptProxy     string
	packageState string // changes when a package is installed
}

// probeScript prints sections that end with a NUL. No password hash leaves the machine here.
var probeScript = `set +e; end() { printf '\0'; }
cat /usr/lib/os-release /etc/os-release; end
uname -m; end
cat /etc/hostname; echo; uname -n; end
for p in apt-get dnf zypper cloud-init sudo zstd lsblk blkid blockdev find xargs mkfs.ext2 mkfs.ext3 mkfs.ext4 mkfs.xfs \
mdadm sfdisk efibootmgr lvm cryptsetup tpm2_dictionarylockout clevis-decrypt-tpm2; do command -v $p >/dev/null && echo $p; done
case $(tar --version) in *'GNU tar'*) echo tar; esac
case $(grep --version) in *'GNU grep'*) echo grep; esac; end
ls -d ` + quote(netstack.Files...) + `; end
` + processScript + `; end
ls /boot/grub/grub.cfg /boot/grub2/grub.cfg /boot/efi/EFI/*/grub.cfg; end
ls /run/ostree-booted; end
cat /proc/swaps /etc/fstab; end
cat /proc/self/mountinfo; end
lsblk -rnbp -o KNAME,PKNAME,NAME,TYPE,MAJ:MIN,SIZE,LOG-SEC; end
sed -n 's/^UID_MIN//p' /etc/login.defs | tail -n 1; end
cut -d: -f1,3,4,6,7 /etc/passwd; end
grep -E '^[^:]+:([^!*:][^:]*)?:' /etc/shadow | cut -d: -f1; end
sed -n '/^ *default_user:/,/^ *name:/s/^ *name://p' /etc/cloud/cloud.cfg /etc/cloud/cloud.cfg.d/*.cfg | tail -n 1; end
grep -hv '^#' /etc/ssh/sshd_config /etc/ssh/sshd_config.d/*.conf; end
for f in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources /etc/yum.repos.d/*.repo /etc/zypp/repos.d/*.repo
do test -f "$f" && cat "$f" && printf '\n\n'; done; end
apt-config dump --format '%v%n' --no-empty Acquire::http::Proxy | head -n 1`

const probeSections = 18

func probe(s *Session) (*machine, error) {
	text, err := s.output(probeScript)
	if err != nil {
		return nil, err
	}
	m, err := parseProbe(text)
	if err != nil {
		return nil, err
	}
	m.packageState, err = packageState(s)
	return m, err
}

func parseProbe(text string) (*machine, error) {
	sections := strings.Split(text, "\x00")
	if len(sections) != probeSections {
		return nil, errors.New("the machine's description of itself is unreadable")
	}
	next := func() string {
		section := sections[0]
		sections = sections[1:]
		return strings.TrimSpace(section)
	}
	m := &machine{}
	m.release = parsePairs(next(), "=")
	m.arch = next()
	m.hostnames = strings.Fields(next())
	m.programs = strings.Fields(next())
	m.networkFiles = strings.Fields(next())
	m.processes = parseProcesses(next())
	m.hasGRUB = next() != ""
	m.isOSTree = next() != ""
	swapsAndFstab := next()
	m.swapFiles = parseSwapFiles(swapsAndFstab)
	m.mounts = parseMounts(next(), swapsAndFstab)
	m.devices = parseDevices(next())
	firstUID, _ := strconv.Atoi(next()) // login.defs need not have it
	m.firstUID = cmp.Or(firstUID, 1000)
	m.accounts = parseAccounts(next(), m.firstUID)
	m.withPassword = strings.Fields(next())
	m.cloudUser = strings.Trim(next(), `"'`)
	m.sshd = parseSSHD(next())
	m.repositories = next()
	m.aptProxy = next()
	return m, nil
}

// parsePairs reads lines of a key and a value, which may be in quotes.
func parsePairs(text, separator string) map[string]string {
	pairs := map[string]string{}
	for line := range strings.Lines(text) {
		if key, value, found := strings.Cut(strings.TrimSpace(line), separator); found {
			pairs[key] = strings.Trim(value, `"'`)
		}
	}
	return pairs
}

// parseSwapFiles reads lines of /proc/swaps and of fstab.
func parseSwapFiles(text string) (files []string) {
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) >= 3 && path.IsAbs(f[0]) && (f[1] == "file" || f[2] == "swap") {
			files = append(files, path.Clean(unescapeOctal(f[0])))
		}
	}
	return files
}

func (m *machine) has(program string) bool { return slices.Contains(m.programs, program) }

func (m *machine) name() string { return cmp.Or(m.release["PRETTY_NAME"], "an unknown distribution") }

func (m *machine) ids() []string { return strings.Fields(m.release["ID"] + " " + m.release["ID_LIKE"]) }

func (m *machine) isLike(ids ...string) bool {
	return slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(m.ids(), id) })
}

// checkOS refuses now what prepare would refuse after the copy.
func (m *machine) checkOS(o prepare.Options) error {
	isDebian := m.isLike("debian", "ubuntu") && m.has("apt-get")
	isRedHat := m.isLike("fedora", "rhel") && m.has("dnf")
	isSUSE := m.isLike("suse") && m.has("zypper")
	arch := map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[m.arch]
	switch {
	case m.isOSTree:
		return errors.New("the OS is based on OSTree; import the distribution's own image instead")
	case !isDebian && !isRedHat && !isSUSE:
		return fmt.Errorf("the OS is %s, and only Debian-, Red Hat- and SUSE-based ones can be captured; "+
			"import the distribution's own image instead", m.name())
	case isSUSE && (o.Mirror || o.Encrypt):
		return errors.New("--mirror and --encrypt do not support SUSE; capture it without them")
	case arch == "":
		return fmt.Errorf("the architecture is %.20q; capture an x86_64 or aarch64 machine", m.arch)
	case !m.hasGRUB:
		return errors.New("no GRUB menu was found in /boot; mount /boot if it is not mounted, or install GRUB as the bootloader")
	case !m.has("lsblk") || !m.has("blkid"):
		return errors.New("lsblk or blkid is missing on the machine; install util-linux there")
	}
	for _, p := range m.processes {
		if slices.Contains(packageManagers, p.name) {
			return packageManagerRuns(p.name)
		}
	}
	return cmp.Or(checkHostKeys(m.sshd), prepare.CheckArch(arch))
}

func (m *machine) checkPrograms(st *storage) error {
	needed := []string{"tar", "grep", "find", "xargs", "blockdev"}
	for _, v := range st.volumes {
		if v.isMounted() {
			needed = append(needed, "mkfs."+v.Type)
		}
	}
	for _, program := range needed {
		if !m.has(program) {
			return fmt.Errorf("%s is missing on the machine, or is BusyBox's; install it there", program)
		}
	}
	return nil
}

// missingPackages are what a clone needs to get its identity, an account that can become root, and its network settings.
func (m *machine) missingPackages() []string {
	exists := func(name string) bool { return slices.Contains(m.networkFiles, name) }
	network := netstack.OS{IDs: m.ids(), Exists: exists}.MissingPackages()
	return append(slices.DeleteFunc([]string{"cloud-init", "sudo"}, m.has), network...)
}

// needsRepositories reports whether prepare will install packages.
func (m *machine) needsRepositories(o prepare.Options) bool {
	lacks := func(programs ...string) bool { return len(slices.DeleteFunc(programs, m.has)) > 0 }
	switch {
	case len(m.missingPackages()) > 0, len(o.Packages) > 0, o.ForMetal:
		return true
	case o.Encrypt && lacks("cryptsetup", "tpm2_dictionarylockout", "clevis-decrypt-tpm2"):
		return true
	case o.Mirror && lacks("mdadm", "sfdisk", "efibootmgr"):
		return true
	default:
		return o.Data && lacks("mdadm", "lvm", "mkfs.xfs", "mkfs.ext4")
	}
}

// packageScript prints who holds the lock of the package database, and when that last changed. Names of processes would
// not do, because unattended-upgrades and PackageKit run all the time, and apt and dnf also run to refresh their lists.
const packageScript = `set +e
lslocks -unro COMMAND,PATH | grep -E ' (/var/lib/dpkg/lock|/.*/\.rpm\.lock)' | cut -d' ' -f1
printf '\0'
stat -c %y /var/lib/dpkg/status /var/lib/rpm/rpmdb.sqlite /var/lib/rpm/Packages /var/lib/rpm/Packages.db
true`

// packageState fails while packages are being changed.
func packageState(s *Session) (string, error) {
	text, err := s.output(packageScript)
	holders, state, _ := strings.Cut(text, "\x00")
	if name, _, _ := strings.Cut(holders, "\n"); name != "" {
		return "", packageManagerRuns(name)
	}
	return state, err
}

// packageManagers are refused before the copy, even if they hold no lock yet.
var packageManagers = []string{"apt", "apt-get", "aptitude", "dpkg", "dnf", "dnf5", "yum", "rpm", "zypper"}

func packageManagerRuns(name string) error {
	return fmt.Errorf("%.40s is running on the machine, so the copy could be half upgraded; wait until it has finished", name)
}
