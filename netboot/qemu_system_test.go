//go:build system

package netboot

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

// assets is where make build puts the boot image.
const assets = "../images/bootimage/assets"

const ovmf = "/usr/share/OVMF/"

// Firmware of arm64 machines: EDK2, and U-Boot, which is unrelated to iPXE and EDK2.
const (
	aavmf = "/usr/share/AAVMF/"
	uboot = "/usr/lib/u-boot/qemu_arm64/u-boot.bin"
)

// diskStarts is OVMF's message when it boots the disk, by slot.
const (
	diskStarts      = `BdsDxe: starting Boot[0-9A-F]+ "[^"]*" from PciRoot\(0x0\)/Pci\(0x4,0x0\)`
	diskStartsARM64 = `BdsDxe: starting Boot[0-9A-F]+ "[^"]*" from PciRoot\(0x0\)/Pci\(0x3,0x0\)`
)

// qemu is a machine with one network card and one disk.
type qemu struct {
	uefi   bool
	arm64  bool
	uboot  bool   // an arm64 machine with U-Boot
	secure bool   // Secure Boot with Microsoft's keys, as machines are sold
	other  bool   // and with the key of Debian's package ovmf in place of those
	http   bool   // the firmware boots over HTTP and not by PXE
	trusts string // file with the certificates that it trusts over HTTPS
	rom    bool   // keep QEMU's iPXE in the card; without it the firmware's own PXE asks
	again  bool   // reboots when told to instead of exiting
	second bool   // the card is the second one, after one without a network
	card   string // QEMU's name of its model; virtio-net-pci when empty
	at     string // process of the host whose bridge br0 it is on; empty: the node's
	disk   string // raw image
	memory int    // megabytes; 512 when 0
	mac    string
}

// ranWithAGuest is ranIsolated for a test that runs one guest at a time.
func ranWithAGuest(t *testing.T) bool {
	t.Helper()
	if ranIsolated(t) {
		return true
	}
	testkit.Guests(t, 1)
	return false
}

// awaitGuest waits for a check to pass, for as long as the guest's console shows progress.
func awaitGuest(t testing.TB, console string, check func() error) {
	t.Helper()
	written := func() int64 {
		info, err := os.Stat(console)
		if err != nil {
			return 0
		}
		return info.Size()
	}
	// Firmware that looks for a server is silent for a minute on any host.
	passes(t, testkit.Wait{Patience: testkit.Patience + time.Minute, Every: 50 * time.Millisecond, Progress: written}, check)
}

func awaitConsole(t testing.TB, console, pattern string) {
	t.Helper()
	awaitGuest(t, console, func() error { return consoleSays(console, pattern) })
}

// logBoot logs what the node has seen of a machine.
func (s *setup) logBoot(t *testing.T, mac string, begin time.Time) {
	for _, ev := range s.Events().Of(mac) {
		t.Logf("%7.3f s  %s", ev.At.Sub(begin).Seconds(), ev.Text)
	}
	t.Logf("%7.3f s  ended; %v", time.Since(begin).Seconds(), s.Stats())
}

func (w *ethernet) power(m qemu) (serial string, off func()) {
	w.t.Helper()
	dir := w.t.TempDir()
	serial = filepath.Join(dir, "serial.log")
	var there []string
	if m.at != "" {
		there = []string{"nsenter", "-t", m.at, "-n"}
	}
	run := func(args ...string) { w.t.Helper(); w.run(append(slices.Clip(there), args...)...) }
	run("ip", "tuntap", "add", "dev", "tap0", "mode", "tap")
	run("ip", "link", "set", "tap0", "master", "br0", "up")
	card := cmp.Or(m.card, "virtio-net-pci") + ",netdev=n,bootindex=1,mac=" + m.mac
	if !m.rom {
		card += ",romfile="
	}
	code, keys, chipset := "OVMF_CODE_4M.fd", "OVMF_VARS_4M.fd", "q35"
	if m.secure {
		// The variables can be written only in SMM, or anybody could switch it off.
		code, keys, chipset = "OVMF_CODE_4M.secboot.fd", "OVMF_VARS_4M.ms.fd", "q35,smm=on"
	}
	if m.other {
		keys = "OVMF_VARS_4M.snakeoil.fd"
	}
	program, cpu := "qemu-system-x86_64", testkit.GuestCPU
	if m.arm64 {
		// "max" has pointer authentication, which costs an emulator half of its speed.
		program, cpu, chipset = "qemu-system-aarch64", "cortex-a57", "virt"
	}
	testkit.Need(w.t, program)
	args := []string{
		"-machine", chipset, "-accel", "tcg,thread=multi", "-cpu", cpu, "-m", strconv.Itoa(cmp.Or(m.memory, 512)), "-display", "none",
		"-nographic", "-monitor", "none", "-serial", "file:" + serial,
		"-netdev", "tap,id=n,ifname=tap0,script=no,downscript=no", "-device", card,
		"-object", "rng-random,filename=/dev/urandom,id=r", "-device", "virtio-rng-pci,rng=r",
		"-drive", "if=none,id=d,format=raw,file=" + m.disk, "-device", "virtio-blk-pci,drive=d,bootindex=2",
	}
	if m.second {
		args = append(args, "-netdev", "hubport,id=none,hubid=0", "-device", "virtio-net-pci,netdev=none,romfile=,addr=8")
		args[slices.Index(args, card)] += ",addr=9"
	}
	if !m.again {
		args = append(args, "-no-reboot")
	}
	if m.uboot {
		testkit.Need(w.t, uboot)
		args = append(args, "-bios", uboot)
	}
	if m.uefi {
		code, keys := ovmf+code, ovmf+keys
		if m.arm64 {
			code, keys = aavmf+"AAVMF_CODE.fd", aavmf+"AAVMF_VARS.fd"
			if m.secure {
				keys = aavmf + "AAVMF_VARS.ms.fd"
			}
		}
		testkit.Need(w.t, code, keys)
		vars, err := os.ReadFile(keys)
		if err != nil {
			w.t.Fatal(err)
		}
		own := filepath.Join(dir, "vars.fd")
		if err := os.WriteFile(own, vars, 0o600); err != nil {
			w.t.Fatal(err)
		}
		args = append(args, "-drive", "if=pflash,format=raw,readonly=on,file="+code, "-drive", "if=pflash,format=raw,file="+own,
			// Without it OVMF tries PXE over IPv6 between the card and the disk,
			// and waits 68 s for a DHCPv6 server that is not there.
			"-fw_cfg", "name=opt/org.tianocore/IPv6PXESupport,string=n",
			// The same goes for HTTP boot over IPv6.
			"-fw_cfg", "name=opt/org.tianocore/IPv6Support,string=n")
		if m.secure && !m.arm64 {
			args = append(args, "-global", "driver=cfi.pflash01,property=secure,value=on", "-global", "ICH9-LPC.disable_s3=1")
		}
		if m.trusts != "" {
			args = append(args, "-fw_cfg", "name=etc/edk2/https/cacerts,file="+m.trusts)
		}
		if m.http {
			args = append(args, "-fw_cfg", "name=opt/org.tianocore/IPv4PXESupport,string=n")
		}
	}
	args = append(append(slices.Clip(there), program), args...)
	cmd := exec.Command(args[0], args[1:]...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	off = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
		run("ip", "link", "del", "tap0")
	})
	w.t.Cleanup(func() {
		off()
		if w.t.Failed() {
			b, _ := os.ReadFile(serial)
			w.t.Logf("qemu: %s\nserial console:\n%s", out.String(), b)
		}
	})
	return serial, off
}

// biosDisk is a disk whose boot sector writes a word to the serial port.
func biosDisk(t testing.TB) string {
	sector := make([]byte, 1<<20)
	code := []byte{
		0x31, 0xc0, 0x8e, 0xd8, // ds = 0
		0xba, 0xf8, 0x03, // dx = the serial port
		0xbe, 0x15, 0x7c, // si = the text
		0xac, 0x84, 0xc0, 0x74, 0x03, 0xee, 0xeb, 0xf8, // write it to the NUL
		0xf4, 0xeb, 0xfd, // halt
	}
	copy(sector, append(code, "OWN DISK BOOTED\r\n\x00"...))
	sector[510], sector[511] = 0x55, 0xaa
	path := filepath.Join(t.TempDir(), "disk.raw")
	if err := os.WriteFile(path, sector, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// uefiDisk is a disk with an EFI program to start: iPXE, because it is there, or shim,
// because it is signed, or there for arm64.
func uefiDisk(t testing.TB, m qemu) string {
	testkit.Need(t, "mkfs.vfat", "mmd", "mcopy")
	program, name := "/usr/lib/ipxe/ipxe.efi", "BOOTX64.EFI"
	switch {
	case m.arm64:
		program, name = filepath.Join(assets, pxe.LoaderShimARM64), "BOOTAA64.EFI"
	case m.secure:
		program = filepath.Join(assets, pxe.LoaderShim)
	}
	path := filepath.Join(t.TempDir(), "disk.raw")
	for _, args := range [][]string{
		{"truncate", "-s", "64M", path},
		{"mkfs.vfat", "-F", "32", path},
		{"mmd", "-i", path, "::/EFI", "::/EFI/BOOT"},
		{"mcopy", "-i", path, program, "::/EFI/BOOT/" + name},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v %s", strings.Join(args, " "), err, out)
		}
	}
	return path
}

func realFiles(t testing.TB, more ...string) *bootfile.Files {
	t.Helper()
	fsys := fstest.MapFS{}
	for name, path := range map[string]string{
		pxe.LoaderShim: filepath.Join(assets, pxe.LoaderShim), pxe.LoaderGRUB + ".zst": filepath.Join(assets, pxe.LoaderGRUB+".zst"),
		pxe.FileStub: filepath.Join(assets, pxe.FileStub), pxe.FileKernel: filepath.Join(assets, pxe.FileKernel), pxe.FileInitrd: filepath.Join(assets, pxe.FileInitrd),
		pxe.LoaderShimARM64: filepath.Join(assets, pxe.LoaderShimARM64), pxe.LoaderGRUBARM64 + ".zst": filepath.Join(assets, pxe.LoaderGRUBARM64+".zst"),
		pxe.FileKernelARM64 + ".zst": filepath.Join(assets, pxe.FileKernelARM64+".zst"), pxe.FileInitrdARM64: filepath.Join(assets, pxe.FileInitrdARM64),
	} {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		fsys[name] = &fstest.MapFile{Data: b}
	}
	moreFiles(t, fsys, pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderBIOS2019, pxe.LoaderUEFI2019)
	moreFiles(t, fsys, more...)
	f, err := bootfile.LoadFiles(fsys)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// agentSays is the agent's message that it drives the card it booted from.
const agentSays = `network: \S+ has address 10\.7[79]\.0\.\d+`

func TestRealFirmware(t *testing.T) {
	for _, c := range []struct {
		name    string
		machine qemu
		mode    Mode
		action  pxe.Action
		noRA    bool
		story   []string // events, in this order
		serial  string
	}{
		{"bios with iPXE in ROM starts the agent", qemu{rom: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"is booting the agent", "is downloading vmlinuz", "is downloading initrd"}, agentSays},
		{"bios with iPXE in ROM boots its disk", qemu{rom: true}, ModeDHCP, pxe.BootLocal, false,
			[]string{"is booting from the local disk"}, "OWN DISK BOOTED"},
		{"uefi over TFTP starts the agent", qemu{uefi: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"boot file snponly.efi", "downloaded snponly.efi over TFTP", "is booting the agent", "is downloading vmlinuz", "is downloading initrd"}, agentSays},
		{"uefi over TFTP boots its disk", qemu{uefi: true}, ModeDHCP, pxe.BootLocal, false,
			[]string{"downloaded snponly.efi over TFTP", "is booting from the local disk"}, diskStarts},
		{"uefi with iPXE in ROM starts the agent", qemu{uefi: true, rom: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"is booting the agent", "is downloading vmlinuz", "is downloading initrd"}, agentSays},
		{"uefi with iPXE in ROM boots its disk", qemu{uefi: true, rom: true}, ModeDHCP, pxe.BootLocal, false,
			[]string{"is booting from the local disk"}, diskStarts},
		{"uefi without router advertisement", qemu{uefi: true}, ModeDHCP, pxe.BootAgent, true,
			[]string{"downloaded snponly.efi over TFTP", "is booting the agent"}, ""},
		{"uefi over HTTP starts the agent", qemu{uefi: true, http: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"HTTP boot firmware", "boot file http", "is downloading snponly.efi", "is booting the agent", "is downloading vmlinuz", "is downloading initrd"}, agentSays},
		{"uefi over HTTPS starts the agent", qemu{uefi: true, http: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"boot file https://10.77.0.1/boot/agent.efi", "is booting the agent", "downloaded agent.efi over HTTPS"}, agentSays},
		{"uefi over HTTPS boots its disk", qemu{uefi: true, http: true}, ModeDHCP, pxe.BootLocal, false,
			[]string{"boot file https://10.77.0.1/boot/none.efi", "connected over HTTPS"}, diskStarts},
		{"uefi over HTTPS waits where it is held", qemu{uefi: true, http: true}, ModeDHCP, pxe.BootHold, false,
			[]string{"boot file https://10.77.0.1/boot/snponly.efi", "downloaded snponly.efi over HTTPS", "is on hold"}, "LPMOS: HELD"},
		{"uefi over HTTPS beside dnsmasq", qemu{uefi: true, http: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"downloaded agent.efi over HTTPS"}, agentSays},
		{"secure boot starts the agent", qemu{uefi: true, secure: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"downloaded snponly.efi over TFTP", "possibly because of Secure Boot", "downloaded shimx64.efi over TFTP", "downloaded grubx64.efi over TFTP", "is booting the agent", "downloaded vmlinuz over TFTP", "downloaded initrd over TFTP"}, agentSays},
		{"secure boot waits where it is held", qemu{uefi: true, secure: true}, ModeDHCP, pxe.BootHold, false,
			[]string{"downloaded grubx64.efi over TFTP", "is on hold", "is on hold"}, "LPMOS: HELD"},
		{"secure boot boots its disk", qemu{uefi: true, secure: true}, ModeDHCP, pxe.BootLocal, false,
			[]string{"downloaded snponly.efi over TFTP", "possibly because of Secure Boot", "PXE firmware received address 10.77.0.100 and the boot file none.efi"}, diskStarts},
		{"an e1000 under bios starts the agent", qemu{rom: true, card: "e1000"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"an e1000e under bios starts the agent", qemu{rom: true, card: "e1000e"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"an rtl8139 under bios starts the agent", qemu{rom: true, card: "rtl8139"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"a vmxnet3 under bios starts the agent", qemu{rom: true, card: "vmxnet3"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"an e1000 under uefi starts the agent", qemu{uefi: true, rom: true, card: "e1000"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"an e1000e under uefi starts the agent", qemu{uefi: true, rom: true, card: "e1000e"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"an rtl8139 under uefi starts the agent", qemu{uefi: true, rom: true, card: "rtl8139"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"a vmxnet3 under uefi starts the agent", qemu{uefi: true, rom: true, card: "vmxnet3"}, ModeDHCP, pxe.BootAgent, false, []string{"is booting the agent"}, agentSays},
		{"bios beside dnsmasq", qemu{rom: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"is booting the agent", "is downloading initrd"}, agentSays},
		{"uefi beside dnsmasq", qemu{uefi: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"downloaded snponly.efi over TFTP", "is booting the agent", "is downloading initrd"}, agentSays},
		{"secure boot beside dnsmasq", qemu{uefi: true, secure: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"downloaded grubx64.efi over TFTP", "is booting the agent", "downloaded initrd over TFTP"}, agentSays},
		{"secure boot boots its disk beside dnsmasq", qemu{uefi: true, secure: true}, ModeProxy, pxe.BootLocal, false,
			[]string{"possibly because of Secure Boot", "boot file none.efi"}, diskStarts},
		{"bios behind a relay", qemu{rom: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"received address 10.79.0.100", "is booting the agent", "is downloading initrd"}, agentSays},
		{"uefi behind a relay", qemu{uefi: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"received address 10.79.0.100", "downloaded snponly.efi over TFTP", "is booting the agent", "is downloading initrd"}, agentSays},
		{"bios beside Kea", qemu{rom: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"is booting the agent", "is downloading initrd"}, agentSays},
		{"uefi beside Kea", qemu{uefi: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"downloaded snponly.efi over TFTP", "is booting the agent", "is downloading initrd"}, agentSays},
		{"arm64 starts the agent", qemu{uefi: true, arm64: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"boot file grubaa64.efi", "downloaded grubaa64.efi over TFTP", "is booting the agent", "downloaded vmlinuz-arm64 over TFTP", "downloaded initrd-arm64 over TFTP"}, agentSays},
		{"arm64 under secure boot starts the agent", qemu{uefi: true, arm64: true, secure: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"downloaded grubaa64.efi over TFTP", "possibly because of Secure Boot", "downloaded shimaa64.efi over TFTP", "downloaded grubaa64.efi over TFTP", "is booting the agent", "downloaded vmlinuz-arm64 over TFTP", "downloaded initrd-arm64 over TFTP"}, agentSays},
		{"arm64 waits where it is held", qemu{uefi: true, arm64: true}, ModeDHCP, pxe.BootHold, false,
			[]string{"downloaded grubaa64.efi over TFTP", "is on hold"}, "LPMOS: HELD"},
		{"arm64 boots its disk", qemu{uefi: true, arm64: true}, ModeDHCP, pxe.BootLocal, false,
			// After PXE it tries HTTP boot, which gets nothing either.
			[]string{"PXE firmware received address 10.77.0.100 and the boot file none.efi", "HTTP boot firmware received address 10.77.0.100 and the boot file http://10.77.0.1/boot/none.efi"}, diskStartsARM64},
		{"arm64 beside dnsmasq that names this node", qemu{uefi: true, arm64: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"downloaded grubaa64.efi over TFTP", "is booting the agent", "downloaded initrd-arm64 over TFTP"}, agentSays},
		{"arm64 beside dnsmasq", qemu{uefi: true, arm64: true}, ModeProxy, pxe.BootAgent, false,
			[]string{"downloaded grubaa64.efi over TFTP", "is booting the agent"}, ""},
		{"U-Boot starts the agent", qemu{arm64: true, uboot: true}, ModeDHCP, pxe.BootAgent, false,
			[]string{"downloaded grubaa64.efi over TFTP", "is booting the agent", "downloaded vmlinuz-arm64 over TFTP", "downloaded initrd-arm64 over TFTP"}, agentSays},
	} {
		t.Run(c.name, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newSetup(t, c.mode)
			if strings.HasSuffix(c.name, "relay") {
				s = newSetupOf(t, c.mode, []string{"10.77.0.1/24"}, behind)
			}
			s.cfg.Files = realFiles(t)
			s.cfg.NoRouterAdverts = c.noRA
			s.cfg.Pin = strings.Repeat("ab", 32) // or the agent stops before it has an address
			s.cfg.Now = time.Now
			s.fleet.boots(macA, Decision{Action: c.action, Reason: "the test says so"})
			if strings.Contains(c.name, "HTTPS") {
				s.cfg.HTTPSHost = netip.Addr.String
				c.machine.trusts = w.secure(s)
			}
			w.start(s)
			switch {
			case strings.HasSuffix(c.name, "relay"):
				r := w.router("10.77.0.3/24")
				for _, args := range []string{"link add br0 type bridge stp_state 0 forward_delay 0", "address add 10.79.0.1/24 dev br0", "link set br0 up"} {
					w.run(append([]string{"nsenter", "-t", r, "-n", "ip"}, strings.Fields(args)...)...)
				}
				w.relay(r, "br0")
				c.machine.at = r
			case strings.HasSuffix(c.name, "Kea"):
				startKea(t, w)
			case strings.HasSuffix(c.name, "names this node"):
				// Debian 12's GRUB needed this: it asks for its files where the server of its address says (siaddr).
				startDnsmasq(t, w, "dnsmasq", "--dhcp-boot=,,10.77.0.1")
			case c.mode == ModeProxy:
				startDnsmasq(t, w, "dnsmasq")
			}
			c.machine.mac, c.machine.disk = macA, biosDisk(t)
			if c.machine.uefi {
				c.machine.disk = uefiDisk(t, c.machine)
			}
			mac := macA
			if c.machine.uboot {
				mac = "52:52:52:52:52:52" // the emulated board's own, whatever card it has
				c.machine.mac = mac
				s.fleet.boots(mac, Decision{Action: c.action, Reason: "the test says so"})
			}
			defer s.logBoot(t, mac, time.Now())
			console, off := w.power(c.machine)
			if c.machine.secure {
				// The firmware refuses iPXE and looks for nothing more; the next time it is
				// given what it starts.
				awaitConsole(t, console, "Boot.*PXE.*Access Denied")
				off()
				console, _ = w.power(c.machine)
			}
			awaitGuest(t, console, func() error {
				rest := s.Events().Of(mac)
				for _, want := range c.story {
					i := 0
					for i < len(rest) && !strings.Contains(rest[i].Text, want) {
						i++
					}
					if i == len(rest) {
						return fmt.Errorf("not seen: %q", want)
					}
					rest = rest[i+1:]
				}
				return consoleSays(console, c.serial)
			})
			if c.machine.uefi && !c.machine.rom && !c.machine.http && !c.machine.arm64 {
				ovmfWindow(t, s)
			}
		})
	}
}

func consoleSays(console, pattern string) error {
	b, err := os.ReadFile(console)
	if err == nil && !regexp.MustCompile(pattern).Match(b) {
		return fmt.Errorf("not on the console: %q", pattern)
	}
	return err
}

// ovmfWindow checks that OVMF fetched its loader in the windows it asks for (RFC 7440).
func ovmfWindow(t *testing.T, s *setup) {
	t.Helper()
	for _, ev := range s.Events().Of(macA) {
		if how := ev; how.Kind == event.KindTFTP && how.File == pxe.LoaderUEFI && how.Step == event.StepServed && how.Window == 4 && how.Block == tftp.MaxBlock {
			return
		}
	}
	t.Error("OVMF has not fetched its loader in windows of 4 blocks")
}

// A node that dies while it sends the kernel or the initramfs costs a machine that much
// time and no more: iPXE goes on to the next node.
func TestRealFirmwareGoesOnToAnotherNode(t *testing.T) {
	for _, file := range []string{pxe.FileKernel, pxe.FileInitrd} {
		t.Run(file, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			in := testInterface(ModeDHCP)
			s := newSetupAt(t, in, "10.77.0.1/24", &beside{self: "a", alive: []string{"a"}, urls: []string{"https://10.77.0.2:80"},
				share: lease.Share{Blocks: []lease.Block{{Range: in.Range}}, Heard: time.Now()}})
			s.cfg.Files = realFiles(t)
			s.cfg.Now = time.Now
			s.cfg.Pin = strings.Repeat("ab", 32)
			s.fleet.boots(macA, Decision{Action: pxe.BootAgent, Reason: "the test says so"})
			s.web = func(h http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if strings.HasSuffix(r.URL.Path, "/"+file) {
						w.Header().Set("Content-Length", "5000000")
						w.Write(make([]byte, 1000000))
						panic(http.ErrAbortHandler)
					}
					h.ServeHTTP(w, r)
				})
			}
			w.start(s)
			w.second("n2", "10.77.0.2/24")
			ln, err := net.Listen("tcp", "10.77.0.2:80")
			if err != nil {
				t.Fatal(err)
			}
			next := &http.Server{Handler: s.Handler()}
			go next.Serve(ln)
			t.Cleanup(func() { next.Close() })
			defer s.logBoot(t, macA, time.Now())
			console, _ := w.power(qemu{rom: true, mac: macA, disk: biosDisk(t)})
			for _, want := range []string{"trying the node at 10.77.0.2", agentSays} {
				awaitConsole(t, console, want)
			}
		})
	}
}

func TestRealFirmwareFromASinglePort(t *testing.T) {
	if ranWithAGuest(t) {
		return
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = realFiles(t)
	s.cfg.Now = time.Now
	s.cfg.TFTPSinglePort = true
	w.start(s)
	defer s.logBoot(t, macA, time.Now())
	console, _ := w.power(qemu{uefi: true, mac: macA, disk: uefiDisk(t, qemu{})})
	awaitGuest(t, console, func() error {
		if s.Stats()["tftp.sent"] == 0 {
			return fmt.Errorf("nothing was fetched: %v", s.Stats())
		}
		return nil
	})
	ovmfWindow(t, s)
}

// The rules were derived from how real firmware stalls.
func TestRealFirmwareStalls(t *testing.T) {
	for _, c := range []struct {
		name    string
		machine qemu
		id      string
	}{
		{"Secure Boot refuses the loader", qemu{uefi: true, secure: true}, "loader-silent"},
		{"Secure Boot on an unknown machine", qemu{uefi: true, secure: true}, "not-added"},
		{"an agent that no node answers", qemu{uefi: true}, "agent-never-spoke"},
		{"TFTP and HTTP are closed", qemu{uefi: true}, "loader-not-asked"},
		{"no certificate is enrolled", qemu{uefi: true, http: true}, "loader-not-asked"},
		{"another certificate is enrolled", qemu{uefi: true, http: true}, "certificate-refused"},
		{"too little memory", qemu{rom: true, memory: 128}, "too-little-memory"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newSetup(t, ModeDHCP)
			s.cfg.Files = realFiles(t)
			s.cfg.Now = time.Now
			if c.id != "not-added" { // a decision makes the machine known
				s.fleet.boots(macA, Decision{Action: pxe.BootAgent, Reason: "the test says so"})
			}
			switch {
			case c.machine.http:
				s.cfg.HTTPSHost = netip.Addr.String
				w.secure(s)
				if c.id == "certificate-refused" {
					other, _ := selfSigned(t, s.link.addr)
					c.machine.trusts = enrolled(t, other)
				}
			case c.id == "loader-not-asked":
				w.run("nft", "add table ip closed; add chain ip closed in { type filter hook input priority 0; }; add rule ip closed in udp dport 69 drop")
				// Otherwise OVMF falls back to HTTP boot, which can end the stall between two checks.
				w.run("nft", "add rule ip closed in tcp dport 80 drop")
				t.Cleanup(func() { w.run("nft", "delete table ip closed") })
			}
			w.start(s)
			c.machine.mac, c.machine.disk = macA, uefiDisk(t, c.machine)
			if c.machine.http || c.id == "loader-not-asked" {
				c.machine.disk = biosDisk(t) // UEFI cannot start it; the other's iPXE would netboot and end the stall
			}
			defer s.logBoot(t, macA, time.Now())
			console, _ := w.power(c.machine)
			awaitGuest(t, console, func() error {
				if found, ok := s.Events().Stall(macA); !ok || found.ID != c.id {
					return fmt.Errorf("named %q", found.ID)
				}
				return nil
			})
		})
	}
}
