package cloudinit

import (
	"slices"
	"strings"
	"testing"
)

func TestCertainLossOfUserDataCountsAsDiscarded(t *testing.T) {
	t.Parallel()
	const branch = "{% if distro %}\nlocale: C\n{% endif %}\n"
	const serial = "{{ ds.meta_data.lpmos.serial }}"
	twoParts := func(first, second string) string {
		return inArchive("", first) + strings.TrimPrefix(inArchive("", second), "#cloud-config-archive\n")
	}
	combined := mustCombine(t, plainConfig+"mounts: [[sdb, /srv]]", plainConfig+"mounts: [[sdc, /data]]")
	for _, c := range []struct{ text, want string }{
		{plainConfig + "runcmd: [a]\n'runcmd': [b]", "line 3: duplicate key runcmd: cloud-init ignores the value on line 2"},
		{plainConfig + "runcmd: [a]\nruncmd:", "duplicate key runcmd"},
		{plainConfig + "apt:\n  sources: {a: {source: x}}\n  sources: {b: {source: z}}", "line 4: duplicate key sources"},
		{plainConfig + "users:\n- name: a\n  name: b", "start each item"},
		{templateConfig + "runcmd: [a]\n" + branch + "runcmd: [b]", "line 7: duplicate key runcmd"},
		{plainConfig + "runcmd:\nruncmd: [b]", ""},
		{plainConfig + "packages: [a]\npackages: [b, a]", ""},
		{plainConfig + "locale: a\nlocale: b", ""},
		{plainConfig + "x: &x {sources: {a: b}}\napt: {<<: *x, sources: {c: d}}", ""},
		{plainConfig + "apt: &x {proxy: a}\napt: {<<: *x, conf: b}", ""},
		{templateConfig + "{% if a %}\nruncmd: [a]\n{% endif %}\n{% if not a %}\nruncmd: [b]\n{% endif %}", ""},

		{plainConfig + "run_cmd: [a]", "did you mean runcmd"},
		{plainConfig + "Packages: [a]", "did you mean packages"},
		{plainConfig + "ssh_authorized_key: [a]", "did you mean ssh_authorized_keys"},
		{templateConfig + branch + "pakages: [a]", "did you mean packages"},
		{templateConfig + "{% if distro %}\npakages: [a]\n{% endif %}", ""},
		{plainConfig + "package: &tools [a]\npackages: *tools", ""},
		{plainConfig + "_runcmd: [a]\nubuntu-advantage: {token: a}\nvendor_data2: {enabled: false}\nversions: [1]\napp: a", ""},

		{twoParts(plainConfig+"runcmd: [a]", plainConfig+"runcmd: [b]"), "part 2, runcmd replaces"},
		{twoParts(plainConfig+"runcmd: [a]", plainConfig+"runcmd: [a, b]"), ""},
		{twoParts(templateConfig+"{% if distro %}\nruncmd: [a]\n{% endif %}", plainConfig+"runcmd: [b]"), ""},
		{combined, ""},
		{strings.Replace(combined, "/data", "/srv", 1), `the mount point "/srv"`},

		{"#!/bin/sh\n# " + serial + "\necho " + serial, "line 3: " + serial + " will not be substituted"},
		{plainConfig + "runcmd: ['echo {{ v1.local_hostname }}']", "will not be substituted"},
		{plainConfig + "# hostname: " + serial, ""},
		{"#!/bin/sh\ncloud-init query --format '" + serial + "'", ""},
		{"#!/bin/sh\nansible localhost -a 'echo {{ lpmos.name }}'", ""},

		{opsCommand + "{{ v1.hostname }}", "CI_MISSING_JINJA_VAR"},
		{opsCommand + "{% set a = v1.fqdn %}{{ a }}", "CI_MISSING_JINJA_VAR"},
		{opsCommand + "{% if distro %}{{ v1.hostname }}{% endif %}", ""},
		{opsCommand + "a # {{ v1.hostname }}", ""},
		{opsCommand + "{{ v1.names | join(',') }}", ""},
	} {
		got := OverridesOf(c.text).Discarded(true)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
		// Stored presets must stay editable, so only the install is refused.
		if _, err := CheckUserData(c.text); err != nil {
			t.Errorf("%q: got %v, want at most a warning", c.text, err)
		}
	}
}

const rowLabel = labelsPath + ".row"

// garbledWithoutRow tells whether a machine without the label row gets a marker instead of a value.
var garbledWithoutRow = map[string]bool{
	"{{ " + rowLabel + " }}":                                            true,
	"{{- " + rowLabel + " | upper -}}":                                  true,
	"{{ ('a' ~ " + rowLabel + ") | tojson }}":                           true,
	"{{ zone | default('a') ~ " + rowLabel + " }}":                      true,
	"{% set r = " + rowLabel + " %}{{ r }}":                             true,
	"{% set all = " + labelsPath + " %}{{ all.row }}":                   true,
	"{{ ds.meta_data.lpmos.gatway }}":                                   true,
	"{{ " + labelsPath + ".rack_unit }}":                                false,
	"{{ " + rowLabel + " | default('a') | upper }}":                     false,
	"{{ " + rowLabel + " or 'a' }}":                                     false,
	"{{ " + rowLabel + " | length }}":                                   false,
	"{{ distro | default('a' ~ " + rowLabel + ") }}":                    false,
	"{{ [" + rowLabel + ", 'a'] | select | first }}":                    false,
	"a # {{ " + rowLabel + " }}":                                        false,
	"a {% if " + rowLabel + " %}{{ " + rowLabel + " }}{% endif %}":      false,
	"a {% set unused %}{{ " + rowLabel + " }}{% endset %}":              false,
	"{% set r = " + rowLabel + " %}{% set r = r or 'a' %}{{ r }}":       false,
	"{% do " + labelsPath + ".update(row='a') %}{{ " + rowLabel + " }}": false,
}

func TestAPrintedVariableIsRequired(t *testing.T) {
	t.Parallel()
	for text, want := range garbledWithoutRow {
		userData := opsCommand + "a" + text
		missing := RequiredBy(userData).MissingFrom(map[string]string{"labels.rack-unit": "7"})
		if (len(missing) > 0) != want {
			t.Errorf("%s lacks %q, and want a missing variable: %v", text, missing, want)
		}
		if !MayGiveLogin(userData, missing...) {
			t.Errorf("%s gives no login, although cloud-init renders it", text)
		}
	}
}

func TestAnEmptyKeyKeepsTheEarlierValue(t *testing.T) {
	t.Parallel()
	message, err := Combine([]File{{"a", plainConfig + "users: [ann]"}, {"b", plainConfig + "users:"}, {"c", plainConfig + "users: [bob]"}})
	if err != nil {
		t.Fatal(err)
	}
	if names, _ := Users(message, false); !slices.Equal(names, []string{"ann", "bob"}) {
		t.Errorf("the users are %q, want ann and bob", names)
	}
}

func TestCertainLossInANetworkFileCountsAsDiscarded(t *testing.T) {
	t.Parallel()
	const nic = "ethernets: {SECRET: {dhcp4: true}}\n"
	const overrides = "version: 2\nethernets: {a: {dhcp4: true, dhcp6: true, dhcp4-overrides: {use-dns: false}}}"
	for _, c := range []struct {
		text        string
		usesNetplan bool
		want        string
	}{
		{nic, false, "version is missing"},
		{"network: {version: 2}\n" + nic, false, "line 2, column 1: cloud-init ignores ethernets"},
		{"version: 2\n" + nic + "ethernets: {b: {}}", false, "line 3, column 1: duplicate key"},
		{"version: 2\n" + nic + "vlans: {SECRET.storage.30: {id: 30, link: SECRET}}", false, "15 characters"},
		{"version: 1\nconfig: [{type: vlan, name: SECRET.storage.30, vlan_link: a, vlan_id: 30}]", false, "15 characters"},
		{overrides, true, "use-dns must have the same value"},
		{overrides, false, ""},
		{"version: 2\nnetwork: {version: 2, ethernets: {a: {}}}", true, ""},
		{"version: 2\nethernets: {a-long-id-that-is-no-name: {match: {name: 'en*'}, warp-drive: true}}", true, ""},
		{"network: {config: disabled}", true, ""},
	} {
		got := DiscardedNetwork(c.text, c.usesNetplan)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "SECRET") {
			t.Errorf("%q: got %q, want %q and no quote", c.text, got, c.want)
		}
		if _, err := CheckNetwork(c.text); err != nil {
			t.Errorf("%q: got %v, want at most a warning", c.text, err)
		}
	}
}
