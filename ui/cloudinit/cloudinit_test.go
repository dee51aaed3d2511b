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
		{"a key twice", "#cloud-config\nruncmd: [a]\nruncmd: [b]\n", "", "line 3: duplicate key runcmd"},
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

		{"a tab between quotation marks", "#cloud-config\nruncmd:\n- \"if a; then\n\tb; fi\"\n", "", ""},
		{"an archive with a part that says nothing", "#cloud-config-archive\n- just words\n- |\n  #!/bin/sh\n", "", "part 1, cloud-init treats this part as an invalid cloud-config and ignores it"},
		{"a key that is none", "#cloud-config\nrun_cmd: [a]\n", "", `line 2: unknown key "run_cmd"`},
		{"Butane", "variant: flatcar\nversion: 1.0.0\nstorage: {}\n", "", "Butane"},
		{"Nix", "{ pkgs, ... }:\n{ }\n", "", "no cloud-init header"},
		{"of another program", "let it be\n", "", "no cloud-init header"},
		{"more than can be checked", "#cloud-config\n" + "a: " + strings.Repeat("[", 20000), "", "validation skipped: the YAML is nested too deeply"},
		{"an empty line first", "\n#cloud-config\nhostname: a\n", "", "older versions"},

		{"a template with a slip after a variable", "## template: jinja\n#cloud-config\nhostname: {{ a }}\npassword: !x\n", "", "line 4, column 11: "},
		{"a template with a key that is none", "## template: jinja\n#cloud-config\n{{ a }}: b\npackagse: [{{ c }}]\n", "", `line 4: unknown key "packagse"`},
		{"a template that fills in a whole line", "## template: jinja\n#cloud-config\nhostname: a\n{{ merged_cfg.more }}\n", "", ""},
		{"aliases of aliases", "#cloud-config\na: &a [" + strings.Repeat("x,", 600) + "]\nb: [" + strings.Repeat("*a,", 600) + "]\n", "", "validation skipped"},

		{"a template with a slip before its variables", "## template: jinja\n#cloud-config\npassword: !x\nhostname: {{ a }}\n", "line 3, column 11: ", ""},
		{"a variable outside a template", "#cloud-config\nhostname: {{ a }}\n", `line 2, column 11: {{ … }} is substituted only`, ""},
		{"a password like a tag", "#cloud-config\npassword: !Change-me\n", "line 2, column 11: YAML treats a value that starts with ! as a tag: quote", ""},
		{"a line of sudoers", "#cloud-config\nwrite_files:\n- content: %wheel ALL\n", "line 3, column 12: a value cannot begin with '%': quote", ""},
		{"a URL between brackets", "#cloud-config\nruncmd: [[wget, http://a/?x=1]]\n", "line 2, column 26: unexpected '?'", ""},
		{"a day that is none", "#cloud-config\nusers: [{expiredate: 2031-02-30}]\n", "line 2, column 22: YAML treats this value as a date", ""},
		{"the first line forgotten", "hostname: web-1\npackages: [nginx]\n", "line 1, column 1: the first line must be exactly #cloud-config", ""},
		{"nearly right", "# cloud-config\nhostname: web-1\n", "the first line must be exactly #cloud-config", ""},
		{"a quotation mark open", "#cloud-config\nhostname: a\nruncmd: [echo, \"open\n", "line 3, column 16: ", ""},
		{"a comma forgotten between braces", "#cloud-config\nusers:\n- {name: a\n   shell: b}\n", "line 4, column ", ""},
		{"a tab", "#cloud-config\nhostname:\tweb-1\n", "line 2, column 10: YAML does not allow a tab", ""},
		{"a tab at an end", "#cloud-config\nhostname: web-1\t\nfqdn: a\n", "line 2, column 16: YAML does not allow a tab", ""},
		{"a list", "#cloud-config\n- hostname: a\n", "line 2, column 1: a cloud-config must be a mapping", ""},
		{"two documents", "#cloud-config\na: 1\n---\nb: 2\n", "line 3, column 1: a second YAML document", ""},
		{"a template without its header", "## template: jinja\nhostname: a\n", "line 2", ""},
		{"a message with a broken part", strings.Replace(message, "hostname: web-1", "hostname: [a", 1), "part 1: line 2, column 11: ", ""},
		{"an archive with one", "#cloud-config-archive\n- content: |\n    #cloud-config\n    a: b: c\n", "part 1: line 2, column 5: ", ""},
		{"Ignition, cut off", "{\"ignition\":\n {\"version\": }", "line 2, column 14: invalid JSON", ""},
		{"a no-break space", "#cloud-config\nhostname:\u00a0web-1\nfqdn: a\n", "line 2, column 10: found a non-breaking space (U+00A0)", ""},
		{"copied with its fence", "```yaml\n#cloud-config\n```\n", "line 1, column 1: this line is a Markdown code fence", ""},
		{"a web page", "<!DOCTYPE html>\n<html>", "a web page", ""},
		{"base64", base64.StdEncoding.EncodeToString([]byte("#cloud-config\nhostname: a\n")), "base64", ""},
	} {
		warnings, err := CheckUserData(c.text)
		var texts []string
		for _, w := range warnings {
			texts = append(texts, w.Text)
		}
		expect(t, c.name, c.refused, c.warned, texts, err)
	}
}

func TestNetwork(t *testing.T) {
	t.Parallel()
	const eno1 = "version: 2\nethernets:\n  eno1:\n    "
	const bond = "version: 2\nethernets:\n  eno1: {match: {macaddress: \"52:54:00:00:07:01\"}, set-name: eno1}\n  eno2: {}\n" +
		"bonds:\n  bond0: {interfaces: [eno1, eno2], parameters: {mode: 802.3ad}}\n" +
		"vlans:\n  bond0.100: {id: 100, link: bond0, addresses: [192.0.2.20/24], routes: [{to: default, via: 192.0.2.1}]}\n"
	for _, c := range []struct{ name, text, refused, warned string }{
		{"nothing", "", "", ""},
		{"version 2", bond, "", ""},
		{"a file of netplan's", "network:\n  " + strings.ReplaceAll(strings.TrimSpace(bond), "\n", "\n  ") + "\n", "", ""},
		{"version 1", "version: 1\nconfig:\n  - {type: physical, name: eno1, subnets: [{type: dhcp}]}\n  - {type: vlan, name: eno1.5, vlan_link: eno1, vlan_id: 5}\n", "", ""},
		{"none wanted", "network: {config: disabled}\n", "", ""},
		{"by an alias", "version: 2\nethernets:\n  a: &x {dhcp4: true}\n  b: *x\nvlans:\n  v: {<<: *x, id: 5, link: a}\n", "", ""},

		{"no version", "ethernets: {eno1: {dhcp4: true}}\n", "", "version is missing"},
		{"a key that is none", "version: 2\nethernet: {eno1: {dhcp4: true}}\n", `unknown key "ethernet": did you mean ethernets`, ""},
		{"an address without its network", "version: 2\nethernets: {eno1: {addresses: [10.0.0.5]}}\n", "with a prefix length", ""},

		{"a key of a later netplan", eno1 + "ra-overrides: {use-dns: false}", "", "line 4, column 5: netplan 0.106 (Debian 12) rejects"},
		{"a value of a later netplan", eno1 + "macaddress: random", "", "line 4, column 17: netplan 0.106"},
		{"a key that nobody knows yet", eno1 + "warp-drive: true", "", `eno1 has an unknown key "warp-drive"`},
		{"a number with a zero before it", eno1 + "mtu: 01500", "", "reads 01500 as 832"},
		{"a section beside network", "network: {version: 2}\nbonds: {}\n", "", "line 2, column 1: cloud-init ignores bonds outside the network key"},

		{"a MAC of digits", eno1 + "macaddress: 52:54:00:12:34:56", `line 4, column 17: cloud-init's YAML parser reads 52:54:00:12:34:56 as 41135085296: quote it as "52:`, ""},
		{"such a MAC in version 1", "version: 1\nconfig: [{type: physical, name: a, mac_address: 52:54:00:12:34:56}]", "line 2, column 49: cloud-init's YAML parser reads", ""},
		{"a word that is a switch", eno1 + "activation-mode: off", `reads off as false: quote it as "off"`, ""},
		{"one address", eno1 + "addresses: 10.0.0.5/24", "line 4, column 16: addresses must be a list, such as [", ""},
		{"servers without their key", eno1 + "nameservers: [10.0.0.53]", "line 4, column 18: nameservers must be a mapping, such as {addresses: [", ""},
		{"a misspelt key", eno1 + "adresses: []", `line 4, column 5: eno1 has an unknown key "adresses": did you mean addresses`, ""},
		{"a key too far out", eno1 + "search: [a]", "it belongs under nameservers", ""},
		{"a setting outside every interface", "version: 2\nnameservers: {}", "indent it under an interface", ""},
		{"an interface inside another", eno1 + "eno2: {dhcp4: true}", "if it is an interface, move it directly under", ""},
		{"a key too far in", eno1 + "nameservers: {mtu: 1}", "reduce its indentation", ""},
		{"a gateway with a prefix", eno1 + "gateway4: 10.0.0.1/24", "without a prefix length", ""},
		{"a mode of other programs", "version: 2\nbonds: {b: {parameters: {mode: lacp}}}", "mode must be 802.3ad, ", ""},
		{"a link that is not defined", "version: 2\nvlans: {v: {id: 5, link: eno1}}", "line 2, column 26: eno1 is not defined in this file: correct the name, or add eno1: {}", ""},
		{"copied with its fence", "```yaml\nversion: 2\n```\n", "this line is a Markdown code fence", ""},
		{"a brace open", "version: 2\nethernets: [eno1: {dhcp4: true}\n", "line 2, column ", ""},
		{"a list", "version: 2\nethernets:\n  - eno1: {dhcp4: true}\n", "line 3, column 3: ethernets must be a mapping of names to interfaces, such as eno1: {dhcp4: true}, but this is a list", ""},
		{"a word", "version: 2\nethernets:\n  eno1: dhcp\n", "line 3, column 9: eno1 must be a mapping", ""},
		{"a VLAN of nothing", "version: 2\nvlans:\n  v5: {id: 5}\n", "line 3, column 3: v5 requires link", ""},
		{"version 3", "version: 3\n", "line 1, column 10: the version must be 1 or 2", ""},
		{"a version that is text", "version: '2'\n", "line 1, column 10: the version must be a number", ""},
		{"no list", "version: 1\nconfig: {type: physical}\n", "line 2, column 9: version 1 requires a list of interfaces", ""},
		{"a type that is none", "version: 1\nconfig: [{type: ethernet, name: a}]\n", `invalid type "ethernet"`, ""},
		{"a bond of nothing", "version: 1\nconfig: [{type: bond, name: a}]\n", "type bond requires bond_interfaces", ""},
		{"a sentence", "use dhcp\n", "line 1, column 1: the network config must be a mapping", ""},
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
	f.Add("## template: jinja\n#cloud-config\n{% if a %}\nb: {{ c }}\n{% endif %}\n")
	for _, text := range append(goodFiles(f, "networks.txtar"), goodFiles(f, "userdata.txtar")...) {
		f.Add(text)
	}
	f.Add("#cloud-config\na: &a [*a, *a]\nb: !x {<<: *a}\n")
	f.Add("network: {version: 2, vlans: {a: !!map {id: 1}}}")
	f.Add("#cloud-config-archive\n- &x {type: a, content: *x}\n")
	f.Add("version: 1\nconfig: [{type: bond}]")
	f.Fuzz(func(_ *testing.T, text string) {
		_, ofUserData := CheckUserData(text)
		_, ofNetwork := CheckNetwork(text)
		for _, err := range []error{ofUserData, ofNetwork} {
			if err != nil {
				_ = err.Error()
			}
		}
	})
}
