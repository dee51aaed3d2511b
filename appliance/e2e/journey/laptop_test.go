//go:build system

package journey

import "testing"

const (
	hostKeyQuestion = "Are you sure you want to continue connecting"
	eraseQuestion   = "Type 1 to "
)

//tier:full-debian
func TestALaptopBehindNATReinstallsAServer(t *testing.T) {
	t.Parallel()
	newLaptopRig(t, laptopOptions{firmware: "bios", port: "22"}).installWithOneCommand("")
}

//tier:full-debian
func TestALaptopReinstallsAServerThroughAJumpHost(t *testing.T) {
	t.Parallel()
	newLaptopRig(t, laptopOptions{firmware: "uefi", port: "2222", jumpHost: true}).installWithOneCommand(" --fast-boot")
}

func (l *laptopRig) installWithOneCommand(flags string) {
	install, _ := l.inTerminal(l.installCommand() + flags)
	install.awaits(hostKeyQuestion)
	install.types("yes")
	install.awaits(eraseQuestion)
	if ports := l.inNamespace(l.net.laptop, "ss -Hltun not src 127.0.0.1"); ports != "" {
		l.t.Errorf("the laptop listens on\n%s\nwant no port open to the network", ports)
	}
	install.types("1")
	install.succeeds()
	l.logIn(install)
}
