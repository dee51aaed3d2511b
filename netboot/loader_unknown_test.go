package netboot

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

func newUnknownMachine(t *testing.T) *setup {
	s := newLoaderSetup(t, Decision{})
	delete(s.fleet.agents, macA)
	return s
}

func TestAnUnknownMachineGetsShimOnlyOnceItIsAdded(t *testing.T) {
	t.Parallel()
	const uefi, old, none = pxe.LoaderUEFI, pxe.LoaderUEFI2019, pxe.LoaderNone
	const arm64 = "PXEClient:Arch:00011:UNDI:003016"
	for name, c := range map[string]struct {
		firmware string
		boots    []string // what happens after each download
		want     []string // the offers, of which the last is made after the machine was added
	}{
		"Secure Boot":        {uefiPXE, []string{"", "", "", ""}, []string{uefi, uefi, none, none, pxe.LoaderShim}},
		"and a night passes": {uefiPXE, []string{"", "", "night", "", ""}, []string{uefi, uefi, none, uefi, none, pxe.LoaderShim}},
		"a reset":            {uefiPXE, []string{"", "dhcp initrd"}, []string{uefi, uefi, uefi}},
		"both builds hang":   {uefiPXE, []string{"dhcp", "dhcp", ""}, []string{uefi, old, none, pxe.LoaderShim}},
		"arm64":              {arm64, []string{"", ""}, []string{pxe.LoaderGRUBARM64, none, pxe.LoaderShimARM64}},
	} {
		s := newUnknownMachine(t)
		var got []string
		for _, steps := range c.boots {
			got = append(got, s.play(t, c.firmware, steps))
		}
		s.fleet.boots(macA, Decision{Action: pxe.BootAgent})
		if got = append(got, s.play(t, c.firmware, "")); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAnUnknownMachineGetsNoOtherShimUnlessTheNodeSaysSo(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.bring(LoaderFile{"ipxe-shim.efi", "aa"}, LoaderFile{"ipxe.efi", "bb"})
	delete(s.fleet.agents, macA)
	for range 4 {
		if got := s.play(t, uefiPXE, ""); strings.Contains(got, "shim") {
			t.Errorf("got %s, want no shim", got)
		}
	}
	// A signed iPXE may come from the NIC, or from another DHCP server.
	if script := s.get("GET", "/boot/"+s.path(macA)+"/script?mac="+macA+"&platform=efi").Body.String(); strings.Contains(script, "shim") {
		t.Errorf("got a script with shim:\n%s", script)
	}
	s.cfg.UEFILoader = bootloader.UEFILoaderShim
	if got := s.play(t, uefiPXE, ""); !strings.Contains(got, "shim") {
		t.Errorf("with uefi_loader: shim, got %s, want shim", got)
	}
}

func TestAnUnknownMachineThatNeedsShimIsShownForAnHour(t *testing.T) {
	t.Parallel()
	s := newUnknownMachine(t)
	expect := func(when, want string) {
		t.Helper()
		s.lookForStalls()
		if got, _ := s.events.Stall(macA); got.ID != want {
			t.Errorf("%s: got stall %+v, want %q", when, got, want)
		}
	}
	s.events.Add(event.Event{At: s.cfg.Now(), MAC: macA, Kind: event.KindTFTP, Step: event.StepServed, File: pxe.LoaderUEFI})
	s.loaders.Fetched(macA, pxe.LoaderUEFI, event.KindTFTP, s.cfg.Now())
	expect("at once", "")
	s.pass(time.Second)
	s.ask(t, packet{kind: discover})
	expect("when its OS asks for an address", "not-added")
	s.pass(59 * time.Minute)
	expect("after 59 minutes", "not-added")
	s.pass(time.Minute)
	expect("after an hour", "")
}
