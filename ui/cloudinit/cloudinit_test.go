package cloudinit

import (
	"encoding/base64"
	"strings"
	"testing"
)

const message = `Content-Type: multipart/mixed; boundary="=="
MIME-Version: 1.0

--==
Content-Type: text/cloud-config

#cloud-config
hostname: web-1
--==
Content-Type: text/x-shellscript

#!/bin/sh
echo "open
--==--
`

func TestUserData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, text, refused, warned string }{
		{"nothing", "\n", "", ""},
		{"a cloud-config", "#cloud-config\n# für uns\nhostname: web-1\nwrite_files:\n  - content: |\n      all:\n      \tcc x.c\n    path: /Makefile\n", "", ""},
		{"comments alone", "#cloud-config\n# later\n", "", ""},
		{"with a start of its document", "#cloud-config\n---\nhostname: a\n", "", ""},
		{"a key twice", "#cloud-config\nruncmd: [a]\nruncmd: [b]\n", "", ""},
		{"a script", "#!/bin/sh\necho \"open\n", "", ""},
		{"addresses of more", "#include\nhttps://example.com/a\n", "", ""},
		{"a boothook", "#cloud-boothook\n#!/bin/sh\n", "", ""},
		{"a template", "## template: jinja\n#cloud-config\n{% if v1.region == 'a' %}\nhostname: {{ ds.meta_data.x }}\n{% endif %}\n", "", ""},
		{"a message", message, "", ""},
		{"an archive", "#cloud-config-archive\n- type: text/x-shellscript\n  content: |\n    #!/bin/sh\n    echo a: b: c\n- |\n  hostname: a\n", "", ""},
		{"Ignition", `{"ignition": {"version": "3.4.0"}}`, "", ""},
		{"Talos", "version: v1alpha1\nmachine:\n  type: worker\n", "", ""},
		{"Windows", "#ps1_sysnative\nWrite-Host hello\n", "", ""},
		{"Container Linux", "#cloud-config\ncoreos:\n  units: []\n", "", ""},

		{"a long key between braces", "#cloud-config\nusers:\n- {name: a, ssh_authorized_keys: [ssh-rsa AAAA\n    a@b], shell: /bin/sh}\n", "", ""},
		{"a template that begins with a statement", "## template: jinja\n{% set x = 1 %}\n#cloud-config\nhostname: a\n", "", ""},

		{"a tab between quotation marks", "#cloud-config\nruncmd:\n- \"if a; then\n\tb; fi\"\n", "", "not checked"},
		{"an archive with a part that says nothing", "#cloud-config-archive\n- just words\n- |\n  #!/bin/sh\n", "", "part 1, cloud-init treats it as a cloud-config and ignores it"},
		{"a key that is none", "#cloud-config\nrun_cmd: [a]\n", "", `line 2: cloud-init has no key "run_cmd"`},
		{"Butane", "variant: flatcar\nversion: 1.0.0\nstorage: {}\n", "", "Butane"},
		{"Nix", "{ pkgs, ... }:\n{ }\n", "", "no header that cloud-init knows"},
		{"of another program", "let it be\n", "", "no header that cloud-init knows"},
		{"more than can be checked", "#cloud-config\n" + strings.Repeat("a:\n", 20000), "", "was not checked: it has more than 3000"},
		{"an empty line first", "\n#cloud-config\nhostname: a\n", "", "older versions"},

		{"the first line forgotten", "hostname: web-1\npackages: [nginx]\n", "line 1, column 1: the first line must be exactly #cloud-config", ""},
		{"nearly right", "# cloud-config\nhostname: web-1\n", "the first line must be exactly #cloud-config", ""},
		{"a quotation mark open", "#cloud-config\nhostname: a\nruncmd: [echo, \"open\n", "line 3, column 16: ", ""},
		{"a comma forgotten between braces", "#cloud-config\nusers:\n- {name: a\n   shell: b}\n", "line 4, column ", ""},
		{"a tab", "#cloud-config\nhostname:\tweb-1\n", "line 2, column 10: there is a tab", ""},
		{"a tab at an end", "#cloud-config\nhostname: web-1\t\nfqdn: a\n", "line 2, column 16: there is a tab", ""},
		{"a list", "#cloud-config\n- hostname: a\n", "line 2, column 1: a cloud-config must be a mapping", ""},
		{"two documents", "#cloud-config\na: 1\n---\nb: 2\n", "line 3, column 1: a second document", ""},
		{"a template without its header", "## template: jinja\nhostname: a\n", "line 2", ""},
		{"a message with a broken part", strings.Replace(message, "hostname: web-1", "hostname: [a", 1), "part 1: line 2, column 11: ", ""},
		{"an archive with one", "#cloud-config-archive\n- content: |\n    #cloud-config\n    a: b: c\n", "part 1: line 2, column 4: ", ""},
		{"Ignition, cut off", "{\"ignition\":\n {\"version\": }", "line 2, column 14: this JSON cannot be read", ""},
		{"a no-break space", "#cloud-config\nhostname:\u00a0web-1\nfqdn: a\n", "line 2, column 10: there is a no-break space (U+00A0)", ""},
		{"copied with its fence", "```yaml\n#cloud-config\n```\n", "line 1, column 1: this line belongs to the page", ""},
		{"a web page", "<!DOCTYPE html>\n<html>", "a web page", ""},
		{"base64", base64.StdEncoding.EncodeToString([]byte("#cloud-config\nhostname: a\n")), "base64", ""},
	} {
		warnings, err := CheckUserData(c.text)
		expect(t, c.name, c.refused, c.warned, warnings, err)
	}
}

func TestNetwork(t *testing.T) {
	t.Parallel()
	const bond = "version: 2\nethernets:\n  eno1: {match: {macaddress: \"52:54:00:00:07:01\"}, set-name: eno1}\n  eno2: {}\n" +
		"bonds:\n  bond0: {interfaces: [eno1, eno2], parameters: {mode: 802.3ad}}\n" +
		"vlans:\n  bond0.100: {id: 100, link: bond0, addresses: [192.0.2.20/24], routes: [{to: default, via: 192.0.2.1}]}\n"
	for _, c := range []struct{ name, text, refused, warned string }{
		{"nothing", "", "", ""},
		{"version 2", bond, "", ""},
		{"a file of netplan's", "network:\n  " + strings.ReplaceAll(strings.TrimSpace(bond), "\n", "\n  ") + "\n", "", ""},
		{"version 1", "version: 1\nconfig:\n  - {type: physical, name: eno1, subnets: [{type: dhcp}]}\n  - {type: vlan, name: eno1.5, vlan_link: eno1, vlan_id: 5}\n", "", ""},
		{"none wanted", "network: {config: disabled}\n", "", ""},
		{"by an alias", "version: 2\nethernets:\n  a: &x {dhcp4: true}\n  b: *x\nvlans:\n  v: {<<: *x, id: 5}\n", "", ""},

		{"no version", "ethernets: {eno1: {dhcp4: true}}\n", "", "has no version"},
		{"a key that is none", "version: 2\nethernet: {eno1: {dhcp4: true}}\n", "", `no key "ethernet"`},
		{"an address without its network", "version: 2\nethernets: {eno1: {addresses: [10.0.0.5]}}\n", "", "10.0.0.5/24"},

		{"a brace open", "version: 2\nethernets: [eno1: {dhcp4: true}\n", "line 2, column ", ""},
		{"a list", "version: 2\nethernets:\n  - eno1: {dhcp4: true}\n", "line 3, column 3: ethernets must map names to interfaces, such as eno1: {dhcp4: true}, but this is a list", ""},
		{"a word", "version: 2\nethernets:\n  eno1: dhcp\n", "line 3, column 3: eno1 must be a mapping", ""},
		{"a VLAN of nothing", "version: 2\nvlans:\n  v5: {id: 5}\n", "line 3, column 3: VLAN v5 needs link", ""},
		{"version 3", "version: 3\n", "line 1, column 10: a network configuration has version 1 or 2", ""},
		{"a version that is text", "version: '2'\n", "line 1, column 10: cloud-init needs the version as a number", ""},
		{"no list", "version: 1\nconfig: {type: physical}\n", "line 2, column 9: version 1 needs a list of interfaces", ""},
		{"a type that is none", "version: 1\nconfig: [{type: ethernet, name: a}]\n", `type "ethernet" is not one of`, ""},
		{"a bond of nothing", "version: 1\nconfig: [{type: bond, name: a}]\n", "type bond needs bond_interfaces", ""},
		{"a sentence", "use dhcp\n", "line 1, column 1: a network configuration must be a mapping", ""},
	} {
		warnings, err := CheckNetwork(c.text)
		expect(t, c.name, c.refused, c.warned, warnings, err)
	}
}

func expect(t *testing.T, name, refused, warned string, warnings []string, err error) {
	t.Helper()
	if (err != nil) != (refused != "") || err != nil && !strings.Contains(err.Error(), refused) {
		t.Errorf("%s: %v, want %q", name, err, refused)
	}
	if all := strings.Join(warnings, "\n"); (all != "") != (warned != "") || !strings.Contains(all, warned) {
		t.Errorf("%s: warned of %q, want %q", name, all, warned)
	}
}

// FuzzCheck: no user input crashes a node or takes long.
func FuzzCheck(f *testing.F) {
	f.Add(message)
	f.Add("#cloud-config\na: &a [*a, *a]\nb: !x {<<: *a}\n")
	f.Add("network: {version: 2, vlans: {a: !!map {id: 1}}}")
	f.Add("#cloud-config-archive\n- &x {type: a, content: *x}\n")
	f.Add("version: 1\nconfig: [{type: bond}]")
	f.Fuzz(func(_ *testing.T, text string) {
		for _, check := range []func(string) ([]string, error){CheckUserData, CheckNetwork} {
			if _, err := check(text); err != nil {
				_ = err.Error()
			}
		}
	})
}
