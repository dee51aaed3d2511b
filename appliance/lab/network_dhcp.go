package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// externalRange is what dnsmasq assigns; it contains no node's address.
const externalRange = "10.77.0.50-10.77.0.99"

// externalPrefix is dnsmasq's own address, after those of the nodes.
const externalPrefix = "10.77.0.9/24"

// externalFleetPrefix replaces externalPrefix on the larger network of a simulated fleet.
const externalFleetPrefix = "10.77.0.9/16"

// rackArgs configure a plain DHCP server without netboot, like the one a site already has.
func rackArgs(dir string, s Site, pool string) []string {
	return append(dnsmasqArgs(dir, s.file("dnsmasq")), "--interface="+cableEnd,
		"--dhcp-range="+strings.Replace(s.renumber(pool), "-", ",", 1)+",1h", "--dhcp-lease-max=16384",
		"--dhcp-option=option:router", "--dhcp-option=option:dns-server")
}

// dnsmasqArgs are those of any DHCP server in the rack.
func dnsmasqArgs(dir, name string) []string {
	return []string{
		// Only this mode keeps its user: root in an unprivileged rack cannot switch to another.
		"--no-daemon", "--conf-file=/dev/null",
		"--port=0", "--bind-interfaces", "--dhcp-authoritative", "--no-ping", "--log-dhcp",
		"--dhcp-leasefile=" + filepath.Join(dir, name+".leases"),
	}
}

// externalDHCP is a dnsmasq in the rack. Like every node, it needs its own network namespace for port
// 67.
type externalDHCP struct {
	cmd  *exec.Cmd
	gone chan struct{}
}

func dnsmasqLog(dir, name string) string { return filepath.Join(dir, name+".log") }

// startDHCP runs dnsmasq on a site's boot network and calls ended when it exits.
func startDHCP(dir string, s Site, prefix, pool string, ended func(error)) (*externalDHCP, error) {
	cable, err := s.plug(s.device("dhcp"), prefix)
	if err != nil {
		return nil, fmt.Errorf("cannot start dnsmasq: %w", err)
	}
	defer cable.ns.Close() // dnsmasq holds it
	return runDNSMasq(cable, dnsmasqLog(dir, s.file("dnsmasq")), rackArgs(dir, s, pool), ended)
}

func runDNSMasq(cable *cable, logFile string, args []string, ended func(error)) (*externalDHCP, error) {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("dnsmasq log: %w", err)
	}
	defer log.Close()
	d := &externalDHCP{cmd: exec.Command("dnsmasq", args...), gone: make(chan struct{})}
	d.cmd.Stdout, d.cmd.Stderr = log, log
	d.cmd.SysProcAttr = dieWithParent()
	err = cable.start(d.cmd, func(err error) {
		ended(fmt.Errorf("dnsmasq exited (%v): %s", err, lastLine(logFile)))
		close(d.gone)
	})
	if err != nil {
		return nil, fmt.Errorf("cannot start dnsmasq: %w", err)
	}
	return d, nil
}

func (d *externalDHCP) close() {
	_ = d.cmd.Process.Kill()
	<-d.gone
}
