package installer

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/iso9660"
)

// burn makes an image of files with these texts.
func burn(t *testing.T, label string, files map[string]string) *iso9660.Image {
	t.Helper()
	testkit.Need(t, "xorriso")
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, "tree", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(dir, "out.iso")
	if said, err := exec.Command("xorriso", "-as", "mkisofs", "-quiet", "-r", "-J", "-V", label, "-o", out, filepath.Join(dir, "tree")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	b, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	image, err := iso9660.Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	return image
}

const rockyTree = "[general]\narch = x86_64\nfamily = Rocky Linux\nname = Rocky Linux 9.4\nversion = 9.4\n"

var layouts = map[string]struct {
	files map[string]string
	want  string   // title
	args  []string // of the kernel, as a machine gets them
	says  []string // in the answers, as a machine gets them
}{
	"Ubuntu": {
		map[string]string{".disk/info": "Ubuntu-Server 24.04.1 LTS \"Noble Numbat\" - Release amd64 (20240827)", "casper/vmlinuz": "k", "casper/initrd": "i"},
		`Ubuntu-Server 24.04.1 LTS "Noble Numbat" - Release amd64 (20240827)`,
		[]string{"url=http://10.0.0.1:80/boot/file/" + isoDigest + "/installer.iso ", " cloud-config-url=/dev/null ", " autoinstall ", " BOOTIF=01-52:54:00:00:00:01 ", " ds=nocloud-net;s=http://10.0.0.1:80/boot/answer/tok/ "},
		[]string{"disk=/dev/disk/by-id/wwn-0x5000c500a0b1c2d3;", `url: "http://10.0.0.1:80/up/tok"`, `ssh_authorized_keys: ["ssh-ed25519 AAAA", "ssh-rsa BBBB"]`, `hashed_passwd: "$6$salt$hash"`, "!= 8589934592 ]", "\n        [ -z \"$order\" ] || efibootmgr"},
	},
	"Rocky": {
		map[string]string{".treeinfo": rockyTree, ".discinfo": "1", "images/install.img": "s", "images/pxeboot/vmlinuz": "k", "images/pxeboot/initrd.img": "i", "BaseOS/repodata/repomd.xml": "<repomd/>"},
		"Rocky Linux 9.4",
		[]string{"inst.stage2=http://10.0.0.1:80/boot/tree/" + isoDigest + " ", "inst.ks=http://10.0.0.1:80/boot/answer/tok/ks.cfg ", " BOOTIF=01-52:54:00:00:00:01 "},
		[]string{"network --device=52:54:00:00:00:01 ", " --leavebootorder\n", "efibootmgr -q -o", "url --url=http://10.0.0.1:80/boot/tree/" + isoDigest + "\n", "ignoredisk --only-use=/dev/disk/by-id/wwn-0x5000c500a0b1c2d3\n", "rootpw --iscrypted $6$salt$hash\n", "<<'END'\nssh-ed25519 AAAA\nssh-rsa BBBB\nEND\n", "http://10.0.0.1:80/up/tok"},
	},
	"Proxmox": {
		map[string]string{"boot/linux26": "k", "boot/initrd.img": "i", ".cd-info": "x"},
		"A LABEL",
		[]string{" proxmox-start-auto-installer"},
		[]string{"[first-boot]\n", "efibootmgr -q -o", "[disk-setup]\nfilesystem = \"ext4\"\nfilter.ID_WWN_WITH_EXTENSION = \"0x5000c500a0b1c2d3\"\n", `"$form" http://10.0.0.1:80/up/tok`, `root-ssh-keys = ["ssh-ed25519 AAAA", "ssh-rsa BBBB","ssh-ed25519 AAAAone", `},
	},
	"Debian": {
		map[string]string{".disk/info": "Debian GNU/Linux 12.7.0 \"Bookworm\" - Official amd64 DVD Binary-1 with firmware 20240831-10:40", "install.amd/vmlinuz": "k", "dists/bookworm/Release": "r"},
		`Debian GNU/Linux 12.7.0 "Bookworm" - Official amd64 DVD Binary-1 with firmware 20240831-10:40`,
		[]string{"url=http://10.0.0.1:80/boot/answer/tok/preseed.cfg ", " BOOTIF=01-52:54:00:00:00:01 "},
		[]string{"update-nvram boolean false\n", "force-efi-extra-removable boolean true\n", "tree=http://10.0.0.1:80/boot/tree/" + isoDigest + ";", "d-i partman-auto/disk string /dev/disk/by-id/wwn-0x5000c500a0b1c2d3\n", "http://10.0.0.1:80/up/tok", "root-password-crypted password $6$salt$hash\n"},
	},
}

var isoDigest = strings.Repeat("cc", 32)

// profileOf is a profile as the command line makes it.
func profileOf(i *Installer, answers []Answer) *fleet.Profile {
	p := &fleet.Profile{Name: "p", Kind: fleet.ProfileKernel, Kernel: &fleet.ProfileFile{Name: "vmlinuz", Digest: strings.Repeat("aa", 32), SizeBytes: 1},
		Files: []fleet.ProfileFile{{Name: ISOName, Digest: isoDigest, SizeBytes: 1}}, Args: i.Args, Erases: true}
	for _, a := range answers {
		p.Answers = append(p.Answers, fleet.AnswerFile(a))
	}
	return p
}

func TestInstallersAreKnownAndToldEverything(t *testing.T) {
	t.Parallel()
	for name, c := range layouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			found, err := Recognise(burn(t, "A LABEL", c.files))
			if err != nil || found.Title != c.want {
				t.Fatalf("%+v, %v", found, err)
			}
			if name != "Proxmox" { // which wants a password
				bare, err := found.Answers(Options{})
				if err != nil {
					t.Fatal(err)
				}
				check(t, bare[0].Name, regexp.MustCompile(`\{\{[\w:.]+\}\}`).ReplaceAllString(withSettings(t, bare[0].Text, links["DHCP"], nil), "x"))
				if strings.Contains(bare[0].Text, "authorized_keys:") {
					t.Errorf("without keys it says\n%s", bare[0].Text)
				}
			}
			answers, err := found.Answers(Options{RootPassword: "$6$salt$hash", Keys: []string{"ssh-ed25519 AAAA ops@example", `ssh-rsa BBBB corp\anna's "PC"`}})
			if err != nil {
				t.Fatal(err)
			}
			p := profileOf(found, answers)
			if err := fleet.CheckProfile(*p); err != nil {
				t.Fatal(err)
			}
			m, d := &fleet.Machine{Name: "web1"}, &wire.PlanDisk{DiskID: wire.DiskID{WWN: "naa.5000c500a0b1c2d3", SizeBytes: 8 << 30}}
			fill := func(text string) string {
				got, err := p.Expand(withSettings(t, text, links["static"], installKeys), m, fleet.Values{Node: "http://10.0.0.1:80", MAC: "52:54:00:00:00:01", Addr: "10.0.0.2", Token: "tok"}, []wire.PlanDisk{*d})
				if err != nil {
					t.Fatal(err)
				}
				return got
			}
			line, err := fleet.KernelLine(fill(p.Args))
			for _, want := range c.args {
				if err != nil || !strings.Contains(line, want) {
					t.Errorf("the kernel is told %q, %v, without %q", line, err, want)
				}
			}
			all := ""
			for _, a := range p.Answers {
				text := fill(a.Text)
				all += text
				check(t, a.Name, text)
			}
			for _, want := range c.says {
				if !strings.Contains(all, want) {
					t.Errorf("%q is not in its answers:\n%s", want, all)
				}
			}
			for _, left := range []string{"@KEYS@", "@PASSWORD@", "@LOGIN@", "@TREE@", "@EARLY@", "@LATE@", "@TRUST@", "@BOOT_ORDER@", "@REPORT@", "{{"} {
				if strings.Contains(all, left) {
					t.Errorf("%s was not filled in:\n%s", left, all)
				}
			}
		})
	}
}

// check runs an answer file through a parser for its format.
func check(t *testing.T, name, text string) {
	t.Helper()
	switch name {
	case "user-data", "meta-data":
		var v map[string]any
		if err := yaml.Unmarshal([]byte(text), &v); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	case "preseed.cfg":
		testkit.Need(t, "debconf-set-selections")
		cmd := exec.Command("debconf-set-selections", "-c")
		cmd.Stdin = strings.NewReader(text)
		if said, err := cmd.CombinedOutput(); err != nil || len(said) > 0 {
			t.Errorf("%s: %v %s", name, err, said)
		}
	}
}

func TestWhatCannotInstallIsRefusedWithTheWayOn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files map[string]string
		o     Options
		want  string
	}{
		"nothing known": {map[string]string{"live/vmlinuz": "k"}, Options{}, "there is no boot/linux26 (Proxmox VE), casper/vmlinuz (Ubuntu), "},
		"Mint":          {map[string]string{".disk/info": "Linux Mint 21", "casper/vmlinuz": "k", "casper/initrd": "i"}, Options{}, "but not Ubuntu"},
		"netinst":       {map[string]string{".disk/info": "Debian GNU/Linux 12.5.0 \"Bookworm\" - Official amd64 NETINST", "install.amd/vmlinuz": "k"}, Options{}, "--from-debian"},
		"boot alone":    {map[string]string{"images/install.img": "s", "images/pxeboot/vmlinuz": "k", "images/pxeboot/initrd.img": "i"}, Options{}, "contains no packages; set --mirror"},
		"openSUSE":      {map[string]string{"boot/x86_64/loader/linux": "k", "boot/x86_64/loader/initrd": "i"}, Options{}, "specify --answer autoinst.xml"},
		"a password":    {layouts["Ubuntu"].files, Options{RootPassword: "secret"}, "crypt(3)"},
		"a key":         {layouts["Rocky"].files, Options{Keys: []string{`ssh-ed25519 AAAA"x`}}, "authorized_keys"},
		"a mirror":      {layouts["Rocky"].files, Options{Mirror: "http://x/ --y"}, "mirror"},
	} {
		found, err := Recognise(burn(t, "X", c.files))
		if err == nil {
			_, err = found.Answers(c.o)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
