package prepare

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyTheMissingNetworkPackagesAreAdded(t *testing.T) {
	const (
		systemd  = " /bin/networkctl"
		ifupdown = " /sbin/ifquery /etc/network/interfaces" + systemd
		resolved = " /usr/bin/resolvectl /sbin/resolvconf"
		netplan  = " /usr/sbin/netplan" + systemd
		all      = "net-tools resolvconf ifenslave"
	)
	for _, c := range []struct{ name, ids, files, want string }{
		{"Debian's installer", "debian", ifupdown, all},
		{"NetworkManager beside ifupdown", "debian", ifupdown + " /usr/bin/nmcli", all},
		{"netplan beside ifupdown", "debian", ifupdown + netplan, all},
		{"ifupdown with systemd-resolved", "debian", ifupdown + resolved, "net-tools ifenslave"},
		{"a complete ifupdown", "debian", ifupdown + " /sbin/route /sbin/resolvconf /etc/network/if-pre-up.d/ifenslave", ""},
		{"ifupdown2", "debian", ifupdown + " /sbin/ifreload", "net-tools resolvconf"},
		{"ifupdown-ng", "debian", ifupdown + " /sbin/ifparse", "net-tools resolvconf"},
		{"ifupdown without its file", "debian", "/sbin/ifquery" + systemd, "systemd-resolved"},
		{"networkd", "debian", systemd, "systemd-resolved"},
		{"networkd with resolvconf", "debian", systemd + " /sbin/resolvconf", ""},
		{"NetworkManager", "debian", systemd + " /usr/bin/nmcli", ""},
		{"a cloud image", "debian", netplan + resolved, ""},
		{"Ubuntu with both", "linuxmint ubuntu debian", ifupdown + netplan + " /usr/bin/resolvectl", ""},
		{"Ubuntu without netplan", "ubuntu debian", ifupdown + resolved, "net-tools ifenslave"},
		{"another family", "rocky rhel fedora", ifupdown, ""},
	} {
		got := NetworkPackages(strings.Fields(c.ids), func(path string) bool {
			return slices.Contains(NetworkFiles, path) && slices.Contains(strings.Fields(c.files), path)
		})
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNetworkPackagesAreAddedAndKeepTheirLink(t *testing.T) {
	// Every install brings ifupdown, and resolvconf replaces resolv.conf with a link, as the real one does.
	apt := fake(`echo >/sbin/ifquery
case "$*" in *resolvconf*) busybox ln -sf resolv.managed /etc/resolv.conf; echo managed >/etc/resolv.managed; esac`)
	base := fakeDebian.with(contents{"usr/bin/apt-get": apt, "etc/network/interfaces": "-", "sbin/": "-", "boot/grub/grub.cfg": ""})
	for name, c := range map[string]struct {
		files    contents
		packages []string
		want     string
	}{
		"the image has ifupdown":      {contents{"usr/bin/cloud-init": "-", "sbin/ifquery": "-"}, nil, "managed\n"},
		"the options add it":          {contents{"usr/bin/cloud-init": "-"}, []string{"ifupdown"}, "managed\n"},
		"the image has no cloud-init": {contents{"sbin/ifquery": "-"}, []string{"tree"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			image := makeImage(t, part{number: 1, mib: 320, code: "8300", dir: runnable(t, base.with(c.files))})
			result, err := prepared(t.Context(), t, image, Options{Packages: c.packages})
			must(t, err)
			sys, err := inspect(openDisk(t, result), Options{})
			must(t, err)
			wantExactly(t, sys.Root.Files, contents{"etc/resolv.conf": c.want, "etc/hosts": ""})
		})
	}
}
