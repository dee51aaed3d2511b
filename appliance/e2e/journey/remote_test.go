//go:build system

package journey

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/netns"
)

const (
	remoteAddress = "10.78.0.200"
	remoteGateway = "10.78.0.1"
)

// remoteRack has its machines behind a router. Nothing answers their DHCP, and the node has neither DHCP nor TFTP.
func remoteRack(t *testing.T, machines int) *rack {
	return emptyRack(t, lab.Options{Machines: machines, Firmware: []string{"uefi"}, SecureBoot: true, Networks: []string{"remote"}, MemoryMB: 1024, DiskBytes: 2 << 30,
		NodeConfig: map[string]any{"interfaces": []any{map[string]any{"name": "eth0", "mode": "direct"}}, "kernel_args": "lpmos.patience=90"}})
}

// makeMedium returns the file.
func (r *rack) makeMedium(machine string, flags ...string) string {
	iso := filepath.Join(r.t.TempDir(), "agent.iso")
	r.run(r.lpmos(append([]string{"machine", "medium", machine, "-o", iso}, flags...)...))
	return iso
}

// bootFrom puts a medium first, where it stays whatever the agent tells the firmware.
func (r *rack) bootFrom(m lab.MachineState, iso, bus string) {
	r.do(r.c.SetDisks(r.ctx, m.Name, append([]lab.Disk{{Path: iso, Bytes: 1 << 30, Serial: "MEDIUM", Bus: bus}}, m.Disks...)))
	r.powerOn(m.Name)
}

// overSSH is lpmos with an ssh that has the key, and reaches the rack.
func (r *rack) overSSH(key sshKey, args ...string) *exec.Cmd {
	ssh, err := exec.LookPath("ssh")
	r.do(err)
	dir := r.t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter -t %d -n %s -F /dev/null -i %s -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR \"$@\"\n",
		r.state().Nodes[0].PID, ssh, key.file)
	r.do(os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o755))
	cmd := r.lpmos(args...)
	cmd.Env = append(cmd.Env, "PATH="+dir+":"+os.Getenv("PATH"))
	return cmd
}

// inGuest runs a script that has to succeed.
func (r *rack) inGuest(mac string, key sshKey, script string) string {
	r.t.Helper()
	out, err := r.awaitLogin(mac, key).run(key, script)
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// trunk leaves a machine's ports nothing but one tagged VLAN. The host's kernel need not have VLANs for that.
func (r *rack) trunk(m lab.MachineState, vlan byte) {
	pid := r.state().PID
	namespace := open(r.t, fmt.Sprintf("/proc/%d/ns/net", pid))
	tagged, untagged := r.openTap(namespace, "tagged"), r.openTap(namespace, "untagged")
	r.do(shell(`ip="nsenter -t $1 -n ip link"
		$ip add trunk up type bridge stp_state 0 forward_delay 0
		for port in tagged "$2" "$2far"; do $ip set "$port" master trunk up; done
		$ip set untagged master far0 up`, strconv.Itoa(pid), m.Tap))
	relayVLAN(tagged, untagged, vlan)
}

// relayVLAN passes the frames of one VLAN between two taps until they are closed.
func relayVLAN(tagged, untagged *os.File, vlan byte) {
	tag := []byte{0x81, 0, 0, vlan}
	relay := func(from, to *os.File, without, with []byte) {
		for frame := make([]byte, 2048); ; {
			n, err := from.Read(frame)
			if err != nil {
				return
			}
			if rest, passes := bytes.CutPrefix(frame[12:n], without); passes {
				_, _ = to.Write(slices.Concat(frame[:12], with, rest))
			}
		}
	}
	go relay(tagged, untagged, tag, nil)
	go relay(untagged, tagged, nil, tag)
}

func (r *rack) openTap(namespace *os.File, name string) *os.File {
	var fd int
	request, err := unix.NewIfreq(name)
	r.do(err)
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	r.do(netns.Do(namespace, func() error {
		fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		return cmp.Or(err, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	}))
	tap := os.NewFile(uintptr(fd), name)
	r.t.Cleanup(func() { _ = tap.Close() })
	return tap
}
