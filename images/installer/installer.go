// Package installer knows the installers that distributions publish as ISO images: what to boot,
// the kernel command line, and answer files for an unattended install on the approved disk.
package installer

import (
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/answers"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/iso9660"
)

// ISOName is what the image is called in a profile, whose templates name it.
const ISOName = "installer.iso"

// Installer describes a recognised installer.
type Installer struct {
	Title string // as the image says it

	// Kernel and Initrd are paths in the image. They are empty where an image has none for
	// the network; then Debian is the release whose netboot package holds them.
	Kernel, Initrd string
	Debian         string
	// InMemory is what the image has to be called among the files of the initramfs, if it is
	// to be there.
	InMemory string

	// Main is the name of the answer file that the installer requests.
	Main string
	// TakesMirror says that the built-in answers use Options.Mirror.
	TakesMirror bool

	Args    string // template of the kernel's command line
	answers func(Options) ([]Answer, error)
}

// Answer is the template of an answer file.
type Answer struct{ Name, Text string }

// Options are what the answers say.
type Options struct {
	RootPassword string   // a crypt(3) hash, or empty: then nobody can log in by password
	Keys         []string // root's, lines of an authorized_keys file
	Mirror       string   // where packages come from if not out of the image
	Own          bool     // there are answer files already
}

// keys returns the profile's own keys in a format of {{keys:FORMAT}}.
func (o Options) keys(format string) string {
	text, _ := answers.Keys(format, o.Keys) // Answers has checked them
	return text
}

// Answers are the built-in answer files.
func (i *Installer) Answers(o Options) ([]Answer, error) {
	keys, err := debian.CheckLogin(o.RootPassword, o.Keys)
	if err != nil {
		return nil, err
	}
	o.Keys = keys
	return i.answers(o)
}

// family is a kind of installer.
type family struct {
	name  string
	marks []string // files that tell it
	read  func(*iso9660.Image) (*Installer, error)
}

// families in the order in which they are looked for. Proxmox VE is based on Debian, and Ubuntu's
// images have Debian's .disk/info.
var families = []family{
	{"Proxmox VE", []string{"boot/linux26", "boot/initrd.img"}, proxmox},
	{"Ubuntu", []string{"casper/vmlinuz", "casper/initrd"}, ubuntu},
	{"Red Hat's family", []string{"images/pxeboot/vmlinuz", "images/pxeboot/initrd.img"}, anaconda},
	{"openSUSE", []string{"boot/x86_64/loader/linux", "boot/x86_64/loader/initrd"}, suse},
	{"Debian", []string{"install.amd/vmlinuz"}, debianCD},
}

// ByHand explains how to create a profile for any other installer.
const ByHand = "extract the kernel and the initramfs and pass them: --kernel FILE --initrd FILE --file IMAGE --args '…' --answer FILE"

// Recognise tells what an image installs, by its files.
func Recognise(image *iso9660.Image) (*Installer, error) {
	for _, f := range families {
		there := 0
		for _, mark := range f.marks {
			if image.Has(mark) {
				there++
			}
		}
		if there == len(f.marks) {
			return f.read(image)
		}
	}
	var looked []string
	for _, f := range families {
		looked = append(looked, f.marks[0]+" ("+f.name+")")
	}
	return nil, fmt.Errorf("%s contains no supported installer: there is no %s. If it supports network boot, %s",
		labelled(image), strings.Join(looked, ", "), ByHand)
}

func labelled(image *iso9660.Image) string {
	if image.Volume() == "" {
		return "the image"
	}
	return fmt.Sprintf("the image %q", image.Volume())
}

// says reads a short text of an image, as a title.
func says(image *iso9660.Image, path string) string {
	b, err := image.ReadFile(path, 64<<10)
	if err != nil {
		return ""
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return -1
		}
		return r
	}, line[:min(len(line), 150)])
}

// bootOrder runs in the new system. Installers put that first in UEFI's boot order, and a machine
// without a BMC would never ask a node again.
//
//go:embed boot_order.sh
var bootOrder string

// withScripts fills in the scripts that several installers share, and pairs of further placeholders and values.
func withScripts(template string, pairs ...string) string {
	pairs = append(pairs, "@BOOT_ORDER@", strings.TrimSpace(bootOrder), "@REPORT@", strings.TrimSpace(debian.ReportScript))
	return strings.NewReplacer(pairs...).Replace(template)
}

//go:embed user-data.yaml
var userData string

// ubuntu is the installer of Ubuntu's server images, subiquity. It fetches the whole image
// into memory. Without cloud-config-url=/dev/null cloud-init takes url= for its own and
// fetches the image a second time.
func ubuntu(image *iso9660.Image) (*Installer, error) {
	title := says(image, ".disk/info")
	if !strings.Contains(title, "Ubuntu") {
		return nil, fmt.Errorf("%s (%s) is an Ubuntu-style live system, but not Ubuntu, and may not be able to install unattended. If it can, %s", labelled(image), title, ByHand)
	}
	return &Installer{Title: title, Kernel: "casper/vmlinuz", Initrd: "casper/initrd", Main: "user-data",
		Args: "ip=dhcp BOOTIF=01-{{mac}} url={{file:" + ISOName + "}} cloud-config-url=/dev/null autoinstall ds=nocloud-net;s={{answers}} root=/dev/ram0 ramdisk_size=3500000 console=tty0",
		answers: func(o Options) ([]Answer, error) {
			if isBefore(ubuntuRelease, title, 20, 4, 1) && !o.Own { // 20.04 itself ignores the hostname
				return nil, tooOld(title, "Ubuntu 20.04.1")
			}
			password := "lock_passwd: true"
			if o.RootPassword != "" {
				password = "lock_passwd: false\n        hashed_passwd: \"" + o.RootPassword + "\""
			}
			script := strings.ReplaceAll(strings.TrimSpace(bootOrder), "\n", "\n        ")
			return []Answer{
				{"user-data", strings.NewReplacer("@KEYS@", o.keys("cloud-init"), "@PASSWORD@", password, "@BOOT_ORDER@", script).Replace(userData)},
				{"meta-data", "instance-id: {{name}}-installer\n"},
				{"vendor-data", ""}, {"network-config", ""}, // asked for, and tried again when missing
			}, nil
		}}, nil
}

//go:embed kickstart.cfg
var kickstart string

// treeFamily is who made an installation tree, in its .treeinfo.
var treeFamily = regexp.MustCompile(`(?m)^name *= *(.+)$`)

// anaconda is the installer of Fedora and all that come from Red Hat's.
func anaconda(image *iso9660.Image) (*Installer, error) {
	if !image.Has("images/install.img") && !image.Has(".treeinfo") {
		return nil, fmt.Errorf("%s is a live system and does not support unattended installs; use the distribution's DVD or network installation image", labelled(image))
	}
	title := image.Volume()
	release := title // a boot ISO has no .treeinfo
	if b, err := image.ReadFile(".treeinfo", 1<<20); err == nil {
		release = string(b) + "\n" + title
		if m := treeFamily.FindSubmatch(b); m != nil {
			title = strings.TrimSpace(string(m[1]))
		}
	}
	packages := false
	for _, repo := range []string{"repodata", "BaseOS/repodata", "Server/repodata"} {
		packages = packages || image.Has(repo+"/repomd.xml")
	}
	return &Installer{Title: title, Kernel: "images/pxeboot/vmlinuz", Initrd: "images/pxeboot/initrd.img",
		Main: "ks.cfg", TakesMirror: true,
		Args: "ip=dhcp BOOTIF=01-{{mac}} inst.stage2={{tree:" + ISOName + "}} inst.ks={{answers}}ks.cfg inst.text console=tty0",
		answers: func(o Options) ([]Answer, error) {
			from := "{{tree:" + ISOName + "}}"
			switch {
			case o.Mirror != "":
				if u, err := url.Parse(o.Mirror); err != nil || u.Host == "" || strings.ContainsAny(o.Mirror, " \t\r\n\"'\\{}") {
					return nil, fmt.Errorf("mirror %.100q: specify a URL such as http://HOST/rocky/9/BaseOS/x86_64/os/", o.Mirror)
				}
				from = o.Mirror
			case !packages && !o.Own:
				return nil, fmt.Errorf("%s contains no packages; set --mirror to the URL of the installation tree, such as http://HOST/…/BaseOS/x86_64/os/, or use the DVD image", labelled(image))
			}
			if isBefore(redHatRelease, release, 9) && needsNewCrypt.MatchString(o.RootPassword) && !o.Own {
				return nil, fmt.Errorf("%s cannot verify a yescrypt or scrypt hash; generate the root password with openssl passwd -6", title)
			}
			login := "rootpw --lock"
			if o.RootPassword != "" {
				login = "rootpw --iscrypted " + o.RootPassword
			}
			return []Answer{{"ks.cfg", withScripts(kickstart, "@TREE@", from, "@LOGIN@", login, "@KEYS@", o.keys("kickstart"))}}, nil
		}}, nil
}

// suse handles AutoYaST, up to Leap 15 and SLES 15. Users supply the answer file.
func suse(image *iso9660.Image) (*Installer, error) {
	if image.Has("LiveOS/squashfs.img") {
		return nil, fmt.Errorf("%s uses the Agama installer, which is not supported; %s", labelled(image), ByHand)
	}
	return &Installer{Title: image.Volume(), Kernel: "boot/x86_64/loader/linux", Initrd: "boot/x86_64/loader/initrd",
		Main: "autoinst.xml",
		Args: "install={{tree:" + ISOName + "}} autoyast={{answers}}autoinst.xml ifcfg={{mac}}=dhcp textmode=1",
		answers: func(o Options) ([]Answer, error) {
			if !o.Own {
				return nil, errors.New("there is no built-in answer file for openSUSE; specify --answer autoinst.xml, with {{disk}} as the <device>, update_nvram set to false, and a script that sends a POST to {{up}}")
			}
			return nil, nil
		}}, nil
}

//go:embed answer.toml
var answerTOML string

//go:embed proxmox_first_boot.sh
var proxmoxFirstBoot string

// proxmox looks for the whole image in its memory, and for the answers in the image: LPMOS adds
// them to it for each machine.
func proxmox(image *iso9660.Image) (*Installer, error) {
	info, _ := image.ReadFile(".disk/info", 64<<10) // an unknown release counts as the latest
	isVEBefore := func(release ...int) bool {
		return proxmoxVE.Match(info) && isBefore(proxmoxRelease, string(info), release...)
	}
	return &Installer{Title: image.Volume(), Kernel: "boot/linux26", Initrd: "boot/initrd.img", InMemory: "proxmox.iso",
		Main: "answer.toml",
		Args: "ramdisk_size=16777216 rw quiet splash=silent proxmox-start-auto-installer",
		answers: func(o Options) ([]Answer, error) {
			switch {
			case o.Own:
			case isVEBefore(8, 3): // it has no first-boot script
				return nil, tooOld(labelled(image), "Proxmox VE 8.3")
			case o.RootPassword == "":
				return nil, errors.New("the Proxmox VE installer requires a root password; set --root-password to a crypt(3) hash from openssl passwd -6")
			}
			text := answerTOML
			if isVEBefore(8, 4) {
				text = strings.NewReplacer("root-password-hashed", "root_password_hashed", "root-ssh-keys", "root_ssh_keys").Replace(text)
			}
			return []Answer{
				{"answer.toml", strings.NewReplacer("@PASSWORD@", o.RootPassword, "@KEYS@", o.keys("toml")).Replace(text)},
				{"auto-installer-mode.toml", "mode = \"iso\"\n"},
				{"proxmox-first-boot", withScripts(proxmoxFirstBoot)},
			}, nil
		}}, nil
}

var (
	runsFirstBoot = regexp.MustCompile(`(?m)^[^#\n]*source *= *["']from-iso`)
	reportsItself = regexp.MustCompile(`(?m)^[^#\n]*\{\{\s*up\s*\}\}`)
)

// Beside returns the built-in files that change if the user's file replaces Main. The node expects a report if any
// template has {{up}}, so a first-boot script that never runs must not have it.
func (i *Installer) Beside(own string) []Answer {
	if i.Main != "answer.toml" || (runsFirstBoot.MatchString(own) && !reportsItself.MatchString(own)) {
		return nil
	}
	return []Answer{{"proxmox-first-boot", bootOrder}}
}

// KernelRelease is the release of an x86 kernel, such as "6.1.0-50-amd64"; "" where it does not
// say (Documentation/arch/x86/boot.rst, kernel_version).
func KernelRelease(kernel io.ReaderAt) string {
	b := make([]byte, 2)
	if _, err := kernel.ReadAt(b, 0x20e); err != nil {
		return ""
	}
	text := make([]byte, 80)
	n, _ := kernel.ReadAt(text, int64(binary.LittleEndian.Uint16(b))+0x200) // what is missing is seen
	release, _, found := strings.Cut(string(text[:n]), " ")
	if !found {
		return ""
	}
	return release
}

// debianRelease is the number in "Debian GNU/Linux 12.5.0 "Bookworm" - Official amd64 DVD …".
var debianRelease = regexp.MustCompile(`^Debian GNU/Linux (\d+)\.`)

// debianCD has a kernel and an initramfs that look for a CD. Those for the network are in a
// package; what they fetch is in the image.
func debianCD(image *iso9660.Image) (*Installer, error) {
	title := says(image, ".disk/info")
	release := debianRelease.FindStringSubmatch(title)
	switch {
	case release == nil:
		return nil, fmt.Errorf("%s (%s) looks like Debian, but its release cannot be determined; %s", labelled(image), title, ByHand)
	case strings.Contains(title, "NETINST"):
		return nil, fmt.Errorf("%s is a network installation image, which lacks some required packages; use DVD 1, or run lpmos profile add NAME --from-debian", title)
	}
	return &Installer{Title: title, Debian: release[1], Args: debian.InstallerArgs, Main: "preseed.cfg", TakesMirror: true,
		answers: func(o Options) ([]Answer, error) {
			text, err := debian.PreseedFromImage("{{tree:"+ISOName+"}}", o.Mirror, o.RootPassword, o.Keys)
			return []Answer{{"preseed.cfg", text}}, err
		}}, nil
}
