package netboot

import (
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// unified is the language for unified images: the kernel command line, or nothing to skip this boot
// entry.
type unified struct{}

func (unified) stub(netip.AddrPort, string) string { return "" }

func (unified) agent(a agentScript) string { return a.cmdline() }

func (unified) local(string, ...int) string { return "" }

func (unified) hold(netip.AddrPort, string) string { return "" }

// profile is empty, because profiles boot through iPXE; see secureFile.
func (unified) profile(Profile, netip.AddrPort, string, ...int) string { return "" }

// name is the image's URL below BootPath.
func (unified) name(path, mac string) string {
	return path + "/" + strings.ReplaceAll(mac, ":", "-") + "/" + pxe.FileAgent
}

// asks parses such a name.
func (unified) asks(name string) (path, mac string, ok bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 3 || parts[2] != pxe.FileAgent {
		return "", "", false
	}
	return parts[0], parts[1], true
}
