package netboot

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

const (
	uefiPXE = "PXEClient:Arch:00007:UNDI:003016"
	biosPXE = "PXEClient:Arch:00000:UNDI:002001"
)

// newLoaderSetup has both builds of iPXE.
func newLoaderSetup(t *testing.T, d Decision) *setup {
	s := newSetup(t, ModeDHCP)
	s.cfg.Files.ByName[pxe.LoaderUEFI2019] = s.cfg.Files.ByName[pxe.LoaderUEFI]
	s.cfg.Files.ByName[pxe.LoaderBIOS2019] = s.cfg.Files.ByName[pxe.LoaderBIOS]
	s.fleet.boots(macA, d)
	return s
}

// play lets firmware fetch what it is offered, and returns that file. Then the steps happen.
func (s *setup) play(t *testing.T, firmware, steps string) string {
	t.Helper()
	reply, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte(firmware)}})
	s.loaders.Fetched(macA, reply.BootFileName, event.KindTFTP, s.cfg.Now())
	s.pass(time.Second)
	for step := range strings.FieldsSeq(steps) {
		switch step {
		case "dhcp":
			s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte(firmware), 77: []byte("iPXE"), 175: {19, 1, 1}}})
		case "autoexec":
			client := netip.MustParseAddrPort("10.77.0.100:2000")
			s.events.SetAddr(macA, client.Addr())
			files := &tftpFiles{events: s.events, loaders: &s.loaders, stats: &counters{}, now: s.cfg.Now}
			files.report(tftp.Report{Client: client, File: "/" + pxe.FileAutoexec, End: tftp.Running})
		case "unanswered":
			noteIPXE(&s.loaders, Machine{MAC: macA, Firmware: pxe.Firmware{Stage: pxe.StageIPXE}})
		case "peer-dhcp":
			offer := event.Event{At: s.cfg.Now(), Kind: event.KindDHCP, Step: event.StepOffer, Stage: pxe.StageIPXE}
			s.loaders.Elsewhere = func(string) []event.Event { return []event.Event{offer} }
		case "power-off":
			d := s.fleet.Decide(t.Context(), Machine{MAC: macA})
			d.StoppedAt = s.cfg.Now()
			s.fleet.boots(macA, d)
		case "night":
			s.pass(12 * time.Hour)
		case "initrd":
			s.loaders.Fetched(macA, pxe.FileInitrd, event.KindHTTP, s.cfg.Now())
		case "outage":
			s.loaders.ExcuseAll()
		case "peer":
			served := event.Event{At: s.cfg.Now(), Kind: event.KindHTTP, Step: event.StepServed}
			s.loaders.Elsewhere = func(string) []event.Event { return []event.Event{served} }
		}
	}
	s.pass(time.Minute)
	return reply.BootFileName
}

func TestAFailedBootloaderIsFollowedByAnother(t *testing.T) {
	t.Parallel()
	const uefi, old, shim, bios, oldBIOS = pxe.LoaderUEFI, pxe.LoaderUEFI2019, pxe.LoaderShim, pxe.LoaderBIOS, pxe.LoaderBIOS2019
	agent, disk := Decision{Action: pxe.BootAgent}, Decision{Action: pxe.BootLocal, Keeps2019: true}
	for name, c := range map[string]struct {
		d        Decision
		firmware string
		boots    []string // what happens after each download
		want     []string // the offers
	}{
		"it works":                 {agent, uefiPXE, []string{"dhcp initrd"}, []string{uefi, uefi}},
		"it hangs":                 {agent, uefiPXE, []string{"dhcp", "dhcp initrd", "dhcp"}, []string{uefi, old, old, shim}},
		"it hangs after autoexec":  {agent, uefiPXE, []string{"autoexec", "dhcp initrd"}, []string{uefi, old, old}},
		"and is reset much later":  {agent, uefiPXE, []string{"autoexec night"}, []string{uefi, old}},
		"installed, and both hang": {Decision{Action: pxe.BootLocal}, uefiPXE, []string{"autoexec", ""}, []string{uefi, old, pxe.LoaderNone}},
		"LPMOS interrupts it":      {agent, uefiPXE, []string{"dhcp power-off", "dhcp"}, []string{uefi, uefi, old}},
		"LPMOS ends its hang":      {agent, uefiPXE, []string{"dhcp night power-off"}, []string{uefi, old}},
		"autoexec, then it works":  {agent, uefiPXE, []string{"autoexec dhcp initrd"}, []string{uefi, uefi}},
		"autoexec, then an outage": {agent, uefiPXE, []string{"autoexec outage"}, []string{uefi, uefi}},
		"autoexec, a dead peer":    {agent, uefiPXE, []string{"autoexec unanswered", "autoexec peer-dhcp"}, []string{uefi, uefi, uefi}},
		"nothing starts":           {agent, uefiPXE, []string{"", "", "", ""}, []string{uefi, shim, old, shim, uefi}},
		"a BIOS":                   {agent, biosPXE, []string{"", "dhcp", "dhcp"}, []string{bios, oldBIOS, bios, oldBIOS}},
		"another node serves it":   {agent, uefiPXE, []string{"dhcp peer"}, []string{uefi, uefi}},
		"this node's link is down": {agent, uefiPXE, []string{"dhcp outage"}, []string{uefi, uefi}},
		"from before the upgrade":  {disk, uefiPXE, []string{""}, []string{old, pxe.LoaderNone}},
		"the same under a BIOS":    {disk, biosPXE, []string{"dhcp"}, []string{oldBIOS, bios}},
		"the same, for the agent":  {Decision{Action: pxe.BootAgent, Keeps2019: true}, uefiPXE, nil, []string{uefi}},
		"an operator's choice":     {Decision{Action: pxe.BootAgent, Loader: bootloader.UEFILoaderIPXE2019}, uefiPXE, []string{""}, []string{old, old}},
		"both hang, and Secure Boot is known to be off": {Decision{Action: pxe.BootLocal, ReportedAt: time.Unix(1, 0)},
			uefiPXE, []string{"autoexec", "", ""}, []string{uefi, old, old, pxe.LoaderNone}},
		"saved by another node": {Decision{Action: pxe.BootAgent, Learned: bootloader.Learned{Seq: 1, Use: bootloader.UEFILoaderIPXE2019}},
			biosPXE, nil, []string{oldBIOS}},
		"the BMC reports Secure Boot": {Decision{Action: pxe.BootAgent, Learned: bootloader.Learned{Seq: 1, Use: bootloader.UEFILoaderShim}},
			uefiPXE, nil, []string{shim}},
		"the agent contradicts the BMC": {Decision{Action: pxe.BootAgent, ReportedAt: time.Unix(1, 0), Learned: bootloader.Learned{Seq: 1, Use: bootloader.UEFILoaderShim}},
			uefiPXE, nil, []string{uefi}},
	} {
		s := newLoaderSetup(t, c.d)
		var got []string
		for _, steps := range append(c.boots, "") {
			got = append(got, s.play(t, c.firmware, steps))
		}
		if strings.Join(got, " ") != strings.Join(c.want, " ") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// playedLoaderFleet has no quorum until it is told so.
type playedLoaderFleet struct {
	hasQuorum bool
	saved     []bootloader.Learned
	retries   int
}

func (f *playedLoaderFleet) SaveLoader(_ context.Context, _ string, learned bootloader.Learned) error {
	if !f.hasQuorum {
		return errors.New("no quorum")
	}
	f.saved = append(f.saved, learned)
	return nil
}

func (f *playedLoaderFleet) RetryLoader(context.Context, string, time.Time) bool {
	f.retries++
	return true
}

func TestWhatIsLearnedIsSavedOnceTheMachineIsKnownAndThereIsQuorum(t *testing.T) {
	t.Parallel()
	s, fleet := newLoaderSetup(t, Decision{Action: pxe.BootAgent}), &playedLoaderFleet{hasQuorum: true}
	s.cfg.LoaderFleet = fleet
	s.play(t, uefiPXE, "dhcp")
	s.play(t, uefiPXE, "dhcp initrd")
	s.saveLoaders(t.Context())
	if len(fleet.saved) > 0 {
		t.Fatal("an unknown MAC was saved")
	}
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent, MachineID: "m1"})
	for _, fleet.hasQuorum = range []bool{false, true, true} {
		s.saveLoaders(t.Context())
	}
	if len(fleet.saved) != 1 || fleet.saved[0].Use != bootloader.UEFILoaderIPXE2019 {
		t.Errorf("saved %+v, want the 2019 build once", fleet.saved)
	}
}

func TestOnlyASilentMachineWithAnotherBootloaderToTryIsRebooted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		loader  bootloader.UEFILoader
		steps   string
		last    event.Step
		retries int
	}{
		"refused":         {retries: 1},
		"hung":            {steps: "dhcp", retries: 1},
		"hung early":      {steps: "autoexec", retries: 1},
		"working":         {steps: "dhcp initrd"},
		"a slow download": {steps: "dhcp", last: event.StepAsked},
		"a fixed choice":  {loader: bootloader.UEFILoaderIPXE},
	} {
		s, fleet := newLoaderSetup(t, Decision{Action: pxe.BootAgent, MachineID: "m1", Loader: c.loader}), &playedLoaderFleet{}
		s.cfg.LoaderFleet = fleet
		s.play(t, uefiPXE, c.steps)
		s.events.Add(event.Event{At: s.cfg.Now(), MAC: macA, Kind: event.KindHTTP, Step: c.last, Text: name})
		s.pass(loaderSilence - time.Second)
		s.retryLoaders(t.Context())
		if fleet.retries > 0 {
			t.Errorf("%s: it was rebooted too early", name)
		}
		s.pass(time.Second)
		s.retryLoaders(t.Context())
		s.retryLoaders(t.Context())
		if fleet.retries != c.retries {
			t.Errorf("%s: got %d reboots, want %d", name, fleet.retries, c.retries)
		}
		s.pass(time.Hour)
		if next := s.play(t, uefiPXE, ""); c.retries > 0 && next == pxe.LoaderUEFI {
			t.Errorf("%s: after a long POST, it gets the same bootloader", name)
		}
	}
}
