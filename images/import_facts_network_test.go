package images

import (
	"reflect"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestTheNetworkBackendIsReadFromTheImage(t *testing.T) {
	t.Parallel()
	const (
		dropIn   = "etc/cloud/cloud.cfg.d/90.cfg"
		eni      = "usr/lib/python3/dist-packages/cloudinit/net/eni.py"
		networkd = "usr/lib/python3.9/site-packages/cloudinit/net/networkd.py"
		ifupdown = " sbin/ifquery etc/network/interfaces"
		netplan  = " usr/sbin/netplan bin/networkctl usr/bin/resolvectl"
	)
	type tree = map[string]string
	type facts = wire.ImageNetwork
	all := []string{wire.PackageNetTools, wire.PackageResolvconf, wire.PackageIfenslave}
	for name, c := range map[string]struct {
		id, programs string
		files        tree
		want         facts
	}{
		"a cloud image":         {"debian", netplan, nil, facts{Backend: wire.BackendNetplan}},
		"Debian with both":      {"debian", netplan + ifupdown, nil, facts{Backend: wire.BackendIfupdown, MissingPackages: all}},
		"Ubuntu with both":      {`"ubuntu debian"`, netplan + ifupdown, nil, facts{Backend: wire.BackendNetplan}},
		"routes with iproute2":  {"debian", ifupdown, tree{eni: "post-up ip route add"}, facts{Backend: wire.BackendIfupdown, MissingPackages: all[1:]}},
		"its own order":         {"debian", netplan + ifupdown, tree{dropIn: "system_info: {network: {renderers: [netplan]}}"}, facts{Backend: wire.BackendNetplan}},
		"Rocky":                 {"rhel", "usr/bin/nmcli bin/networkctl", nil, facts{Backend: wire.BackendNetworkManager}},
		"SUSE":                  {"suse", "usr/sbin/wicked", nil, facts{Backend: wire.BackendSysconfig}},
		"an old networkd":       {"fedora", "bin/networkctl", tree{networkd: "class Renderer"}, facts{Backend: wire.BackendNetworkd, NoBondsOrVLANs: true}},
		"a new networkd":        {"fedora", "bin/networkctl", tree{networkd: "[NetDev]"}, facts{Backend: wire.BackendNetworkd}},
		"an unknown networkd":   {"fedora", "bin/networkctl", nil, facts{Backend: wire.BackendNetworkd}},
		"no known backend":      {"debian", "", nil, facts{}},
		"disabled":              {"ubuntu", netplan, tree{dropIn: "network: {config: disabled}"}, facts{Backend: wire.BackendNetplan, OverriddenBy: "/" + dropIn}},
		"a network of its own":  {"ubuntu", netplan, tree{dropIn: "network: {version: 2}"}, facts{Backend: wire.BackendNetplan, OverriddenBy: "/" + dropIn}},
		"an unreadable setting": {"debian", ifupdown, tree{dropIn: "a: [b"}, facts{}},
	} {
		system := cloudSystem(c.files)
		system["etc/os-release"] = "ID=example\nID_LIKE=" + c.id + "\n"
		for path := range strings.FieldsSeq(c.programs) {
			system[path] = "#!/bin/sh"
		}
		f, _ := factsOfDisk(t, "", part{kind: typeData, data: ext4(t, system)})
		if !reflect.DeepEqual(f.Network, &c.want) {
			t.Errorf("%s: got %+v, want %+v", name, f.Network, c.want)
		}
	}
}
