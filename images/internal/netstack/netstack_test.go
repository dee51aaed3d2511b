package netstack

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
		{"systemd-resolved without resolvectl", "ubuntu", netplan + " /lib/systemd/systemd-resolved", ""},
		{"NetworkManager", "debian", systemd + " /usr/bin/nmcli", ""},
		{"a cloud image", "debian", netplan + resolved, ""},
		{"Ubuntu with both", "linuxmint ubuntu debian", ifupdown + netplan + " /usr/bin/resolvectl", ""},
		{"Ubuntu without netplan", "ubuntu debian", ifupdown + resolved, "net-tools ifenslave"},
		{"another family", "rocky rhel fedora", ifupdown, ""},
	} {
		got := OS{IDs: strings.Fields(c.ids), Exists: func(path string) bool {
			return slices.Contains(Files, path) && slices.Contains(strings.Fields(c.files), path)
		}}.MissingPackages()
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
