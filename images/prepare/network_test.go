package prepare

import "testing"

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

func TestTheNetworkOptionRemovesWhatOverridesAnInstall(t *testing.T) {
	const (
		disabled  = "etc/cloud/cloud.cfg.d/subiquity-disable-cloudinit-networking.cfg"
		own       = "etc/cloud/cloud.cfg.d/99-own.cfg"
		installer = "etc/netplan/00-installer-config.yaml"
		other     = "system_info:\n  network:\n    renderers: [netplan]\n"
	)
	plain := contents{"usr/bin/cloud-init": "-", "boot/grub/grub.cfg": "", installer: "network: {}\n", own: other}
	overridden := plain.with(contents{disabled: "network: {config: disabled}\n", own: "network:\n  version: 2\n\n  bonds: {}\n" + other})
	for name, c := range map[string]struct {
		files   contents
		options Options
		want    contents
	}{
		"overridden":      {overridden, Options{Network: true}, contents{disabled: "", own: other, installer: ""}},
		"not asked for":   {overridden, Options{}, contents{disabled: overridden[disabled], installer: plain[installer]}},
		"nothing to undo": {plain, Options{Network: true}, contents{own: other, installer: plain[installer]}},
	} {
		t.Run(name, func(t *testing.T) {
			image := makeImage(t, part{number: 1, mib: 320, code: "8300", dir: runnable(t, fakeDebian.with(c.files))})
			result, err := prepared(t.Context(), t, image, c.options)
			must(t, err)
			sys, err := inspect(openDisk(t, result), Options{})
			must(t, err)
			wantExactly(t, sys.Root.Files, c.want)
		})
	}
}
