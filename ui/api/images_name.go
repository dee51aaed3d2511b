package api

import (
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var (
	// plainEndings are the extensions of raw disks and their compression.
	plainEndings = []string{".gz", ".xz", ".zst", ".raw", ".img"}
	// otherEndings are those of disk formats, archives and other ways to pack a file.
	otherEndings = []string{".qcow2", ".qcow", ".vmdk", ".vhd", ".vhdx", ".vdi", ".bz2", ".zstd", ".tar", ".tgz", ".txz", ".tbz", ".tbz2", ".tzst", ".zip", ".lz4", ".ova"}

	notInNames = regexp.MustCompile(`[^a-z0-9._-]+`)
)

// ImageName makes a name for an image out of the path or the address of its file:
// "rocky-9-genericcloud-base.latest.x86_64" for
// Rocky-9-GenericCloud-Base.latest.x86_64.qcow2. It is empty if nothing is left.
func ImageName(from string) string {
	file := FileOf(from)
	// Scripts rely on these names, so a name that is already valid keeps its .bin.
	name := trimEndings(file, plainEndings)
	if plain.ValidName(name) && !slices.Contains(otherEndings, path.Ext(name)) {
		return name
	}
	name = trimEndings(strings.ToLower(file), slices.Concat(plainEndings, otherEndings, []string{".bin"}))
	name = strings.TrimLeft(notInNames.ReplaceAllString(name, "-"), "._-")
	return strings.TrimRight(name[:min(len(name), 64)], "._-")
}

// FileOf returns the last element of a path or URL.
func FileOf(from string) string {
	if u, err := url.Parse(from); err == nil && u.Host != "" {
		from = u.Path
	}
	return path.Base(from)
}

func trimEndings(name string, endings []string) string {
	for slices.Contains(endings, path.Ext(name)) {
		name = strings.TrimSuffix(name, path.Ext(name))
	}
	return name
}

// system is what an image installs: "debian" and "12".
type system struct{ name, version string }

// systems are the words that vendors' file names begin with, and what they stand for.
var systems = map[string]string{
	"debian": "debian", "ubuntu": "ubuntu", "fedora": "fedora", "rhel": "rhel", "centos": "centos", "rocky": "rocky",
	"almalinux": "almalinux", "alma": "almalinux", "ol": "oracle", "oracle": "oracle", "oraclelinux": "oracle",
	"opensuse": "opensuse", "leap": "opensuse", "sles": "sles", "sle": "sles", "arch": "arch", "archlinux": "arch",
	"alpine": "alpine", "flatcar": "flatcar", "talos": "talos", "coreos": "fedora-coreos", "fcos": "fedora-coreos",
	"freebsd": "freebsd", "openbsd": "openbsd", "netbsd": "netbsd", "openwrt": "openwrt", "opnsense": "opnsense", "pfsense": "pfsense",
	"amzn": "amazon", "al": "amazon", "amazon": "amazon", "kali": "kali", "gentoo": "gentoo", "nixos": "nixos", "devuan": "devuan",
	"openeuler": "openeuler", "cirros": "cirros", "haos": "haos",
}

// releases maps code names to versions.
var releases = map[string]system{
	"bionic": {"ubuntu", "18.04"}, "focal": {"ubuntu", "20.04"}, "jammy": {"ubuntu", "22.04"}, "noble": {"ubuntu", "24.04"},
	"oracular": {"ubuntu", "24.10"}, "plucky": {"ubuntu", "25.04"}, "questing": {"ubuntu", "25.10"}, "resolute": {"ubuntu", "26.04"},
	"buster": {"debian", "10"}, "bullseye": {"debian", "11"}, "bookworm": {"debian", "12"}, "trixie": {"debian", "13"}, "forky": {"debian", "14"},
	"testing": {"debian", "testing"}, "sid": {"debian", "sid"}, "rawhide": {"fedora", "rawhide"}, "tumbleweed": {"opensuse", "tumbleweed"},
}

var (
	// Architectures are removed first: their digits are not a version.
	processors = regexp.MustCompile(`x86[-_]64([-_]?v\d)?|amd64(v\d)?|arm64|aarch64|ppc64(le|el)?|s390x|riscv64|i[3-6]86`)
	nameWords  = regexp.MustCompile(`[a-z]+|\d+(\.\d+)*`)
	talosFile  = regexp.MustCompile(`^(metal|nocloud)-(amd64|arm64)(-secureboot)?$`)
	// Alpine's file names begin with the target platform.
	places = []string{"nocloud", "generic", "aws", "azure", "gcp", "oci"}
)

// recognise finds the system in a name that a vendor gave; known is false if there is
// none. The version is empty where the name does not say it.
func recognise(name string) (s system, known bool) {
	if talosFile.MatchString(name) {
		return system{name: "talos"}, true
	}
	words := nameWords.FindAllString(processors.ReplaceAllString(name, " "), -1)
	for len(words) > 0 && slices.Contains(places, words[0]) {
		words = words[1:]
	}
	if len(words) == 0 {
		return s, false
	}
	if r, ok := releases[words[0]]; ok {
		return r, true
	}
	if s.name, known = systems[words[0]]; !known {
		return s, false
	}
	if s.name == "fedora" && slices.Contains(words, "coreos") {
		s.name = "fedora-coreos"
	}
	for i, w := range words[1:] {
		if r, ok := releases[w]; ok && r.name == s.name && s.version == "" {
			return r, true
		}
		major, _, _ := strings.Cut(w, ".")
		switch {
		case w[0] < '0' || w[0] > '9' || len(major) > 4: // no number, or a date
		case s.version == "":
			s.version = w
		case slices.Contains([]string{"u", "sp"}, words[i]) && i >= 2 && words[i-1] == s.version: // OL9U8, SLES15-SP7
			s.version += "." + w
		case strings.HasPrefix(w, s.version+"."): // Rocky-9-GenericCloud-Base-9.8
			s.version = w
		}
	}
	return s, true
}

// systemOf guesses the system from an image's name. A vendor's name is recognised; any other is split
// at its first dash.
func systemOf(name string) system {
	var s system
	s.name, s.version, _ = strings.Cut(name, "-")
	if systems[s.name] == s.name && !strings.ContainsAny(s.version, "-_") {
		return s // debian-12, as people write it
	}
	if known, ok := recognise(name); ok {
		return known
	}
	return s
}

// System returns what an image installs, by its contents or else its name; empty if unknown.
func (i Image) System() string {
	if i.Facts != nil && i.Facts.OS != "" {
		return i.Facts.OS
	}
	_, known := recognise(i.Name)
	if !known && fleet.ImageName(i.OSType, i.OSVersion) == i.Name {
		return "" // just its name, split
	}
	return strings.TrimSpace(i.OSType + " " + i.OSVersion)
}
