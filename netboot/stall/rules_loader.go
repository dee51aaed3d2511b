package stall

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// loaderSilent finds a loader that does not start.
func (l evidence) loaderSilent() (event.Stall, bool) {
	last, ok := l.outcome()
	if !ok || last.Step != event.StepServed || !pxe.IsLoader(last.File) {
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
	why := "it does not start on this machine"
	hint := loaderHint(last.File)
	switch i := l.lastAt(event.StepAck, event.StepProxy, event.StepProxyAck); {
	case pxe.IsGRUB(last.File) && i >= 0 && l.seen[i].Step != event.StepAck:
		// GRUB 2.06 only sees the main server's reply, not the proxy's.
		why = "it asks the other DHCP server for its next file"
		hint = "have the other DHCP server name this node as the next server (siaddr; dnsmasq: dhcp-boot=,,ADDRESS), or let LPMOS assign addresses with mode dhcp"
	case pxe.PlatformOfFile(last.File) == "uefi":
		why = "did Secure Boot refuse it?"
	}
	text := fmt.Sprintf("loaded %s, then silent for %s: %s", last.File, event.Duration(l.since(last)), why)
	if again > 1 {
		text = fmt.Sprintf("loaded %s %d times without starting it: %s", last.File, again, why)
	}
	return event.Stall{ID: "loader-silent", Since: first.At, Text: text, Hint: hint}, true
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
	text := fmt.Sprintf("has an address and was told to load %s, but has not asked for it for %s", told.File, event.Duration(l.since(told)))
	if n > 1 {
		text = fmt.Sprintf("was told %d times in %s to load %s, but never asked for it", n, event.Duration(told.At.Sub(first.At)), told.File)
	}
	return event.Stall{ID: "loader-not-asked", Since: first.At, Text: text, Hint: notAskedHint(told)}, true
}

const hintEnrol = "enrol the certificate from lpmos firmware-ca in the firmware setup (TLS Auth Configuration, or the BMC's boot certificates page); with https_boot: tls_cert, enrol the issuing certificate authority instead"

// certificateRefused finds firmware that was shown the certificate and asked for nothing.
func (l evidence) certificateRefused() (event.Stall, bool) {
	if len(l.seen) == 0 || l.seen[len(l.seen)-1].Step != event.StepHello {
		return event.Stall{}, false
	}
	s := l.seen[len(l.seen)-1]
	if told, _ := l.dhcp(); l.since(s) < againTime || leavesToDisk(told) { // its request for none.efi is not recorded
		return event.Stall{}, false
	}
	return event.Stall{ID: "certificate-refused", Since: s.At, Text: "connected over HTTPS and hung up: its firmware does not trust the certificate",
		Hint: hintEnrol}, true
}

func notAskedHint(told event.Event) string {
	switch {
	case strings.HasPrefix(told.File, "https://"):
		// EDK2 does not even connect as long as no certificate is enrolled.
		return fmt.Sprintf("%s. Without a certificate, firmware does not even connect. If it is enrolled, open TCP port %d in this node's firewall, or boot over PXE", hintEnrol, pxe.HTTPSPort)
	case told.Stage == pxe.StageHTTP:
		return "many servers ship with firmware that only accepts HTTPS: set the TLS mode of HTTP boot to none in its setup, boot over PXE, or enable https_boot on this node. " +
			"If it accepts plain HTTP, open the boot port in this node's firewall"
	}
	return "its requests do not arrive: open UDP port 69 (TFTP) in this node's firewall; allowing DHCP is not enough. sudo lpmos doctor checks the rules"
}

// asksProxy reports whether such firmware comes to port 4011 to be told its boot file.
func asksProxy(s event.Event) bool { return s.Stage == pxe.StagePXE && s.Platform != "bios" }

func loaderHint(file string) string {
	switch {
	case pxe.IsShim(file) || file == pxe.LoaderGRUB || strings.HasPrefix(file, pxe.OwnLoaderDir):
		return "check its screen: does the firmware trust Microsoft's key for other systems (\"3rd party UEFI CA\")? If not, enable that key or disable Secure Boot"
	case file == pxe.LoaderGRUBARM64:
		return "restart it: over PXE it now gets " + pxe.LoaderShimARM64 + ", which is signed. If Secure Boot is off, check its screen"
	case pxe.PlatformOfFile(file) == "uefi":
		return "restart it: over PXE it now gets " + pxe.LoaderShim + ", which is signed. If Secure Boot is off, check its screen"
	}
	return "check its screen; try UEFI in the machine's setup, or a network card whose ROM is iPXE"
}

// loaderLoop finds a loader that is fetched again and again.
func (l evidence) loaderLoop() (event.Stall, bool) {
	if got := l.loads(); got.n >= loopTimes {
		first, last := got.first, got.last
		text := fmt.Sprintf("loaded %s %d times in %s and got no further: ", last.File, got.n, event.Duration(last.At.Sub(first.At)))
		if got.ipxe {
			hint := "another DHCP server tells iPXE to load iPXE: remove the boot file from its configuration, or make it recognise iPXE by its user class"
			if s, ok := l.last(event.StepElsewhere); ok {
				hint = "the DHCP server " + s.Server.String() + " answers iPXE, too: " + hint
			}
			return event.Stall{ID: "chainload-loop", Since: first.At, Text: text + "iPXE keeps loading itself", Hint: hint}, true
		}
		return event.Stall{ID: "loader-loop", Since: first.At, Text: text + "it does not start on this machine", Hint: loaderHint(last.File)}, true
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
		return event.Stall{ID: "wrong-platform", Since: bad.At, Text: fmt.Sprintf("its firmware is %s and the iPXE it runs is for %s", names[fw.Platform], names[bad.Platform]),
			Hint: "select either UEFI or BIOS in the firmware setup, and check that no other DHCP server hands out a loader"}, true
	}
	return event.Stall{ID: "wrong-platform", Since: bad.At, Text: fmt.Sprintf("asked for %s, a %s loader, with %s firmware", bad.File, names[pxe.PlatformOfFile(bad.File)], names[fw.Platform]),
		Hint: "another DHCP server or a fixed option 67 names that file for every machine: choose the file by option 93 there, or leave the boot file to LPMOS"}, true
}

func (l evidence) noLoader() (event.Stall, bool) {
	s, ok := l.dhcp()
	if !ok || s.End != event.EndNoLoader {
		return event.Stall{}, false
	}
	if s.Firmware == pxe.RaspberryPi {
		// It ignores offers without its own option 43, and then wants its own files.
		return event.Stall{ID: "no-loader", Since: s.At, Text: pxe.RaspberryPi + " cannot start any of this node's loaders",
			Hint: "put UEFI firmware or U-Boot on its SD card or USB disk; it then boots like any arm64 machine"}, true
	}
	return event.Stall{ID: "no-loader", Since: s.At, Text: "this node has no boot loader for " + s.Firmware,
		Hint: noLoaderHint(s.Firmware)}, true
}

func noLoaderHint(firmware string) string {
	if firmware == (pxe.Firmware{Stage: pxe.StagePXE, Platform: "uefi", CPU: "arm64"}).String() {
		return "this node was built without arm64 files: run lpmos boot-image build on a host where apt has arm64 packages"
	}
	return "LPMOS boots x86-64 (BIOS or UEFI) and arm64 (UEFI): choose another boot mode in the firmware setup, if there is one"
}
