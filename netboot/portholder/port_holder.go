// Package portholder finds the processes that have a local port open.
package portholder

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// PortHolder names the process that has a local port open, as " by dnsmasq
// (process 812)", or "" when /proc does not tell. network is "tcp" or "udp".
func PortHolder(network, port string) string {
	n, err := strconv.Atoi(port)
	if err != nil {
		return ""
	}
	return HeldBy(network, n)
}

// HeldBy is PortHolder for a port number.
func HeldBy(network string, port int) string {
	for _, h := range Holders(network, port) {
		return fmt.Sprintf(" by %s (process %d)", h.Name, h.PID)
	}
	return ""
}

// The states in /proc/net that block a port: listening TCP and unconnected UDP.
const (
	tcpListen = "0A"
	udpOpen   = "07"
)

// socketOnPort reads one line of /proc/net/udp or tcp: the second field is the
// local address and port in hex, the fourth the state, the tenth the inode.
func socketOnPort(line string, port int) (inode string, ok bool) {
	fields := strings.Fields(line)
	if len(fields) < 10 || fields[3] != tcpListen && fields[3] != udpOpen {
		return "", false
	}
	_, hexPort, ok := strings.Cut(fields[1], ":")
	if !ok {
		return "", false
	}
	n, err := strconv.ParseUint(hexPort, 16, 16)
	return fields[9], err == nil && int(n) == port
}

// Holder is a process that has a port open.
type Holder struct {
	Name string
	PID  int
}

// Holders returns the processes that have a local port open. Only root sees those of other users.
func Holders(network string, port int) []Holder {
	inodes := make(map[string]bool)
	for _, table := range []string{network, network + "6"} {
		f, err := os.Open("/proc/net/" + table)
		if err != nil {
			continue
		}
		sc := bufio.NewScanner(f)
		for sc.Scan() {
			if inode, ok := socketOnPort(sc.Text(), port); ok {
				inodes["socket:["+inode+"]"] = true
			}
		}
		f.Close()
	}
	if len(inodes) == 0 {
		return nil
	}
	fds, err := filepath.Glob("/proc/[0-9]*/fd/*")
	if err != nil {
		return nil
	}
	var out []Holder
	for _, fd := range fds {
		target, err := os.Readlink(fd)
		if err != nil || !inodes[target] {
			continue
		}
		number := strings.Split(fd, "/")[2]
		name, err := os.ReadFile("/proc/" + number + "/comm")
		if err != nil {
			continue
		}
		pid, err := strconv.Atoi(number)
		h := Holder{Name: strings.TrimSpace(string(name)), PID: pid}
		if err == nil && !slices.Contains(out, h) {
			out = append(out, h)
		}
	}
	return out
}
