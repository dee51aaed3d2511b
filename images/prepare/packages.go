package prepare

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// missingPackages returns the packages whose programs the options need and the system lacks, and those that
// the options name.
func missingPackages(s *examine.System, o Options) (packages []string) {
	need := func(program, inDebian, inRedHat string) {
		name := map[examine.Family]string{examine.Debian: inDebian, examine.RedHat: inRedHat, examine.SUSE: inRedHat}[s.Family]
		if !s.Has(program) && !slices.Contains(packages, name) {
			packages = append(packages, name)
		}
	}
	if o.Mirror || o.Data {
		need("mdadm", "mdadm", "mdadm")
	}
	if o.Mirror {
		// lpmos-disks replace uses these two.
		need("sfdisk", "fdisk", "util-linux")
		need("efibootmgr", "efibootmgr", "efibootmgr")
		if !s.Has("update-initramfs") {
			need("dracut", "initramfs-tools", "dracut")
		}
	}
	if o.Data {
		need("lvm", "lvm2", "lvm2")
		need("mkfs.xfs", "xfsprogs", "xfsprogs")
		need("mkfs.ext4", "e2fsprogs", "e2fsprogs")
	}
	if o.Encrypt {
		packages = append(packages, encryptionPackages(s)...)
	}
	if o.ForMetal {
		packages = append(packages, metalPackages(s, o)...)
	}
	return append(packages, o.Packages...)
}

// debianSources are for a Debian that has none, because cloud-init writes them at the first boot.
const debianSources = `deb http://deb.debian.org/debian %[1]s main
deb http://deb.debian.org/debian %[1]s-updates main
deb http://deb.debian.org/debian-security %[1]s-security main
`

// lacksSources reports whether it is a Debian without package sources.
func lacksSources(s *examine.System) bool {
	if s.Codename == "" {
		return false
	}
	all := examine.Text(s.Root.Files, "etc/apt/sources.list")
	for _, name := range examine.Names(s.Root.Files, "etc/apt/sources.list.d") {
		all += "\n" + examine.Text(s.Root.Files, "etc/apt/sources.list.d/"+name)
	}
	return !slices.ContainsFunc(strings.Split(all, "\n"), func(line string) bool {
		return strings.HasPrefix(line, "deb ") || strings.HasPrefix(line, "URIs:")
	})
}

func sourcesName(s *examine.System, o Options) string {
	switch {
	case o.Sources != nil:
		return "the repositories in --sources"
	case lacksSources(s):
		return "deb.debian.org"
	}
	return "its package repositories"
}

// These are in /run, so they never reach the disk.
const (
	shimDir     = "run/lpmos/bin" // programs that take precedence over the image's
	lentRepoDir = "run/lpmos/repos"
	lentRepo    = lentRepoDir + "/lpmos.repo"
)

// packageManager is the image's apt, dnf or zypper, set up for the chroot.
type packageManager struct {
	command []string // with the options for our own calls
	env     []string
	install func(c *chroot, sys *examine.System, o Options, command, env, packages []string) error

	programs      []string // the names by which a script calls it
	scriptOptions []string // for those calls; none needs quoting
	repoDir       string   // where the image keeps its repositories
}

// customize installs the packages and runs the script. Meanwhile it lends the image this host's way to the network.
func customize(c *chroot, sys *examine.System, lay *layout, o Options) error {
	packages := missingPackages(sys, o)
	if len(packages) == 0 && o.Script == nil && len(missingNetworkPackages(c, sys)) == 0 {
		return nil
	}
	if err := lendAuthorities(c, sys, o.authorities); err != nil {
		return err
	}
	lent := map[string]string{}
	for _, name := range []string{"etc/resolv.conf", "etc/hosts"} {
		content, err := os.ReadFile("/" + name)
		if err == nil {
			lent[name] = string(content)
		}
	}
	setUp := map[examine.Family]func(*chroot, *examine.System, Options) (packageManager, error){
		examine.Debian: setUpAPT, examine.RedHat: setUpDNF, examine.SUSE: setUpZypper}[sys.Family]
	manager, err := setUp(c, sys, o)
	if err != nil {
		return err
	}
	for _, name := range []string{"http_proxy", "https_proxy", "no_proxy"} {
		for _, spelling := range []string{strings.ToUpper(name), name} {
			value := os.Getenv(spelling)
			if value != "" {
				manager.env = append(manager.env, name+"="+value)
			}
		}
	}
	if sys.Family == examine.Debian {
		lent["usr/sbin/policy-rc.d"] = "#!/bin/sh\nexit 101\n" // no service may start
	}
	var steps []func() error
	if len(packages) > 0 {
		steps = append(steps, func() error { return manager.install(c, sys, o, manager.command, manager.env, packages) })
	}
	if o.Script != nil {
		steps = append(steps, func() error {
			err := runScript(c, sys, lay, o, manager)
			for name, content := range lent {
				if err == nil && !c.stillLent(name, content) && !c.isRelinked(name) {
					o.Log("WARNING: /%s is a temporary copy while the script runs, so changes to it are not kept; "+
						"change this file through user data instead", name)
				}
			}
			return err
		})
	}
	steps = append(steps, func() error { return addNetworkPackages(c, sys, o, manager) })
	return keepingMachineID(c, func() error {
		for _, step := range steps { // each gets the files anew, because the one before may have replaced resolv.conf
			if err := c.lending(lent, step); err != nil {
				return err
			}
		}
		return nil
	})
}

// keepingMachineID undoes a machine ID that f makes up, because every machine would share it.
func keepingMachineID(c *chroot, f func() error) error {
	const dbusID = "var/lib/dbus/machine-id" // systemd falls back to it
	hadDBusID := c.exists(dbusID)
	id, idErr := c.files.ReadFile("etc/machine-id")
	err := f()
	if err != nil {
		return err
	}
	info, err := c.files.Lstat(dbusID)
	if err == nil && info.Mode().IsRegular() && !hadDBusID {
		err = c.files.Remove(dbusID)
		if err != nil {
			return err
		}
	}
	now, err := c.files.ReadFile("etc/machine-id")
	if isMachineID(id) && !isMachineID(now) { // a script has cleared the ID that the image came with
		if errors.Is(err, os.ErrNotExist) {
			return c.write("etc/machine-id", "", 0o444) // systemd needs the file while the root is read-only
		}
		return err
	}
	if errors.Is(idErr, os.ErrNotExist) {
		return c.files.RemoveAll("etc/machine-id")
	}
	return errors.Join(idErr, c.write("etc/machine-id", string(id), 0o444))
}

func isMachineID(content []byte) bool { return len(strings.TrimSpace(string(content))) == 32 }

func unreachable(err error) error {
	return fmt.Errorf("%w\nIf the image's package repositories are unreachable from this host, set http_proxy and https_proxy, "+
		"set SSL_CERT_FILE to your proxy's CA certificate, or specify other repositories with --sources", err)
}

func setUpAPT(c *chroot, sys *examine.System, o Options) (packageManager, error) {
	// Package scripts would make the initramfs and the menu several times, before their settings are there.
	const idle = "#!/bin/sh\n"
	err := errors.Join(c.write(shimDir+"/update-initramfs", idle, 0o755), c.write(shimDir+"/update-grub", idle, 0o755))
	for _, dir := range []string{"lists/partial", "cache/archives/partial", "log"} {
		err = errors.Join(err, c.files.MkdirAll("tmp/apt/"+dir, 0o755))
	}
	options := []string{"Dir::State::lists=/tmp/apt/lists", "Dir::Cache=/tmp/apt/cache", "Dir::Log=/tmp/apt/log",
		"Acquire::Languages=none", "APT::Update::Error-Mode=any", "DPkg::Use-Pty=0", "DPkg::Options::=--force-confold",
		"DPkg::Path=/" + shimDir + ":" + searchPath}
	sources := string(o.Sources)
	if o.Sources == nil && lacksSources(sys) {
		sources = fmt.Sprintf(debianSources, sys.Codename)
	}
	if o.ForMetal {
		sources = withFirmware(sys, sources)
	}
	if sources != "" {
		name := "run/lpmos/sources.list"
		if strings.Contains(sources, "URIs:") {
			name = "run/lpmos/deb822.sources"
		}
		err = errors.Join(err, c.write(name, sources, 0o644))
		options = append(options, "Dir::Etc::sourcelist=/"+name)
	}
	if o.Sources != nil {
		err = errors.Join(err, c.files.MkdirAll(lentRepoDir, 0o755))
		options = append(options, "Dir::Etc::sourceparts=/"+lentRepoDir)
	}
	// The file is for a script's apt. Our own calls repeat its options, which the image's settings could override.
	apt, config := []string{"apt-get", "-q", "-y"}, ""
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		config += fmt.Sprintf("%s %q;\n", name, value)
		apt = append(apt, "-o", option)
	}
	if c.exists(lentBundle) {
		// This is only in the file, so a CA that the image's settings name still counts.
		config += `Acquire::https::CaInfo "/` + lentBundle + "\";\n"
	}
	manager := packageManager{command: apt, install: installWithAPT,
		env:      []string{"DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_SUSPEND=1", "INITRD=No", "APT_CONFIG=/run/lpmos/apt.conf"},
		programs: []string{"apt", "apt-get"}, repoDir: "etc/apt/sources.list.d"}
	return manager, errors.Join(err, c.write("run/lpmos/apt.conf", config, 0o644))
}

func installWithAPT(c *chroot, sys *examine.System, o Options, apt, env, packages []string) error {
	o.Log("fetching package lists")
	_, err := c.output(env, append(apt, "update")...)
	if err != nil {
		return unreachable(err)
	}
	o.Log("installing %s", strings.Join(packages, ", "))
	_, err = c.output(env, slices.Concat(apt, []string{"install", "--no-install-recommends", "--no-remove"}, packages)...)
	flavours := sys.GuestFlavours()
	if err != nil || !o.ForMetal || len(flavours) == 0 {
		return err
	}
	o.Log("removing the VM-only kernel")
	_, err = c.output(env, append(apt, "purge", "^linux-image-.*("+strings.Join(flavours, "|")+").*$")...)
	return err
}

func setUpDNF(c *chroot, sys *examine.System, o Options) (packageManager, error) {
	var err error
	// Without this file, a new kernel's entry gets the arguments of the running one (kernel-install(8)).
	if o.mayChangeKernel() && !c.exists("etc/kernel/cmdline") && strings.Contains(c.entryArguments(), "root=") {
		err = c.write("etc/kernel/cmdline", c.entryArguments(), 0o644)
	}
	options := []string{"--setopt=cachedir=/tmp/dnf", "--setopt=logdir=/tmp/dnf-log"}
	if c.exists(lentBundle) && !strings.Contains(examine.Text(sys.Root.Files, "etc/dnf/dnf.conf"), "\nsslcacert") {
		options = append(options, "--setopt=sslcacert=/"+lentBundle)
	}
	if o.Sources != nil {
		err = errors.Join(err, c.write(lentRepo, string(o.Sources), 0o644))
		options = append(options, "--setopt=reposdir=/"+lentRepoDir)
	}
	dnf := append([]string{"dnf", "-y", "--setopt=install_weak_deps=False"}, options...)
	return packageManager{command: dnf, install: installWithDNF,
		programs: []string{"dnf", "yum"}, scriptOptions: options, repoDir: "etc/yum.repos.d"}, err
}

func installWithDNF(c *chroot, _ *examine.System, o Options, dnf, env, packages []string) error {
	o.Log("fetching package lists")
	_, err := c.output(env, append(dnf, "makecache")...)
	if err != nil {
		return unreachable(err)
	}
	o.Log("installing %s", strings.Join(packages, ", "))
	_, err = c.output(env, slices.Concat(dnf, []string{"install"}, packages)...)
	return err
}

func setUpZypper(c *chroot, _ *examine.System, o Options) (packageManager, error) {
	var err error
	options := []string{"--cache-dir", "/tmp/zypp"}
	env := []string{"ZYPP_LOGFILE=/tmp/zypper.log"}
	if c.exists(lentBundle) {
		env = append(env, "SSL_CERT_FILE=/"+lentBundle)
	}
	if o.Sources != nil {
		err = c.write(lentRepo, string(o.Sources), 0o644)
		options = append(options, "--reposd-dir", "/"+lentRepoDir)
	}
	zypper := append([]string{"zypper", "--non-interactive"}, options...)
	return packageManager{command: zypper, env: env, install: installWithZypper,
		programs: []string{"zypper"}, scriptOptions: options, repoDir: "etc/zypp/repos.d"}, err
}

func installWithZypper(c *chroot, _ *examine.System, o Options, zypper, env, packages []string) error {
	o.Log("fetching package lists")
	_, err := c.output(env, append(zypper, "refresh")...)
	if err != nil {
		return unreachable(err)
	}
	o.Log("installing %s", strings.Join(packages, ", "))
	install := slices.Concat(zypper, []string{"install", "--no-recommends", "--"}, packages)
	if slices.Contains(packages, "kernel-default") && c.run("/usr/bin/rpm", "-q", "kernel-default-base") == nil {
		install = append(install, "-kernel-default-base") // the two conflict
	}
	_, err = c.output(env, install...)
	return err
}
