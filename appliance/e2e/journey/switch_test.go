//go:build system

package journey

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// switchMAC is the switch's LACP system ID.
const switchMAC = "02:00:00:00:51:01"

// openVSwitch is Open vSwitch with its userspace datapath, inside the rack's network namespace.
type openVSwitch struct {
	*rack
	dir string
	// members are the switch's ports for the first machine's two NICs.
	members [2]string
}

// plugIntoSwitch gives the two NICs of the first machine an LACP bond. The rack's network is its native VLAN, and the far
// network is tagged. The NICs must not be virtio, whose unfinished checksums this datapath would pass on as they are.
func (r *rack) plugIntoSwitch(farVLAN int) *openVSwitch {
	testkit.Need(r.t, "ovs-vswitchd", "ovsdb-server", "ovsdb-tool", "ovs-vsctl", "ovs-appctl")
	tap := r.state().Machines[0].Tap
	s := &openVSwitch{rack: r, dir: r.t.TempDir(), members: [2]string{tap, tap + "far"}}
	s.run(s.command("ovsdb-tool", "create"))
	s.start("ovsdb-server", "--remote=punix:"+filepath.Join(s.dir, "db.sock"))
	s.run(s.command("ovs-vsctl", "--retry", "--timeout=60", "--no-wait", "init"))
	s.start("ovs-vswitchd", "--disable-system")

	// Without the fallback, the switch would drop the firmware's DHCP requests. It is passive because iPXE answers LACP
	// too seldom for the fast rate, so the bond would go down and up during a download.
	s.run(s.command("sh", "-ec", `rack=$(ip -o link show "$1" | sed 's/.* master //; s/ .*//')
		ip link set "$1" nomaster
		ip link set "$2" nomaster
		ovs-vsctl --timeout=60 add-br switch -- set bridge switch datapath_type=netdev \
			-- add-bond switch bond "$1" "$2" lacp=passive bond_mode=balance-tcp vlan_mode=native-untagged tag=1 trunks="1,$3" \
				other_config:lacp-time=fast other_config:lacp-fallback-ab=true other_config:bond-primary="$1" \
				other_config:lacp-system-id="$4" \
			-- add-port switch native tag=1 -- set interface native type=internal \
			-- add-port switch tagged tag="$3" -- set interface tagged type=internal
		ip link set native master "$rack" up
		ip link set tagged master far0 up`, "sh", s.members[0], s.members[1], strconv.Itoa(farVLAN), switchMAC))
	return s
}

func (s *openVSwitch) command(args ...string) *exec.Cmd {
	cmd := exec.Command("nsenter", append([]string{"--target", strconv.Itoa(s.state().PID), "--net"}, args...)...)
	cmd.Env = append(os.Environ(), "OVS_RUNDIR="+s.dir, "OVS_DBDIR="+s.dir, "OVS_LOGDIR="+s.dir, "OVS_SYSCONFDIR="+s.dir)
	return cmd
}

func (s *openVSwitch) start(daemon string, args ...string) {
	cmd := s.command(append([]string{daemon, "--pidfile", "--log-file"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	s.do(cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
}

// awaitAggregated waits until LACP lets exactly that many members carry traffic.
func (s *openVSwitch) awaitAggregated(members int) {
	s.t.Helper()
	s.await("the switch has negotiated LACP on "+strconv.Itoa(members)+" links", func() bool {
		status := s.run(s.command("ovs-appctl", "lacp/show", "bond"))
		return strings.Contains(status, "passive negotiated") && strings.Count(status, "may_enable: true") == members
	})
}

// setCable takes the link of a member away at both ends, or brings it back.
func (s *openVSwitch) setCable(member int, isPlugged bool) {
	state := map[bool]string{true: "up", false: "down"}[isPlugged]
	s.run(s.command("ip", "link", "set", s.members[member], state))
	_, err := s.c.QMP(s.ctx, s.state().Machines[0].Name, "set_link", map[string]any{"name": "net" + strconv.Itoa(member), "up": isPlugged})
	s.do(err)
}
