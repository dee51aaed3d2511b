package installer

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
)

const bootMAC = "52:54:00:00:00:01"

var links = map[string]wire.Link{
	"DHCP": {MAC: "{{mac}}", DHCP: true},
	"DHCP with options": {MAC: "{{mac}}", DHCP: true, MTU: 9000, DNS: []string{"10.0.0.53"}, Search: []string{"example.org"},
		Routes: []wire.LinkRoute{{To: "172.16.0.0/12", Via: "10.0.0.9"}}},
	"only an address": {MAC: bootMAC, Addresses: []string{"10.0.0.5/24"}},
	"static": {MAC: bootMAC, Addresses: []string{"10.0.0.5/24"}, DNS: []string{"10.0.0.53"},
		Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "10.0.0.1"}}},
	"static with everything": {MAC: bootMAC, Addresses: []string{"10.0.0.5/24"}, MTU: 9000,
		DNS: []string{"10.0.0.53", "10.0.0.54"}, Search: []string{"a.example", "b.example"},
		Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "192.0.2.1", OnLink: true, Metric: 50},
			{To: "172.16.0.0/12", Via: "10.0.0.9"}, {To: "198.51.100.0/24"}}},
}

var formatVariable = regexp.MustCompile(`\{\{(keys|network):([a-z-]+)\}\}`)

// withSettings fills in the variables that the planner makes from an install's settings.
func withSettings(t *testing.T, template string, link wire.Link, keys []string) string {
	t.Helper()
	return formatVariable.ReplaceAllStringFunc(template, func(variable string) string {
		match := formatVariable.FindStringSubmatch(variable)
		value, err := answers.Keys(match[2], keys)
		if match[1] == "network" {
			value, err = answers.Network(match[2], link, "web1.example.org")
		}
		if err != nil {
			t.Fatal(err)
		}
		return value
	})
}

func TestBuiltInAnswersCarryEverySettingAndHaveNoLoginOfTheirOwn(t *testing.T) {
	t.Parallel()
	for name, layout := range layouts {
		found, err := Recognise(burn(t, "X", layout.files))
		if err != nil {
			t.Fatal(err)
		}
		files, err := found.Answers(Options{Own: true})
		if err != nil {
			t.Fatal(err)
		}
		all := found.Args
		for _, file := range files {
			all += "\n" + file.Text
		}
		var formats []string
		for _, match := range formatVariable.FindAllStringSubmatch(all, -1) {
			formats = append(formats, match[2])
		}
		for _, link := range links {
			if err := answers.Covers(formats, link); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if answers.HasLogin([]string{all}) || !answers.HasKey([]string{withSettings(t, all, links["DHCP"], installKeys)}, installKeys[1]) {
			t.Errorf("%s: want a login only from the install's keys:\n%s", name, all)
		}
	}
}

var installKeys = []string{"ssh-ed25519 AAAAone anna's PC", "no-pty ssh-rsa AAAAtwo+/="}

func TestAnswersFitTheRelease(t *testing.T) {
	t.Parallel()
	const sha512, yescrypt = "$6$salt$hash", "$y$j9T$salt$hash"
	proxmox := func(product, release string) map[string]string {
		return map[string]string{"boot/linux26": "k", "boot/initrd.img": "i",
			".disk/info": "ISORELEASE='1'\nRELEASE='" + release + "'\nPRODUCT='" + product + "'\n"}
	}
	redHat := func(treeInfo string) map[string]string {
		return map[string]string{"images/install.img": "s", "images/pxeboot/vmlinuz": "k", "images/pxeboot/initrd.img": "i",
			".treeinfo": treeInfo}
	}
	ubuntu := func(release string) map[string]string {
		return map[string]string{"casper/vmlinuz": "k", "casper/initrd": "i", ".disk/info": "Ubuntu-Server " + release + " LTS"}
	}
	const header = "[header]\ntype = productmd.treeinfo\nversion = 1.2\n"
	for i, c := range []struct {
		label    string
		files    map[string]string
		password string
		want     string // in the answers or in the error
	}{
		{"PVE", proxmox("pve", "8.2"), sha512, "use Proxmox VE 8.3 or later"},
		{"PVE", proxmox("pve", "8.3"), sha512, "root_password_hashed = \"$6$salt$hash\"\nroot_ssh_keys = "},
		{"PVE", proxmox("pve", "8.4"), sha512, "root-password-hashed"},
		{"PVE", proxmox("pve", "10.0"), yescrypt, "root-password-hashed"},
		{"PBS", proxmox("pbs", "4.0"), sha512, "root-password-hashed"},
		{"X", redHat(header + "[release]\nname = Rocky Linux\nversion = 8.10\n"), yescrypt, "openssl passwd -6"},
		{"X", redHat("[general]\nname = AlmaLinux 8\nversion = 8\n" + header), sha512, "rootpw --iscrypted $6$"},
		{"X", redHat(header + "[release]\nname = Rocky Linux\nversion = 9.4\n"), yescrypt, "rootpw --iscrypted $y$"},
		{"X", redHat(header + "[release]\nname = Rocky Linux\nversion = 10.0\n"), yescrypt, "rootpw --iscrypted $y$"},
		{"RHEL-8-10-0-BaseOS-x86_64", redHat(""), yescrypt, "openssl passwd -6"},
		{"Fedora-S-dvd-x86_64-42", redHat(""), yescrypt, "rootpw --iscrypted $y$"},
		{"X", ubuntu("20.04"), sha512, "use Ubuntu 20.04.1 or later"},
		{"X", ubuntu("20.04.6"), yescrypt, "autoinstall:"},
		{"X", ubuntu("26.04"), sha512, "autoinstall:"},
	} {
		found, err := Recognise(burn(t, c.label, c.files))
		if err != nil {
			t.Fatal(err)
		}
		options := Options{RootPassword: c.password, Mirror: "http://mirror.invalid/os"}
		var got string
		if files, err := found.Answers(options); err != nil {
			got = err.Error()
		} else {
			got = files[0].Text
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %q, want %q in it", i, got, c.want)
		}
		options.Own = true
		if _, err := found.Answers(options); err != nil {
			t.Errorf("case %d: the user's own answers are refused: %v", i, err)
		}
	}
}
