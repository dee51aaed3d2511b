package netboot

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// UEFI firmware with Secure Boot starts nothing that is not signed by a key it
// knows, and no iPXE that Debian has is. Such a machine is given Debian's shim, which
// most firmware knows by Microsoft's signature; shim fetches GRUB from where it came
// from itself, and GRUB starts the agent's kernel, which Debian has signed, too.
//
// Debian's signed GRUB speaks TFTP and no HTTP, so that all of this goes over TFTP.
//
// On arm64 it is what every machine is given, since Debian has no iPXE for that; and shim
// before it to who does not start GRUB.

// Names of the files that are the same for every machine.
const (
	grubFirst      = "grub/x86_64-efi/grub.cfg" // GRUB looks for it by itself, and then for grubOther
	grubFirstARM64 = "grub/arm64-efi/grub.cfg"
	grubOther      = "grub/grub.cfg"
	grubBegin      = "grub/begin.cfg" // where a machine gets the path of its boot
)

// grubLoop is where GRUB comes back to after a script that has the machine wait. Scripts
// are read in its place (source) and end: GRUB can nest only so many.
func grubLoop(node netip.Addr) string {
	return fmt.Sprintf(`set held=
while true; do
  if source "(tftp,%s)/%s"; then
    true
  elif [ -z "$held" ]; then
    echo "LPMOS: no node answers; booting the disk"
%s  fi
  sleep 5
done
`, node, grubBegin, grubLocalBoot)
}

// grub speaks GRUB's language. Words are quoted: what an operator adds to the kernel's
// may hold a semicolon, which ends a command.
type grub struct{}

// stub has GRUB say who the machine is: net_default_mac is the card it came by, and
// grub_cpu what GRUB was built for.
func (grub) stub(node netip.AddrPort, path string) string {
	return fmt.Sprintf(`set uuid=
smbios --type 1 --get-uuid 8 --set uuid
source "(tftp,%s)%s%s/${net_default_mac}/${uuid}/${grub_cpu}/grub.cfg"
`, node.Addr(), pxe.BootPath, path)
}

// asks reads the name of a file that a stub had GRUB ask for.
func (grub) asks(name string) (ask scriptRequest, ok bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 6 || parts[0] != "boot" || parts[5] != "grub.cfg" {
		return ask, false
	}
	return scriptRequest{path: parts[1], mac: parts[2], uuid: parts[3], platform: "efi", built: parts[4]}, true
}

func (grub) agent(a agentScript) string {
	var words strings.Builder
	for _, word := range strings.Fields(a.cmdline()) {
		words.WriteString(" '" + word + "'")
	}
	var tries strings.Builder
	for i, node := range a.nodes() {
		if i > 0 {
			fmt.Fprintf(&tries, "echo \"LPMOS: trying the node at %s\"\n", node.Addr())
		}
		fmt.Fprintf(&tries, `if linux (tftp,%[1]s)/%[3]s%[2]s; then
  if initrd (tftp,%[1]s)/%[4]s; then
    boot
  fi
fi
`, node.Addr(), words.String(), a.Files.kernel, a.Files.initrd)
	}
	return fmt.Sprintf(`echo "LPMOS: starting the agent. %s"
%secho "LPMOS: the agent could not be started; booting the disk"
%s`, a.Title, tries.String(), grubLocalBoot)
}

// profile fetches what it starts from this node alone, since it was taken here. Programs are
// started as the firmware would: under Secure Boot shim has to know who has signed them.
func (grub) profile(p Profile, node netip.AddrPort, title string, _ int) string {
	file := func(name string) string { return fmt.Sprintf("(tftp,%s)/%s", node.Addr(), name) }
	own := func(url string) string { return file(strings.TrimPrefix(url, "http://"+node.String()+pxe.BootPath)) }
	var start string
	switch {
	case p.Kind == ProfileRescue:
		start = grubKernel(file(pxe.FileKernel), []string{file(pxe.FileInitrd), file(pxe.FileRescue)}, "rdinit=/rescue "+consoles)
	case p.Kind == ProfileMemtest:
		start = grubProgram(file(pxe.FileMemtestUEFI) + " console=ttyS0,115200")
	case p.Kind == ProfileKernel:
		var initrds []string
		for _, url := range p.Initrds {
			initrds = append(initrds, own(url))
		}
		start = grubKernel(own(p.Kernel), initrds, p.Args)
	case p.Kind == ProfileProgram && p.UEFI != "":
		start = grubProgram(own(p.UEFI))
	}
	return fmt.Sprintf(`echo "LPMOS: booting profile %[1]s, once. %[2]s"
%[3]secho "LPMOS: profile %[1]s could not be started; booting the disk"
%[4]s`, p.Name, title, start, grubLocalBoot)
}

// grubKernel starts a kernel. Each word of its command line is one of GRUB's between single
// quotes, in which nothing has a meaning; GRUB hands one with spaces to the kernel between
// double quotes.
func grubKernel(kernel string, initrds []string, args string) string {
	quoted := false
	words := strings.FieldsFunc(args, func(r rune) bool {
		if r == '"' {
			quoted = !quoted
		}
		return r == ' ' && !quoted
	})
	for _, word := range words {
		kernel += " '" + strings.ReplaceAll(strings.ReplaceAll(word, `"`, ""), "'", `'\''`) + "'"
	}
	initrd := "true"
	if len(initrds) > 0 {
		initrd = "initrd " + strings.Join(initrds, " ")
	}
	return fmt.Sprintf(`if linux %s; then
  if %s; then
    boot
  fi
fi
`, kernel, initrd)
}

func grubProgram(program string) string {
	return fmt.Sprintf(`if chainloader %s; then
  boot
fi
`, program)
}

func (grub) local(title string, _ int) string {
	return fmt.Sprintf("echo \"LPMOS: booting the disk. %s\"\n%s", title, grubLocalBoot)
}

// hold ends, and grubLoop begins anew: with a new path, since this one's time is short.
func (grub) hold(_ netip.AddrPort, title string) string {
	return fmt.Sprintf(`set held=1
echo "LPMOS: HELD. %s"
echo "LPMOS: release it on the dashboard or with lpmos machine release. Asking again every minute."
sleep 60
`, title)
}

// grubRestart leaves the machine to its firmware's boot order; see restarts.
func grubRestart(title string) string {
	return fmt.Sprintf(`echo "LPMOS: restarting so that the firmware boots the disk. %s"
reboot
`, title)
}

// grubLocalBoot starts what the first disk with one offers to any firmware, else what
// systems put under their own names: their entry in the firmware's boot order finds it
// there, and GRUB reads none of those. It is for a machine whose kernel did not come, and
// for one that a restart has brought back to GRUB.
const grubLocalBoot = `if [ "$grub_cpu" = arm64 ]; then set cpu=aa64; else set cpu=x64; fi
for dir in BOOT debian ubuntu fedora redhat centos rocky almalinux opensuse sles systemd Microsoft/Boot; do
  for name in BOOT$cpu shim$cpu grub$cpu shim grub systemd-boot$cpu bootmgfw; do
    if search --no-floppy --file --set=root /EFI/$dir/$name.efi; then
      if chainloader /EFI/$dir/$name.efi; then
        boot
      fi
    fi
  done
done
echo "LPMOS: no bootable disk found; restarting in a minute"
sleep 60
reboot
`
