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
		return "the servers in --sources"
	case lacksSources(s):
		return "deb.debian.org"
	}
	return "its package sources"
}

// installPackages lends the image this host's way to the network while its package manager runs.
func installPackages(c *chroot, sys *examine.System, o Options) error {
	packages := missingPackages(sys, o)
	if len(packages) == 0 {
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
	var env []string
	for _, name := range []string{"http_proxy", "https_proxy", "no_proxy"} {
		for _, spelling := range []string{strings.ToUpper(name), name} {
			value := os.Getenv(spelling)
			if value != "" {
				env = append(env, name+"="+value)
			}
		}
	}
	install := map[examine.Family]func(c *chroot, sys *examine.System, o Options, env, packages []string) error{
		examine.Debian: installWithAPT, examine.RedHat: installWithDNF, examine.SUSE: installWithZypper}[sys.Family]
	if sys.Family == examine.Debian {
		lent["usr/sbin/policy-rc.d"] = "#!/bin/sh\nexit 101\n" // no service may start
	}
	// A package's script may make up a machine ID, which every machine would then share.
	id, idErr := c.files.ReadFile("etc/machine-id")
	err := c.lending(lent, func() error { return install(c, sys, o, env, packages) })
	if err != nil {
		return err
	}
	if errors.Is(idErr, os.ErrNotExist) {
		return c.files.RemoveAll("etc/machine-id")
	}
	return errors.Join(idErr, c.write("etc/machine-id", string(id), 0o444))
}

func unreachable(err error) error {
	return fmt.Errorf("%w\nIf its package sources cannot be reached from here, set http_proxy and https_proxy, "+
		"name your proxy's certificate authority in SSL_CERT_FILE, or give other sources with --sources", err)
}

func installWithAPT(c *chroot, sys *examine.System, o Options, env, packages []string) error {
	// Package scripts would make the initramfs and the menu several times, before their settings are there.
	const idle = "#!/bin/sh\n"
	err := errors.Join(c.write("run/lpmos/bin/update-initramfs", idle, 0o755), c.write("run/lpmos/bin/update-grub", idle, 0o755))
	for _, dir := range []string{"lists/partial", "cache/archives/partial", "log"} {
		err = errors.Join(err, c.files.MkdirAll("tmp/apt/"+dir, 0o755))
	}
	env = append(env, "DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_SUSPEND=1", "INITRD=No")
	apt := []string{"apt-get", "-q", "-y", "-o", "Dir::State::lists=/tmp/apt/lists", "-o", "Dir::Cache=/tmp/apt/cache", "-o", "Dir::Log=/tmp/apt/log",
		"-o", "Acquire::Languages=none", "-o", "APT::Update::Error-Mode=any", "-o", "DPkg::Use-Pty=0", "-o", "DPkg::Options::=--force-confold",
		"-o", "DPkg::Path=/run/lpmos/bin:" + searchPath}
	if c.exists(lentBundle) {
		// apt reads this before the image's settings, so an authority that those name still counts.
		err = errors.Join(err, c.write("run/lpmos/apt.conf", `Acquire::https::CaInfo "/`+lentBundle+"\";\n", 0o644))
		env = append(env, "APT_CONFIG=/run/lpmos/apt.conf")
	}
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
		apt = append(apt, "-o", "Dir::Etc::sourcelist=/"+name, "-o", "Dir::Etc::sourceparts=-")
	}
	if err != nil {
		return err
	}
	o.Log("fetching the lists of packages")
	_, err = c.output(env, append(apt, "update")...)
	if err != nil {
		return unreachable(err)
	}
	o.Log("installing %s", strings.Join(packages, ", "))
	_, err = c.output(env, slices.Concat(apt, []string{"install", "--no-install-recommends", "--no-remove"}, packages)...)
	flavours := sys.GuestFlavours()
	if err != nil || !o.ForMetal || len(flavours) == 0 {
		return err
	}
	o.Log("removing its kernel for virtual machines")
	_, err = c.output(env, append(apt, "purge", "^linux-image-.*("+strings.Join(flavours, "|")+").*$")...)
	return err
}

func installWithDNF(c *chroot, sys *examine.System, o Options, env, packages []string) error {
	// Without this file, a new kernel's entry gets the arguments of the running one (kernel-install(8)).
	if o.mayChangeKernel() && !c.exists("etc/kernel/cmdline") && strings.Contains(c.entryArguments(), "root=") {
		err := c.write("etc/kernel/cmdline", c.entryArguments(), 0o644)
		if err != nil {
			return err
		}
	}
	dnf := []string{"dnf", "-y", "--setopt=cachedir=/tmp/dnf", "--setopt=logdir=/tmp/dnf-log", "--setopt=install_weak_deps=False"}
	if c.exists(lentBundle) && !strings.Contains(examine.Text(sys.Root.Files, "etc/dnf/dnf.conf"), "\nsslcacert") {
		dnf = append(dnf, "--setopt=sslcacert=/"+lentBundle)
	}
	if o.Sources != nil {
		err := c.write("run/lpmos/repos/lpmos.repo", string(o.Sources), 0o644)
		if err != nil {
			return err
		}
		dnf = append(dnf, "--setopt=reposdir=/run/lpmos/repos")
	}
	o.Log("fetching the lists of packages")
	_, err := c.output(env, append(dnf, "makecache")...)
	if err != nil {
		return unreachable(err)
	}
	o.Log("installing %s", strings.Join(packages, ", "))
	_, err = c.output(env, slices.Concat(dnf, []string{"install"}, packages)...)
	return err
}

func installWithZypper(c *chroot, _ *examine.System, o Options, env, packages []string) error {
	zypper := []string{"zypper", "--non-interactive", "--cache-dir", "/tmp/zypp"}
	env = append(env, "ZYPP_LOGFILE=/tmp/zypper.log")
	if c.exists(lentBundle) {
		env = append(env, "SSL_CERT_FILE=/"+lentBundle)
	}
	if o.Sources != nil {
		err := c.write("run/lpmos/repos/lpmos.repo", string(o.Sources), 0o644)
		if err != nil {
			return err
		}
		zypper = append(zypper, "--reposd-dir", "/run/lpmos/repos")
	}
	o.Log("fetching the lists of packages")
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
