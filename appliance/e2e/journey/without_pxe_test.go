//go:build system

package journey

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// installFromMedium takes a machine that has never reported to a Debian that lets the key in.
func (r *rack) installFromMedium(m lab.MachineState, key sshKey, bus string, network ...string) {
	r.bootFrom(m, r.makeMedium("edge", append(network, "--gateway", remoteGateway)...), bus)
	r.importImage("debian", quickDebian(r.t.(*testing.T)))
	r.awaitMatches("state=discovered", 1)
	r.expect(r.lpmos("install", "edge", "--image", "debian", "--ssh-keys", key.file+".pub", "--confirm", "1"), 0, "boots directly from local disk", remoteAddress)
	r.awaitSystem(m, key)
}

// awaitSystem waits for the end of the first boot of the machine's latest task.
func (r *rack) awaitSystem(m lab.MachineState, key sshKey) {
	r.until(r.matches("*")[0].TaskID, "comes up", cameUp)
	r.inGuest(m.MAC, key, "systemctl is-system-running --wait; sudo dmesg | grep -i 'secure boot enabled'")
}

//tier:full-debian
func TestWithoutPXEFromACDAndThenOverSSHOnATaggedBond(t *testing.T) {
	t.Parallel()
	r := remoteRack(t, 1)
	m, key := r.state().Machines[0], newKey(t)
	r.trunk(m, 30)
	r.run(r.lpmos("machine", "add", "edge", "--mac", m.MAC))
	cards := m.MAC + "," + strings.Replace(m.MAC, ":77:", ":78:", 1)
	r.installFromMedium(m, key, "cd", "--address", remoteAddress+"/24", "--vlan", "30", "--bond", "active-backup", "--cards", cards)

	r.inGuest(m.MAC, key, "touch old-system")
	r.run(r.lpmos("machine", "forget", "edge")) // so LPMOS has never seen it
	running := len(r.console(m.Name))
	r.expect(r.overSSH(key, "install", "--ssh", "debian@"+remoteAddress, "--image", "debian", "--ssh-keys", key.file+".pub", "--fast-boot", "--erase-data", "--confirm", "1"),
		0, "VLAN 30 on bond (active-backup)", remoteAddress+"/24", "ssh-keygen -R "+remoteAddress)
	r.awaitSystem(m, key)
	r.notThroughFirmware(m.Name, running)

	// The firmware prefers the CD, which is still there.
	_, _ = r.awaitLogin(m.MAC, key).run(key, "touch new-system; sudo systemctl reboot") // the connection may end first
	r.waitSerial(m.Name, "boot code was replaced", 0)
	r.inGuest(m.MAC, key, "test -e new-system && test ! -e old-system")
}

//tier:full-debian
func TestWithoutPXEFromAStickAndThenOverSSHThroughTrouble(t *testing.T) {
	t.Parallel()
	r := remoteRack(t, 1)
	m, key := r.state().Machines[0], newKey(t)
	r.run(r.lpmos("machine", "add", "other", "--mac", "52:54:00:00:00:99"))
	r.bootFrom(m, r.makeMedium("other", "--address", remoteAddress+"/24", "--gateway", remoteGateway), "stick")
	r.waitSerial(m.Name, "boot code is for machine other", 0)
	r.do(r.c.PowerOff(r.ctx, m.Name))
	r.run(r.lpmos("machine", "forget", "other"))

	r.run(r.lpmos("machine", "add", "edge", "--serial", m.Serial))
	r.installFromMedium(m, key, "stick", "--address", remoteAddress+"/32")
	reinstall := func() *exec.Cmd {
		return r.overSSH(key, "reinstall", "--select", "*", "--ssh", "debian@{address}", "--at-a-time", "1", "--fast-boot", "--erase-data", "--confirm", "1")
	}

	// The kernel refuses kexec. After a restart it no longer does, and the stick has done no harm.
	r.inGuest(m.MAC, key, "touch old-system && sudo sysctl kernel.kexec_load_disabled=1")
	r.expect(reinstall(), 1, "kexec is disabled", "BMC")
	_, _ = r.awaitLogin(m.MAC, key).run(key, "sudo systemctl reboot")
	r.waitSerial(m.Name, "boot code was already used", 0)
	r.inGuest(m.MAC, key, "systemctl is-system-running --wait; test -e old-system")

	// The node and the command are killed during the shutdown.
	from, cmd, node := r.lines(m.Name), reinstall(), r.state().Nodes[0].Name
	cmd.Stderr = testWriter{t}
	r.do(cmd.Start())
	r.waitSerial(m.Name, "Starting new kernel", from)
	r.do(r.c.KillNode(r.ctx, node, false))
	r.do(cmd.Process.Kill())
	_ = cmd.Wait()
	r.waitSerial(m.Name, "rebooting into the existing OS", from)
	r.do(r.c.StartNode(r.ctx, node))
	r.waitSerial(m.Name, "Booting `Debian", from)
	r.inGuest(m.MAC, key, "systemctl is-system-running --wait; test -e old-system")
	r.run(r.lpmos("task", "cancel", r.matches("*")[0].TaskID))

	// The node is killed while the disk is written, and comes back.
	r.expect(reinstall(), 0, remoteAddress+"/32", "route default via "+remoteGateway)
	r.until(r.matches("*")[0].TaskID, "is being written", func(t task) bool { return t.details().BytesWritten > 0 })
	r.do(r.c.KillNode(r.ctx, node, true))
	r.awaitMatches("*", 1)
	r.awaitSystem(m, key)
	r.inGuest(m.MAC, key, "test ! -e old-system")
}

//tier:no-qemu
func TestTwentyAreInstalledByVirtualMedia(t *testing.T) { installByVirtualMedia(t, oneNode, 20) }

//tier:no-qemu
func TestVirtualMediaAcrossSites(t *testing.T) { installByVirtualMedia(t, threeSites, 3) }

// Each BMC has another habit.
func installByVirtualMedia(t *testing.T, layout lab.Options, machines int) {
	t.Parallel()
	count := fmt.Sprint(machines)
	r := lendingRack(t, layout, machines, "--firmware", "uefi")
	habits := strings.Fields("at-manager kvm-slot image-only asks-more by-patch plain-url eject-body fails usb-cd dell slot-1")
	for i, b := range r.bmcs() {
		r.do(r.c.SetBMCFaults(r.ctx, b.Machine, "media-"+habits[i%len(habits)]))
		r.run(r.lpmos("machine", "set", b.MAC, "--boots-by", "virtual-media", "--bmc", strings.Replace(b.Address, "ipmi:", "redfish:", 1)))
	}
	r.run(r.lpmos("install", "--select", "*", "--over-cap", "--confirm", count, "--wait"))
	r.expect(r.lpmos("reinstall", "--select", "*", "--restart", "--erase-data", "--over-cap", "--confirm", count, "--wait"), 0, "it boots from virtual media")
	r.await("each has booted one medium, which is ejected", func() bool {
		return !slices.ContainsFunc(r.bmcs(), func(b lab.BMCState) bool { return b.MediumBoots != 1 || b.Inserted })
	})

	for i, c := range [][2]string{
		{"no-licence", "has no virtual media license"},
		{"unreachable", "cannot read the boot ISO"},
		{"taken", "other virtual media is already mounted"},
	} {
		b := r.bmcs()[i]
		r.do(r.c.SetBMCFaults(r.ctx, b.Machine, "media-"+c[0]))
		out, err := r.lpmos("reinstall", b.MAC, "--restart", "--erase-data", "--over-cap", "--confirm", "1", "--wait").CombinedOutput()
		if now := r.bmcs()[i]; err == nil || !strings.Contains(string(out), c[1]) || now.Shutdowns+now.PowerOffs != b.Shutdowns+b.PowerOffs {
			t.Errorf("with fault %s, the BMC went from %+v to %+v:\n%s", c[0], b, now, out)
		}
	}
}

//tier:no-qemu
func TestAMediumInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	r := emptyRack(t, lab.Options{Simulated: true})
	r.run(r.lpmos("machine", "add", "edge", "--serial", "S1", "--address", "192.0.2.10/24"))
	var code types.SignInCode
	r.call("POST", "/api/v1/login-links", types.LinkFor{}, &code)
	r.run(browserScript(t, "medium.mjs", filepath.Join(repository(t), "build/screenshots"), client.LoginLink(r.well().URL, code.Code), r.matches("*")[0].ID))
}
