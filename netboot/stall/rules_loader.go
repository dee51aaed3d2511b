package stall

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// notAdded finds an unknown machine that needs shim, which only known machines get.
func (l evidence) notAdded() (event.Stall, bool) {
	fetched := l.state.NeedsShim
	last, ok := l.lastOf(own)
	if _, isWrongFile := l.wrongPlatform(); fetched.IsZero() || !ok || isWrongFile {
		return event.Stall{}, false
	}
	got := l.loads()
	if got.ipxe || got.started { // so the firmware accepts unsigned bootloaders
		return event.Stall{}, false
	}
	hasMovedOn := last.Kind == event.KindDHCP && last.At.After(fetched) // to its OS, or to another network boot
	if l.now.Sub(fetched) < loaderTime && !hasMovedOn && got.n < 2 {
		return event.Stall{}, false
	}
	return event.Stall{ID: "not-added", Since: fetched,
		Text: "this unknown machine did not run its bootloader, probably because of Secure Boot",
		Hint: "to install it, run lpmos machine add NAME --mac " + last.MAC + " --bootloader shim, and then restart it"}, true
}

// loaderSilent finds a loader that does not start.
func (l evidence) loaderSilent() (event.Stall, bool) {
	last, ok := l.outcome()
	if !ok || last.Step != event.StepServed || !pxe.IsLoader(last.File) {
		return event.Stall{}, false
	}
	// Over a slow link, shim needs minutes to download GRUB, and a transfer has no events between its start and its end.
	newest := l.seen[l.lastAt(event.StepAsked, event.StepServed)]
	if newest.File != last.File {
		return event.Stall{}, false
	}
	again, first := 0, last
	if got := l.loads(); got.n > 0 {
		again, first = got.n, got.first
	}
	for _, s := range l.seen {
		if s.Stage == pxe.StageIPXE && !s.At.Before(last.At) {
			return event.Stall{}, false
		}
	}
	if l.since(last) < loaderTime && (again < 2 || l.since(last) < againTime) {
		return event.Stall{}, false
	}
	why := "the bootloader does not run on this machine"
	hint := l.loaderHint(last)
	if pxe.PlatformOfFile(last.File) == "uefi" {
		why = "Secure Boot may have blocked the bootloader"
	}
	told, ok := l.last(event.StepAck, event.StepProxy, event.StepProxyAck)
	if ok && told.Step != event.StepAck && pxe.IsGRUB(last.File) {
		// Debian 12's GRUB, which a boot image may still have, does not read the proxy's reply.
		why += ", or it requests its next file from the other DHCP server"
		hint += ". If lpmos boot-image show lists GRUB 2.06, rebuild the boot image from a mirror with Debian 13, " +
			"or set this node as the next server on the other DHCP server (siaddr; dnsmasq: dhcp-boot=,,ADDRESS)"
	}
	text := fmt.Sprintf("downloaded %s, then showed no activity for %s: %s", last.File, event.Duration(l.since(last)), why)
	if again > 1 {
		text = fmt.Sprintf("downloaded %s %d times without running it: %s", last.File, again, why)
	}
	return event.Stall{ID: "loader-silent", Since: first.At, Text: text, Hint: hint}, true
}

const hintIPXEStops = "check the console and the NIC's link. If iPXE hangs or resets this machine, choose another bootloader"

// ipxeSilent finds an iPXE that has started, and stops when it takes over the NIC from the firmware.
func (l evidence) ipxeSilent() (event.Stall, bool) {
	last, _ := l.lastOf(own)
	if last.Step != event.StepServed || !pxe.IsAutoexec(last.File) || l.since(last) < loaderTime {
		return event.Stall{}, false
	}
	text := "started iPXE, which has not requested an address after " + event.Duration(l.since(last))
	hint := "check the console and the NIC's link. If iPXE hangs, reboot the machine: " +
		"unless you have chosen a bootloader, the next PXE boot will use another one"
	return event.Stall{ID: "loader-silent", Since: last.At, Text: text, Hint: hint}, true
}

// loaderNotAsked finds firmware that never requests its boot file. It excuses machines that may have
// followed another server's boot file, and those that should boot their disk anyway.
func (l evidence) loaderNotAsked() (event.Stall, bool) {
	var told, first event.Event
	n, offered := 0, ""
	for _, s := range l.seen {
		firmware := s.Stage == pxe.StagePXE || s.Stage == pxe.StageHTTP
		switch {
		case !l.recent(s):
			continue
		case firmware && (s.Step == event.StepOffer || s.Step == event.StepProxy):
			offered = s.File
			continue
		case s.Step == event.StepBeside && asksProxy(s):
			continue // and is told on port 4011
		case s.Step == event.StepBeside:
			s.File = offered
		}
		if !firmware || s.File == "" || isNone(s.File) || s.Step != event.StepAck && s.Step != event.StepProxyAck && s.Step != event.StepBeside {
			n = 0 // it went on, or was told nothing
			continue
		}
		if n++; n == 1 {
			first = s
		}
		told = s
	}
	if n == 0 || l.since(first) < loaderAskTime || l.since(told) < stopTime || l.loads().n > 0 ||
		l.state.ToDisk || l.others.Boot && told.Step != event.StepProxyAck {
		return event.Stall{}, false
	}
	text := fmt.Sprintf("has an IP address and was offered %s, but has not requested the file after %s", told.File, event.Duration(l.since(told)))
	if n > 1 {
		text = fmt.Sprintf("received %d offers in %s for boot file %s, but never requested the file", n, event.Duration(told.At.Sub(first.At)), told.File)
	}
	return event.Stall{ID: "loader-not-asked", Since: first.At, Text: text, Hint: notAskedHint(told)}, true
}

const hintEnrol = "enroll the certificate from lpmos firmware-ca in the firmware setup (TLS Auth Configuration, or the BMC's boot certificates page); with https_boot: tls_cert, enroll the issuing CA instead"

// certificateRefused finds firmware that was shown the certificate and asked for nothing.
func (l evidence) certificateRefused() (event.Stall, bool) {
	if len(l.seen) == 0 || l.seen[len(l.seen)-1].Step != event.StepHello {
		return event.Stall{}, false
	}
	s := l.seen[len(l.seen)-1]
	if told, _ := l.dhcp(); l.since(s) < againTime || leavesToDisk(told) { // its request for none.efi is not recorded
		return event.Stall{}, false
	}
	return event.Stall{ID: "certificate-refused", Since: s.At, Text: "connected over HTTPS, then disconnected: the firmware does not trust the certificate",
		Hint: hintEnrol}, true
}

func notAskedHint(told event.Event) string {
	switch {
	case strings.HasPrefix(told.File, "https://"):
		// EDK2 does not even connect as long as no certificate is enrolled.
		return fmt.Sprintf("%s. The firmware will not connect without a certificate. If it is already enrolled, open TCP port %d in this node's firewall, or boot over PXE", hintEnrol, pxe.HTTPSPort)
	case told.Stage == pxe.StageHTTP:
		return "many servers ship with firmware that only accepts HTTPS: set the HTTP boot TLS mode to none in the firmware setup, boot over PXE, or enable https_boot on this node. " +
			"If the firmware accepts plain HTTP, open the boot port in this node's firewall"
	}
	return "TFTP requests are not reaching this node: open UDP port 69 in its firewall, in addition to the DHCP ports. Run sudo lpmos doctor to check the rules"
}

// asksProxy reports whether such firmware comes to port 4011 to be told its boot file.
func asksProxy(s event.Event) bool { return s.Stage == pxe.StagePXE && s.Platform != "bios" }

func (l evidence) loaderHint(served event.Event) string {
	told, _ := l.last(event.StepAck)
	file := served.File
	isAfterShim := file == pxe.LoaderGRUB && told.File != file // over IPv6, GRUB is offered without shim at first
	switch {
	case pxe.IsShim(file) || isAfterShim || strings.HasPrefix(file, pxe.OwnLoaderDir):
		return "check the console. If the firmware does not trust Microsoft's \"3rd party UEFI CA\", enable that CA or disable Secure Boot"
	case file == pxe.LoaderGRUBARM64:
		return "reboot the machine: the next PXE boot will use the signed " + pxe.LoaderShimARM64 + ". If Secure Boot is off, check the console"
	case pxe.PlatformOfFile(file) == "uefi":
		return "reboot the machine: the next PXE boot will use the signed " + pxe.LoaderShim + ". If Secure Boot is off, check the console"
	}
	return "check the console; try UEFI mode in the firmware setup, or a NIC with an iPXE ROM"
}

// loaderLoop finds a loader that is fetched again and again.
func (l evidence) loaderLoop() (event.Stall, bool) {
	if got := l.loads(); got.n >= loopTimes {
		first, last := got.first, got.last
		text := fmt.Sprintf("downloaded %s %d times in %s without making progress: ", last.File, got.n, event.Duration(last.At.Sub(first.At)))
		if got.ipxe {
			hint := "another DHCP server is chainloading iPXE from iPXE: remove the boot file from its configuration, or configure it to detect the iPXE user class"
			if s, ok := l.last(event.StepElsewhere); ok {
				hint = "DHCP server " + s.Server.String() + " also responds to iPXE; " + hint
			}
			return event.Stall{ID: "chainload-loop", Since: first.At, Text: text + "iPXE keeps loading itself", Hint: hint}, true
		}
		if got.started {
			return event.Stall{ID: "loader-loop", Since: first.At, Text: text + "iPXE starts, but requests no address", Hint: hintIPXEStops}, true
		}
		return event.Stall{ID: "loader-loop", Since: first.At, Text: text + "the bootloader does not run on this machine", Hint: l.loaderHint(last)}, true
	}
	return event.Stall{}, false
}

// wrongPlatform finds a loader that cannot run on the firmware which asks for it.
func (l evidence) wrongPlatform() (event.Stall, bool) {
	fw := event.Event{}
	var bad event.Event
	for _, s := range l.seen {
		file := pxe.PlatformOfFile(s.File)
		switch {
		case s.Stage == pxe.StagePXE || s.Stage == pxe.StageHTTP:
			fw, bad = s, event.Event{} // a new boot
		case fw.Platform == "" || bad.Step != "":
		case s.Stage == pxe.StageIPXE && s.Platform != "" && s.Platform != fw.Platform:
			bad = s
		case file != "" && file != fw.Platform && (s.Step == event.StepAsked || s.Step == event.StepMissing || s.Step == event.StepServed):
			bad = s
		}
		if s.Step == event.StepServed && pxe.IsKernel(s.File) {
			bad = event.Event{} // it went on anyway
		}
	}
	if bad.Step == "" {
		return event.Stall{}, false
	}
	names := map[string]string{"bios": "BIOS", "uefi": "UEFI"}
	if bad.Stage == pxe.StageIPXE {
		return event.Stall{ID: "wrong-platform", Since: bad.At, Text: fmt.Sprintf("the firmware is %s, but it is running an iPXE build for %s", names[fw.Platform], names[bad.Platform]),
			Hint: "select either UEFI or BIOS in the firmware setup, and check that no other DHCP server offers a bootloader"}, true
	}
	return event.Stall{ID: "wrong-platform", Since: bad.At, Text: fmt.Sprintf("requested %s, a %s bootloader, but has %s firmware", bad.File, names[pxe.PlatformOfFile(bad.File)], names[fw.Platform]),
		Hint: "another DHCP server or a static option 67 sends this filename to every machine: configure that server to select the file by option 93, or let LPMOS set the boot file"}, true
}

func (l evidence) noLoader() (event.Stall, bool) {
	s, ok := l.dhcp()
	if !ok || s.End != event.EndNoLoader {
		return event.Stall{}, false
	}
	if s.Firmware == pxe.RaspberryPi {
		// It ignores offers without its own option 43, and then wants its own files.
		return event.Stall{ID: "no-loader", Since: s.At, Text: pxe.RaspberryPi + " cannot run any of this node's bootloaders",
			Hint: "install UEFI firmware or U-Boot on the SD card or USB disk so that the Raspberry Pi boots like other arm64 machines"}, true
	}
	return event.Stall{ID: "no-loader", Since: s.At, Text: "this node has no bootloader for " + s.Firmware,
		Hint: noLoaderHint(s.Firmware)}, true
}

// notOverIPv6 finds a machine that was refused its boot file, and has not been given a script by another boot entry.
func (l evidence) notOverIPv6() (event.Stall, bool) {
	s, _ := l.lastOf(netboots)
	if s.End != event.EndNotOverIPv6 {
		return event.Stall{}, false
	}
	first := s // firmware that tries all its entries again and again never pauses for long
	for _, e := range slices.Backward(l.seen) {
		if e.Step == event.StepScript {
			break
		}
		if e.End == event.EndNotOverIPv6 && l.recent(e) {
			first = e
		}
	}
	if l.since(first) < loaderTime {
		return event.Stall{}, false
	}
	return event.Stall{ID: "not-over-ipv6", Since: first.At, Text: s.Text, Hint: s.Hint}, true
}

func noLoaderHint(firmware string) string {
	if firmware == (pxe.Firmware{Stage: pxe.StagePXE, Platform: "uefi", CPU: "arm64"}).String() {
		return "this node was built without arm64 files: run lpmos boot-image build on a host where apt has arm64 packages"
	}
	return "LPMOS supports x86-64 (BIOS or UEFI) and arm64 (UEFI): select another boot mode in the firmware setup, if available"
}
