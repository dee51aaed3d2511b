package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The machines of the boot part have a wire of their own.
const (
	bootDevice  = "m0"
	bootAddress = "10.97.0.1"
	bootPrefix6 = "fd97::" // the network for IPv6 boots, and for dnsmasq's router advertisements
	bootFirst   = "10.97.0.100"
	bootLast    = "10.97.0.199"
	bootCard    = "52:54:00:0b:00:07"
	bootAssets  = "images/bootimage/assets"
	ovmfCode    = "/usr/share/OVMF/OVMF_CODE_4M.fd"
	ovmfVars    = "/usr/share/OVMF/OVMF_VARS_4M.fd"
)

// bootLimit is how long one boot may take.
const bootLimit = 3 * time.Minute

// agentRuns matches the agent's console line once its boot card is up.
var agentRuns = regexp.MustCompile(`network: \S+ has address (10\.97\.0\.\d+|fd97::)`)

// bootServer is what machines boot off: one program or two.
type bootServer struct {
	name  string
	parts []server
}

// bootServers are the servers of the same files. None of them probes an address before offering it.
func bootServers(dir string, o options) ([]bootServer, error) {
	files := filepath.Join(dir, "files")
	if err := copyAssets(files, "undionly.kpxe", "snponly.efi", "vmlinuz", "initrd"); err != nil {
		return nil, err
	}
	script := fmt.Sprintf("#!ipxe\nkernel http://%[1]s/boot/vmlinuz initrd=initrd %[2]s\n"+
		"initrd --name initrd http://%[1]s/boot/initrd\nboot\n", bootAddress, agentArgs(bootAddress))
	if err := os.WriteFile(filepath.Join(files, "boot.ipxe"), []byte(script), 0o644); err != nil {
		return nil, err
	}
	web, err := bootNginx(dir, bootAddress, files, o)
	if err != nil {
		return nil, err
	}
	all := []bootServer{
		{"lpmos", []server{bootNode(dir, "mode=dhcp,no_probe=true,range="+bootFirst+"-"+bootLast, o)}},
		{"dnsmasq", []server{bootDnsmasq(dir, files), web}},
		{"dnsmasq, tuned", []server{bootDnsmasq(dir, files, dnsmasqTuning...), web}},
	}
	return all, nil
}

// copyAssets creates a directory with these files of the boot image.
func copyAssets(dir string, names ...string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(bootAssets, name))
		if err != nil {
			return fmt.Errorf("%w: make boot-image", err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// agentArgs is the kernel command line for an agent that takes nginx at this host for its node.
func agentArgs(host string) string {
	return fmt.Sprintf("loglevel=6 console=tty0 console=ttyS0,115200 lpmos.node=https://%s:80 lpmos.mac=%s "+
		"lpmos.time=%d lpmos.pin=%s lpmos.claim=none", host, bootCard, time.Now().Unix(), strings.Repeat("ab", 32))
}

// bootNode is a node with these settings for its interface.
func bootNode(dir, settings string, o options) server {
	return server{name: "lpmos", command: []string{o.node, "up", "--data-dir", filepath.Join(dir, "data"),
		"--log-level", "warn", "--interface", bootDevice + "," + settings}}
}

// bootNginx serves the files on port 80 of host.
func bootNginx(dir, host, files string, o options) (server, error) {
	own, conf := filepath.Join(dir, "nginx"), filepath.Join(dir, "nginx.conf")
	if err := errors.Join(os.Mkdir(own, 0o755), os.WriteFile(conf, nginxConfig(own, host, files), 0o644)); err != nil {
		return server{}, err
	}
	web := nginx(own, conf, o)
	if web.missing != "" {
		return server{}, errors.New(web.missing)
	}
	return web, nil
}

// dnsmasqTuning removes two of iPXE's waits: for proxy DHCP offers, and for an IPv6 router advertisement.
var dnsmasqTuning = []string{"--dhcp-option=encap:175,176,1b", "--enable-ra", "--dhcp-range=" + bootPrefix6 + ",ra-only"}

// bootDnsmasq is dnsmasq with the usual configuration for chainloading iPXE, plus the extra options.
func bootDnsmasq(dir, files string, extra ...string) server {
	command := []string{"dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--port=0",
		"--interface=" + bootDevice, "--bind-interfaces", "--user=root", "--pid-file", "--log-facility=/dev/null",
		"--dhcp-range=" + bootFirst + "," + bootLast + ",255.255.255.0,1h", "--no-ping", "--dhcp-authoritative",
		"--dhcp-leasefile=" + filepath.Join(dir, "dnsmasq.leases"), "--enable-tftp", "--tftp-root=" + files,
		"--dhcp-match=set:ipxe,175",
		"--dhcp-match=set:efi,option:client-arch,7", "--dhcp-match=set:efi,option:client-arch,9",
		"--dhcp-boot=tag:ipxe,http://" + bootAddress + "/boot/boot.ipxe",
		"--dhcp-boot=tag:!ipxe,tag:efi,snponly.efi", "--dhcp-boot=tag:!ipxe,tag:!efi,undionly.kpxe"}
	return server{name: "dnsmasq", command: append(command, extra...)}
}

// bootTimes are milestones of a boot, from power-on.
type bootTimes struct {
	kernel time.Duration // first kernel output
	agent  time.Duration // see agentRuns
}

// bootComparison is one table of boot times.
type bootComparison struct {
	title     string
	addresses []string // of the servers
	servers   func(dir string, o options) ([]bootServer, error)
	firmware  []firmware
}

// firmware is what a machine boots with.
type firmware struct {
	name      string
	unusedPXE string // OVMF's switch for the address family that it must not try; empty for BIOS
}

// benchBoot measures boots over IPv4.
func benchBoot(_ *testbed, o options) error {
	return bootComparison{
		title:     "the same loaders, and kernel and initramfs over HTTP (dnsmasq's: nginx)",
		addresses: []string{bootAddress + "/24", bootPrefix6 + "1/64 nodad"},
		servers:   bootServers,
		firmware:  []firmware{{name: "bios"}, {name: "uefi", unusedPXE: "IPv6PXESupport"}},
	}.run(o)
}

// run measures from power-on to the agent, off each server in turn.
func (c bootComparison) run(o options) error {
	for _, pkg := range [][2]string{{"qemu-system-x86_64", "qemu-system-x86"}, {"dnsmasq", "dnsmasq-base"}} {
		if _, err := exec.LookPath(pkg[0]); err != nil {
			return fmt.Errorf("%s is not installed: apt install %s", pkg[0], pkg[1])
		}
	}
	dir, err := o.workDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := runAll(
		// Without a MAC of its own, the bridge takes that of each new tap. The node then reopens it, and ignores new
		// machines for two seconds.
		"ip link add "+bootDevice+" address 02:00:00:0b:00:01 type bridge stp_state 0 forward_delay 0",
		"ip link set "+bootDevice+" up"); err != nil {
		return err
	}
	defer func() { _ = runAll("ip link del " + bootDevice) }() // if it stays, the next part says so
	for _, address := range c.addresses {
		if err := runAll("ip address add dev " + bootDevice + " " + address); err != nil {
			return err
		}
	}
	servers, err := c.servers(dir, o)
	if err != nil {
		return err
	}
	fmt.Printf("\nBoot in QEMU without KVM, power-on to the agent, %d each in turn; %s\n%-6s %-15s %10s %10s %10s %10s %10s %10s\n",
		o.boots, c.title, "", "server", "kernel s", "agent s", "fastest", "slowest", "x lpmos", "others %")
	for _, fw := range c.firmware {
		times := map[string][]bootTimes{}
		busyBy := map[string]float64{}
		for range o.boots {
			for _, s := range servers {
				t, others, err := bootOnce(s, dir, fw)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", s.name, fw.name, err)
				}
				times[s.name] = append(times[s.name], t)
				busyBy[s.name] += others / float64(o.boots)
			}
		}
		var ours time.Duration
		for _, s := range servers {
			all := times[s.name]
			slices.SortFunc(all, func(a, b bootTimes) int { return cmp.Compare(a.agent, b.agent) })
			mid := all[len(all)/2]
			if ours == 0 {
				ours = mid.agent
			}
			fmt.Printf("%-6s %-15s %10.1f %10.1f %10.1f %10.1f %10.2f %10.1f\n", fw.name, s.name, mid.kernel.Seconds(), mid.agent.Seconds(),
				all[0].agent.Seconds(), all[len(all)-1].agent.Seconds(), mid.agent.Seconds()/ours.Seconds(), busyBy[s.name]*100)
		}
	}
	return nil
}

// bootOnce starts a server that knows no machine, powers one on, and waits for its agent.
func bootOnce(s bootServer, dir string, fw firmware) (t bootTimes, others float64, err error) {
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, "data")), os.RemoveAll(filepath.Join(dir, "dnsmasq.leases")), os.Mkdir(filepath.Join(dir, "data"), 0o755)); err != nil {
		return t, 0, err
	}
	var used []func() (time.Duration, int64)
	for _, p := range s.parts {
		cmd, err := p.start()
		if err != nil {
			return t, 0, err
		}
		defer func() { cmd.Process.Kill(); cmd.Wait() }()
		used = append(used, watch(cmd.Process.Pid))
	}
	// Let the node finish its initial search for other servers, as it would have in real use.
	time.Sleep(5 * time.Second)
	serial := filepath.Join(dir, "serial")
	if err := os.RemoveAll(serial); err != nil {
		return t, 0, err
	}
	if err := runAll("ip tuntap add dev tap0 mode tap", "ip link set tap0 master "+bootDevice+" up"); err != nil {
		return t, 0, err
	}
	defer runAll("ip link del tap0")
	card := "virtio-net-pci,netdev=n,bootindex=1,mac=" + bootCard
	args := []string{"-machine", "q35", "-accel", "tcg,thread=multi", "-cpu", "max", "-m", "512", "-display", "none", "-nographic", "-no-reboot", "-monitor", "none", "-serial", "file:" + serial,
		"-netdev", "tap,id=n,ifname=tap0,script=no,downscript=no", "-object", "rng-random,filename=/dev/urandom,id=r", "-device", "virtio-rng-pci,rng=r"}
	if fw.name == "uefi" {
		vars, err := os.ReadFile(ovmfVars)
		if err != nil {
			return t, 0, err
		}
		mine := filepath.Join(dir, "vars.fd")
		if err := os.WriteFile(mine, vars, 0o600); err != nil {
			return t, 0, err
		}
		card += ",romfile=" // or the iPXE in QEMU's card would ask in place of the firmware
		args = append(args, "-drive", "if=pflash,format=raw,readonly=on,file="+ovmfCode, "-drive", "if=pflash,format=raw,file="+mine, "-fw_cfg", "name=opt/org.tianocore/"+fw.unusedPXE+",string=n")
	}
	machine := exec.Command("qemu-system-x86_64", append(args, "-device", card)...)
	var said bytes.Buffer
	machine.Stdout, machine.Stderr = &said, &said
	machine.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	before, begin := busy(), time.Now()
	if err := machine.Start(); err != nil {
		return t, 0, err
	}
	for t.agent == 0 && time.Since(begin) < bootLimit {
		time.Sleep(20 * time.Millisecond)
		b, _ := os.ReadFile(serial) // it is not there at first
		now := time.Since(begin)
		if t.kernel == 0 && bytes.Contains(b, []byte("Linux version ")) {
			t.kernel = now
		}
		if agentRuns.Match(b) {
			t.agent = now
		}
	}
	after := busy()
	machine.Process.Kill()
	machine.Wait()
	if t.agent == 0 {
		b, _ := os.ReadFile(serial)
		return t, 0, fmt.Errorf("the agent did not run within %v: %s: %s", bootLimit, said.String(), b[max(0, len(b)-2000):])
	}
	own := machine.ProcessState.UserTime() + machine.ProcessState.SystemTime()
	for _, stop := range used {
		cpu, _ := stop()
		own += cpu
	}
	return t, max(0, float64(after.used-before.used-own)/float64(after.whole-before.whole)), nil
}
