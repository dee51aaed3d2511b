package lab

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// networkCommands are the lines for "ip -batch" that create loopback, the bridge and a tap for every
// machine; nodes are plugged in afterwards.
func networkCommands(machines []Machine) []string {
	lines := append([]string{"link set lo up"}, bridgeCommands(Site(0).bridge())...)
	if hasFar(machines) {
		lines = append(lines, bridgeCommands(farBridge)...)
	}
	for _, m := range machines {
		for _, c := range m.cards() {
			lines = append(lines,
				"tuntap add dev "+c.tap+" mode tap",
				"link set "+c.tap+" master "+c.bridge+" up")
		}
	}
	return lines
}

// bridgeCommands create a bridge. Without stp_state 0 and forward_delay 0, a port blocks for 15 seconds
// after power-on, longer than firmware waits for an offer.
func bridgeCommands(name string) []string {
	return []string{"link add " + name + " type bridge stp_state 0 forward_delay 0 mcast_snooping 0", "link set " + name + " up"}
}

// ip runs commands of iproute2 in one go and stops at the first that fails. The
// files are descriptors from 3 on, for commands to name.
func ip(lines []string, files ...*os.File) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	cmd.ExtraFiles = files
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the ip command failed to set up the rack network: %w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

// networkNamespace names the namespace this process lives in.
func networkNamespace() (string, error) {
	ns, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return "", fmt.Errorf("cannot identify the network namespace: %w", err)
	}
	return ns, nil
}
