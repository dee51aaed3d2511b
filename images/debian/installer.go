package debian

import (
	"context"
	_ "embed"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/answers"
)

// Installer is Debian's own installer as it is booted from the network.
type Installer struct {
	Package Package
	Kernel  string // path
	Initrd  string // path
}

// Installer fetches and unpacks the installer of a release, such as "12".
func (c Cache) Installer(ctx context.Context, release string) (Installer, error) {
	installerPackage := "debian-installer-" + release + "-netboot-amd64"
	p, tree, err := c.HostFirst().Unpack(ctx, installerPackage)
	if err != nil {
		return Installer{}, err
	}
	dir := filepath.Join(tree, "usr/lib/debian-installer/images", release, "amd64/text/debian-installer/amd64")
	i := Installer{Package: p, Kernel: filepath.Join(dir, "linux"), Initrd: filepath.Join(dir, "initrd.gz")}
	for _, path := range []string{i.Kernel, i.Initrd} {
		if _, err := os.Stat(path); err != nil {
			return Installer{}, fmt.Errorf("package %s: %w", installerPackage, err)
		}
	}
	return i, nil
}

// InstallerArgs is the template of the installer's kernel command line. It suppresses all
// questions, even about a missing gateway or DNS, and gets its answers from the node.
// Without BOOTIF it would take the first NIC that has a link, and without netcfg/hostname the name from DHCP or DNS.
// With a preseed it runs on one console, and prefers a serial one even if tty0 comes last. So the node adds a
// serial console only if its kernel_args name one.
// {{Placeholders}} are filled in per machine.
const InstallerArgs = "auto=true priority=critical url={{answers}}preseed.cfg interface=auto BOOTIF=01-{{mac}} netcfg/no_default_route=true {{network:debian-args}} hostname={{name}} netcfg/hostname={{name}} domain= console=tty0"

//go:embed preseed.cfg
var preseed string

// ReportScript is the template of a script that makes an OS with systemd report its next boot. A preseed passes it
// to printf, so it has no single quotes and no backslashes.
//
//go:embed report.sh
var ReportScript string

// Preseed is the template of a preseed that installs onto the one disk that was approved, from the
// mirror, and asks nothing. rootPassword is a crypt(3) hash, or empty: then root can only log in
// with keys, which are lines of an authorized_keys file.
func Preseed(mirror, rootPassword string, keys []string) (string, error) {
	return fillPreseed(mirror, rootPassword, keys, "", "", "")
}

// PreseedFromImage is Preseed for what is installed out of Debian's DVD image, whose tree is
// served at a URL. What is there is not signed. The installed system is told the mirror.
func PreseedFromImage(tree, mirror, rootPassword string, keys []string) (string, error) {
	if mirror == "" {
		mirror = "http://deb.debian.org/debian"
	}
	// apt takes an unsigned Release file only if it is told so, before it first reads the image's.
	early := `; \
  tree=` + tree + `; tree=${tree#http://}; \
  debconf-set mirror/http/hostname ${tree%%/*}; debconf-set mirror/http/directory /${tree#*/}; \
  mkdir -p /usr/lib/base-installer.d; \
  printf '#!/bin/sh\necho "Acquire::AllowInsecureRepositories true;" >/target/etc/apt/apt.conf.d/00lpmos\n' >/usr/lib/base-installer.d/01lpmos; \
  chmod 755 /usr/lib/base-installer.d/01lpmos`
	trust := "d-i debian-installer/allow_unauthenticated boolean true\nd-i apt-setup/services-select multiselect\n"
	late := ` && \
  rm -f /target/etc/apt/apt.conf.d/00lpmos && . /target/etc/os-release && \
  printf 'deb ` + mirror + ` %s main\ndeb http://security.debian.org/debian-security %s-security main\n' $VERSION_CODENAME $VERSION_CODENAME >/target/etc/apt/sources.list`
	return fillPreseed(mirror, rootPassword, keys, early, trust, late)
}

func fillPreseed(mirror, rootPassword string, keys []string, early, trust, late string) (string, error) {
	u, err := url.Parse(mirror)
	if err != nil || u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" || !plain(u.Host) || !plain(u.Path) {
		return "", fmt.Errorf("mirror %.100q: specify an http URL such as http://deb.debian.org/debian; the installer verifies downloads by signature", mirror)
	}
	keys, err = CheckLogin(rootPassword, keys)
	if err != nil {
		return "", err
	}
	login := "d-i passwd/root-login boolean true\nd-i passwd/root-password-crypted password " + rootPassword
	if rootPassword == "" {
		login = "d-i passwd/root-login boolean true\nd-i passwd/root-password-crypted password *" // locked; the installer takes "!" for no answer, and asks
	}
	builtInKeys, err := answers.Keys("printf", keys)
	if err != nil {
		return "", err
	}
	report := strings.NewReplacer("%", "%%", "\n", `\n`).Replace(ReportScript)
	return strings.NewReplacer("@MIRROR_HOST@", u.Host, "@MIRROR_DIRECTORY@", "/"+strings.Trim(u.Path, "/"), "@LOGIN@", login,
		"@KEYS@", builtInKeys, "@REPORT@", report, "@EARLY@", early, "@TRUST@", trust, "@LATE@", late).Replace(preseed), nil
}

// CheckLogin refuses what is unsafe in answer files: they are read by installers and by shells.
// rootPassword is a crypt(3) hash or empty, keys are lines of an authorized_keys file. It returns them without comments.
func CheckLogin(rootPassword string, keys []string) ([]string, error) {
	if !hash(rootPassword) {
		return nil, fmt.Errorf("the root password must be a crypt(3) hash; generate one with openssl passwd -6")
	}
	return answers.SafeKeys(keys)
}

// plain reports whether part of a URL is free of preseed and shell metacharacters.
func plain(s string) bool {
	return strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:/_-") == ""
}

// hash reports whether s is empty or may be a crypt(3) hash.
func hash(s string) bool {
	return s == "" || strings.HasPrefix(s, "$") && len(s) > 10 && len(s) < 200 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789./$=,-") == ""
}
