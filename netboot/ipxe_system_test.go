//go:build system

package netboot

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// What each build of iPXE prints when it starts.
const (
	ipxeCurrent = `1\.21\.1\+git`
	ipxe2019    = `1\.0\.0\+git-20190125`
)

// kernelStarts is enough where the subject is the bootloader: the rest of the boot takes as long again.
const kernelStarts = "Linux version"

// newIPXESetup is a node with the real boot files, which tells macA what to boot.
func newIPXESetup(t *testing.T, mode Mode, action pxe.Action) *setup {
	s := newSetup(t, mode)
	s.cfg.Files = realFiles(t)
	s.cfg.Now = time.Now
	s.fleet.boots(macA, Decision{Action: action, Reason: "the test says so"})
	return s
}

// The autoexec script follows the URL that DHCP gives, and only without one the stub that has no boot path.
func TestRealFirmwareStartsThroughAutoexec(t *testing.T) {
	const namesOurFile = "--dhcp-boot=snponly.efi,,10.77.0.1"
	for _, c := range []struct {
		name     string
		mode     Mode
		dnsmasq  []string
		unheard  bool // the node gets no DHCP requests
		second   bool // ipxe.efi, which drives every NIC, on the second NIC
		wantStub bool
	}{
		{name: "dhcp", mode: ModeDHCP},
		{name: "second NIC", mode: ModeDHCP, second: true},
		{name: "proxy", mode: ModeProxy},
		{name: "another server names our file", mode: ModeProxy, dnsmasq: []string{namesOurFile}},
		{name: "only another server responds", mode: ModeProxy, dnsmasq: []string{namesOurFile}, unheard: true, wantStub: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newIPXESetup(t, c.mode, pxe.BootLocal)
			nic := "net0"
			if c.second {
				s.cfg.UEFILoader = bootloader.UEFILoaderDrivers
				nic = "net1"
			}
			var stub atomic.Bool
			s.web = func(h http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == pxe.BootPath+scriptStub {
						stub.Store(true)
					}
					h.ServeHTTP(w, r)
				})
			}
			if c.unheard {
				w.run("nft", "add table ip closed; add chain ip closed in { type filter hook input priority 0; }; add rule ip closed in udp dport { 67, 4011 } drop")
				t.Cleanup(func() { w.run("nft", "delete table ip closed") })
			}
			w.start(s)
			if c.mode == ModeProxy {
				startDnsmasq(t, w, "dnsmasq", c.dnsmasq...)
			}
			defer s.logBoot(t, macA, time.Now())
			console, _ := w.power(qemu{uefi: true, second: c.second, mac: macA, disk: uefiDisk(t, qemu{})})
			awaitConsole(t, console, "LPMOS: booting from the local disk. the test says so")
			for _, want := range []string{ipxeCurrent, `Configuring \[dhcp\] \(` + nic} {
				if err := consoleSays(console, want); err != nil {
					t.Error(err)
				}
			}
			if c.second && consoleSays(console, `Configuring \[dhcp\] \(net0`) == nil {
				t.Error("iPXE ran DHCP on the NIC that the machine did not boot from")
			}
			if stub.Load() != c.wantStub {
				t.Errorf("requested the stub without a boot path: %v, want %v", stub.Load(), c.wantStub)
			}
		})
	}
}

// QEMU has no BIOS ROM but iPXE, so that ROM is told to load the file, which then runs on the ROM's UNDI driver.
func TestRealFirmwareStartsUndionly(t *testing.T) {
	for _, c := range []struct {
		name, file string
		action     pxe.Action
		console    string
	}{
		{"agent", pxe.LoaderBIOS, pxe.BootAgent, ipxeCurrent + ".*" + kernelStarts},
		{"disk", pxe.LoaderBIOS, pxe.BootLocal, ipxeCurrent + ".*OWN DISK BOOTED"},
		{"2019 agent", pxe.LoaderBIOS2019, pxe.BootAgent, ipxe2019 + ".*" + kernelStarts},
		{"2019 disk", pxe.LoaderBIOS2019, pxe.BootLocal, ipxe2019 + ".*OWN DISK BOOTED"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newIPXESetup(t, ModeDHCP, c.action)
			var loaded atomic.Bool
			s.web = func(h http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if strings.HasSuffix(r.URL.Path, scriptStub) && !loaded.Swap(true) {
						_, _ = fmt.Fprintf(w, "#!ipxe\nchain tftp://10.77.0.1/%s\n", c.file)
						return
					}
					h.ServeHTTP(w, r)
				})
			}
			w.start(s)
			defer s.logBoot(t, macA, time.Now())
			console, _ := w.power(qemu{rom: true, mac: macA, disk: biosDisk(t)})
			awaitConsole(t, console, "(?s)"+c.file+".*"+c.console)
		})
	}
}

func TestRealFirmwareStartsTheUEFIIPXEOf2019(t *testing.T) {
	if ranWithAGuest(t) {
		return
	}
	w := newEthernet(t)
	s := newIPXESetup(t, ModeDHCP, pxe.BootAgent)
	// This is also what the boot image of an earlier release has.
	s.cfg.Files.ByName[pxe.LoaderUEFI] = s.cfg.Files.ByName[pxe.LoaderUEFI2019]
	delete(s.cfg.Files.ByName, pxe.LoaderUEFI2019)
	w.start(s)
	defer s.logBoot(t, macA, time.Now())
	console, _ := w.power(qemu{uefi: true, mac: macA, disk: uefiDisk(t, qemu{})})
	awaitConsole(t, console, "(?s)"+ipxe2019+".*"+kernelStarts)
}
