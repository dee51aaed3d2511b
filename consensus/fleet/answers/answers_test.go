package answers

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/wire"
)

const mac = "52:54:00:00:00:01"

func static(change func(*wire.Link)) wire.Link {
	link := wire.Link{MAC: mac, Addresses: []string{"10.0.0.5/22"}, DNS: []string{"10.0.0.53"},
		Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "10.0.0.1"}}}
	if change != nil {
		change(&link)
	}
	return link
}

func partOf(err error) string {
	if unsupported, is := errors.AsType[*Unsupported](err); is {
		return unsupported.Part
	}
	return ""
}

func TestAStaticAddressInEachInstallersSyntax(t *testing.T) {
	t.Parallel()
	for format, want := range map[string]string{
		"kickstart": "network --device=" + mac + " --hostname=web1 --no-activate --bootproto=static --ip=10.0.0.5 " +
			"--netmask=255.255.252.0 --gateway=10.0.0.1 --nameserver=10.0.0.53",
		"debian-args": "netcfg/disable_autoconfig=true netcfg/confirm_static=true netcfg/get_ipaddress=10.0.0.5 " +
			"netcfg/get_netmask=255.255.252.0 netcfg/get_gateway=10.0.0.1 netcfg/get_nameservers=10.0.0.53",
		"proxmox": "source = \"from-answer\"\ncidr = \"10.0.0.5/22\"\ngateway = \"10.0.0.1\"\ndns = \"10.0.0.53\"\n" +
			`filter.ID_NET_NAME_MAC = "*525400000001"`,
		"proxmox-fqdn": "web1.home.arpa",
	} {
		if got, err := Network(format, static(nil), "web1"); got != want || err != nil {
			t.Errorf("%s: got %q (%v), want %q", format, got, err, want)
		}
	}
	if got, _ := Network("proxmox-fqdn", static(nil), "pve1.example.org"); got != "pve1.example.org" {
		t.Errorf("got %q, want the name unchanged", got)
	}
}

func TestNoCompleteFormatDropsAValue(t *testing.T) {
	t.Parallel()
	full := wire.Link{MAC: mac, MTU: 8950, DNS: []string{"10.1.0.53", "10.2.0.53"}, Search: []string{"a.example", "b.example"},
		Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "192.0.2.1", OnLink: true, Metric: 77}, {To: "172.16.0.0/12", Via: "10.0.0.9"},
			{To: "198.51.100.0/24"}}}
	wanted := []string{"8950", "10.1.0.53", "10.2.0.53", "a.example", "b.example", "192.0.2.1", "77", "172.16.0.0/12",
		"10.0.0.9", "198.51.100.0/24"}
	withDHCP, withAddress := full, full
	withDHCP.DHCP = true
	withAddress.Addresses = []string{"10.0.0.5/22"}
	for _, link := range []wire.Link{withDHCP, withAddress} {
		for _, formats := range [][]string{{"kickstart"}, {"netplan"}, {"debian-script"}, {"proxmox", "proxmox-script"}} {
			text, err := "", Covers(formats, link)
			for _, format := range formats {
				value, formatErr := Network(format, link, "web1")
				text, err = text+value, errors.Join(err, formatErr)
			}
			for _, want := range slices.Concat(wanted, link.Addresses) {
				if err != nil || !strings.Contains(text, want) {
					t.Errorf("%s: got %q (%v), want %s in it", formats, text, err, want)
				}
			}
		}
	}
}

func TestHalfOfAnInstallersFormatsCarryOnlySomeSettings(t *testing.T) {
	t.Parallel()
	for i, c := range []struct {
		format string
		link   wire.Link
		want   string
	}{
		{"debian-args", static(nil), ""},
		{"proxmox", static(nil), ""},
		{"proxmox-script", wire.Link{MAC: mac, DHCP: true}, ""},
		{"proxmox-script", static(nil), PartAddress},
		{"proxmox-fqdn", static(nil), PartAddress},
		{"proxmox", static(func(l *wire.Link) { l.DNS = nil }), PartAddress},
		{"proxmox", static(func(l *wire.Link) { l.DNS = append(l.DNS, "10.0.0.54") }), PartDNS},
		{"debian-args", wire.Link{MAC: mac, DHCP: true, DNS: []string{"10.0.0.53"}}, PartDNS},
		{"debian-args", static(func(l *wire.Link) { l.MTU = 9000 }), PartMTU},
		{"debian-args", static(func(l *wire.Link) { l.Search = []string{"example.org"} }), PartSearch},
		{"debian-args", static(func(l *wire.Link) { l.Routes[0].Via = "192.0.2.1" }), PartGateway},
		{"debian-args", static(func(l *wire.Link) { l.Routes[0].To = "172.16.0.0/12" }), PartRoutes},
		{"netplan", static(func(l *wire.Link) { l.DNS = []string{"2001:db8::53"} }), PartDNS},
		{"netplan", static(func(l *wire.Link) { l.Addresses = []string{"2001:db8::5/64"} }), PartAddress},
	} {
		if err := Covers([]string{c.format}, c.link); partOf(err) != c.want {
			t.Errorf("case %d, %s: got %q (%v), want %q", i, c.format, partOf(err), err, c.want)
		}
	}
}

func TestUnknownFormatsAreRefused(t *testing.T) {
	t.Parallel()
	for _, variable := range Variables() {
		if err := Check(variable); err != nil {
			t.Error(err)
		}
	}
	_, keysErr := Keys("yast", nil)
	_, networkErr := Network("yast", static(nil), "web1")
	for _, err := range []error{Check("network"), Check("keys:netplan"), keysErr, networkErr} {
		if err == nil || !strings.Contains(err.Error(), "network:kickstart") {
			t.Errorf("got %v, want a list of the formats", err)
		}
	}
}

// safeKeys has "" for the lines that are refused.
var safeKeys = map[string]string{
	"ssh-ed25519 AAAA jürgen@pc (work)":       "ssh-ed25519 AAAA",
	`ssh-ed25519 AAAA corp\anna@PC-12`:        "ssh-ed25519 AAAA",
	"ecdsa-sha2-nistp256\tAAAA Anna's laptop": "ecdsa-sha2-nistp256 AAAA",
	"no-pty ssh-rsa AAAA {{name}} 100%":       "no-pty ssh-rsa AAAA",
	"sk-ssh-ed25519@openssh.com AA+/=":        "sk-ssh-ed25519@openssh.com AA+/=",
	`from="10.0.0.0/8" ssh-ed25519 AAAA anna`: "",
	"ssh-ed25519 AA'AA anna":                  "",
	"ssh-ed25519 AAAA anna\nssh-rsa BBBB":     "",
	"ssh-ed25519":                             "",
}

func TestKeysLoseTheirCommentsButNotTheirOptions(t *testing.T) {
	t.Parallel()
	for line, want := range safeKeys {
		if got, err := Keys("", []string{line}); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q (%v), want %q", line, got, err, want)
		}
	}
}

func TestLoginsInTemplates(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		`sshkey --username=root "ssh-ed25519 AAAAC3"`:       true,
		"rootpw --iscrypted $6$salt$hash":                   true,
		"rootpw secret":                                     true,
		"rootpw --plaintext {{label:password}}":             true,
		"user --name=ops --password=secret":                 true,
		"d-i passwd/root-password password secret":          true,
		"auto=true passwd/user-password=secret":             true,
		`root_password = "secret"`:                          true,
		"identity: {password: '$y$j9T$salt$hash'}":          true,
		"chpasswd:\n  expire: false\n  list: [root:secret]": true,
		"<user_password>secret</user_password>":             true,
		"# ssh-ed25519 AAAAC3\ntext # rootpw $6$salt$hash":  false,
		"<!--\n<user_password>secret</user_password> -->":   false,
		"rootpw --lock\ntext":                               false,
		"rootpw --iscrypted $6$salt$hash --lock":            false,
		"rootpw --iscrypted !$6$salt$hash":                  false,
		"d-i passwd/root-password-crypted password *":       false,
		"d-i passwd/root-password password\nd-i x":          false,
		"lock_passwd: true":                                 false,
		`root-password-hashed = ""`:                         false,
		"{{keys}} echo $1 $5":                               false,
	} {
		if got := HasLogin([]string{"", text}); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
	templates := []string{"echo 'ssh-rsa AAAAone' # ssh-rsa AAAAtwo"}
	for key, want := range map[string]bool{"no-pty ssh-rsa AAAAone anna": true, "ssh-rsa AAAAtwo": false, "": false} {
		if got := HasKey(templates, key); got != want {
			t.Errorf("%q: got %t, want %t", key, got, want)
		}
	}
}

func FuzzKeysStayInTheirQuotes(f *testing.F) {
	for line := range safeKeys {
		f.Add(line)
	}
	const key = `[\w@.,+/= -]+`
	shapes := map[string]*regexp.Regexp{}
	for format, shape := range map[string]string{"": key, "kickstart": `%post [^']*'END'\n\w` + key + ` ` + key + `\nEND\n.*\n%end`,
		"cloud-init": `ssh_authorized_keys: \["` + key + `"\]`, "printf": `\w` + key + `\\n`, "toml": `"` + key + `",`} {
		shapes[format] = regexp.MustCompile("^" + shape + "$")
	}
	f.Fuzz(func(t *testing.T, line string) {
		HasLogin([]string{line})
		for format := range keyFormats {
			got, err := Keys(format, []string{line})
			if err == nil && (!shapes[format].MatchString(got) || !HasKey([]string{got}, line)) {
				t.Errorf("%s: %q became %q", format, line, got)
			}
		}
	})
}

// Whatever is accepted consists of characters that mean nothing to a shell, sed, printf, YAML, TOML or a kickstart.
func FuzzValuesStayInTheirFormat(f *testing.F) {
	f.Add("web1.example.org", mac, "10.0.0.5/24", "10.0.0.53", "example.org", "0.0.0.0/0", "10.0.0.1")
	f.Add("null", "{{mac}}", "", "10.0.0.53", "true", "10.1.0.0/16", "")
	f.Add("a'b", mac, "10.0.0.5/24\n%post", "::ffff:10.0.0.1%$(x)", `a"b`, "10.0.0.0/8,", "fe80::1%`x`")
	harmless := regexp.MustCompile(`^[A-Za-z0-9./:-]*$`)
	f.Fuzz(func(t *testing.T, hostname, mac, address, dns, search, to, via string) {
		link := wire.Link{MAC: mac, DHCP: address == "", DNS: []string{dns}, Search: []string{search},
			Routes: []wire.LinkRoute{{To: to, Via: via}}}
		if !link.DHCP {
			link.Addresses = []string{address}
		}
		for format := range networkFormats {
			got, err := Network(format, link, hostname)
			if err != nil {
				continue
			}
			values := hostname + strings.TrimPrefix(mac, "{{mac}}") + address + dns + search + to + via
			if !harmless.MatchString(values) {
				t.Fatalf("%s accepts %q: %s", format, values, got)
			}
			if strings.HasPrefix(format, "debian") && strings.Contains(got, "\n") {
				t.Errorf("%s: got %q, want one line", format, got)
			}
			if format != "netplan" {
				continue
			}
			var parsed struct {
				Ethernets map[string]struct{ Nameservers map[string][]any }
			}
			err = yaml.Unmarshal([]byte(got), &parsed)
			if err != nil || !slices.Equal(parsed.Ethernets["boot"].Nameservers["search"], []any{search}) {
				t.Errorf("got %+v (%v) from %s", parsed, err, got)
			}
		}
	})
}
