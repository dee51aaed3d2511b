package stall

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// A trail lists events by seconds since the first.
type seenAt struct {
	s int
	event.Event
}

func ofFile(name string) func(*event.Event) { return func(s *event.Event) { s.File = name } }

func TestStalls(t *testing.T) {
	t.Parallel()
	start := time.Unix(1700000000, 0)
	after := func(s int) time.Time { return start.Add(time.Duration(s) * time.Second) }
	stopped := func(bytes int64, block int, end event.End) event.Event {
		return event.Event{Kind: event.KindTFTP, Step: event.StepStopped, File: pxe.LoaderUEFI, Bytes: bytes, Size: 200000, Block: block, End: end}
	}
	missing := event.Event{Kind: event.KindTFTP, Step: event.StepMissing, File: "pxelinux.0"}
	full := event.Event{Kind: event.KindDHCP, Step: event.StepDiscover, Stage: pxe.StagePXE, Platform: "bios", End: event.EndNoAddress, Text: "requested an address, but there are no free addresses in 10.77.0.100-10.77.0.199"}
	ofGRUB := func(s *event.Event) { s.File = pxe.LoaderGRUBARM64 }
	shim, grub := but(loaded, ofFile(pxe.LoaderShim)), but(loaded, ofFile(pxe.LoaderGRUB))
	arm := event.Event{Kind: event.KindDHCP, Step: event.StepAck, Stage: pxe.StagePXE, Platform: "uefi", End: event.EndNoLoader, Firmware: "UEFI arm64 PXE firmware"}
	// As logged for firmware that is left to its disk.
	none := pxe.LoaderNone + event.NoneSuffix + ": and why"
	noneOffer, noneAck, noneProxy := but(pxeOffer, ofFile(none)), but(pxeAck, ofFile(none)), but(proxied, ofFile(none))
	noneProxyAck := but(noneProxy, func(s *event.Event) { s.Step = event.StepProxyAck })
	noneHTTP := but(noneAck, func(s *event.Event) {
		s.Stage, s.File = pxe.StageHTTP, "http://10.77.0.1/boot/"+pxe.LoaderNone+event.NoneSuffix+": and why"
	})
	proxyAck := but(proxied, func(s *event.Event) { s.Step = event.StepProxyAck })
	ofHTTP := func(s *event.Event) { s.Stage, s.File = pxe.StageHTTP, "http://10.77.0.1/boot/snponly.efi" }
	ofBIOS := func(s *event.Event) { s.Platform, s.File = "bios", pxe.LoaderBIOS }
	ofIPXE := func(s *event.Event) { s.Stage, s.File = pxe.StageIPXE, "script" }
	httpAck, httpProxied, httpBeside := but(pxeAck, ofHTTP), but(proxied, ofHTTP), but(lentThere, func(s *event.Event) { s.Stage = pxe.StageHTTP })
	small := but(agent, func(s *event.Event) { s.Memory = 128 })
	httpsNone := but(httpAck, func(s *event.Event) {
		s.File = "https://10.77.0.1/boot/" + pxe.LoaderNone + event.NoneSuffix + ": and why"
	})
	nat := event.Event{Kind: event.KindDHCP, Step: event.StepNAT, Text: "is behind NAT: it has the address 10.9.0.100, but its requests arrive from 10.0.0.1"}
	stray := event.Event{Kind: event.KindDHCP, Step: event.StepDiscover, End: event.EndWrongInterface,
		Text: "got no response: relay 10.9.0.1 sends the DHCP requests of 10.9.0.0/24 to 10.200.0.1 on eno1, but that network is served only on eno2",
		Hint: "on relay 10.9.0.1, replace the DHCP server address 10.200.0.1 with 10.0.0.1, for example with ip helper-address 10.0.0.1"}
	onHost := func(fault HostFault) Detector {
		return Detector{HostFault: func(string, netip.Addr) (HostFault, bool) { return fault, true }}
	}
	secondNIC := onHost(HostFault{Problem: "this host also answers ARP for 10.0.0.1, the address of eno2, on eno1",
		Fix: "sudo sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2"})
	noRoute := onHost(HostFault{Problem: "this host has no route to the relayed network 10.9.0.0/24 through eno2",
		Fix: "sudo ip route add 10.9.0.0/24 via 10.0.0.254 dev eno2", BreaksDHCP: true})
	blamed := event.Event{Kind: event.KindStall, Step: event.StepStalled, Stall: "node-network", Hint: "the fix"}
	unheard := []seenAt{{0, pxeAck}, {1, stopped(0, 1468, event.EndUnheard)}}
	offers := []seenAt{{0, pxeOffer}, {4, pxeOffer}, {12, pxeOffer}}
	autoexec := but(loaded, ofFile(pxe.FileAutoexec))
	var found []event.Stall
	whole := []seenAt{{0, pxeOffer}, {1, pxeAck}, {2, loaded}, {5, ipxeAck}, {6, agent}, {7, kernel}, {8, initrd}}
	with := func(base []seenAt, more ...seenAt) []seenAt { return append(append([]seenAt(nil), base...), more...) }
	threeEntries := func(s int) []seenAt {
		return []seenAt{{s, ipxeAck}, {s + 1, ownDisk}, {s + 5, pxeAck}, {s + 6, loaded}, {s + 9, ipxeAck}, {s + 10, ownDisk}, {s + 16, httpAck}, {s + 17, loaded}, {s + 20, ipxeAck}, {s + 21, ownDisk}}
	}
	profile := but(agent, func(s *event.Event) { s.Action = pxe.BootProfile })
	started := with(whole[:4], seenAt{6, profile}, seenAt{7, kernel}, seenAt{8, initrd})
	answered := with(started, seenAt{40, system}, seenAt{45, but(kernel, ofFile("preseed.cfg"))})
	installs := MachineState{Installer: &Installer{Profile: "debian", Since: after(6), Answers: []string{"preseed.cfg"}, Reports: true}}
	overIPv6 := func(e *event.Event) { e.Addr = netip.MustParseAddr("2001:db8:1:0:5054:ff:fe00:1") }
	none4, none6 := noneAck, but(noneAck, overIPv6)
	refused6 := but(none6, func(e *event.Event) {
		e.End, e.Hint = event.EndNotOverIPv6, "boot the machine by PXE on a network that a node is attached to, or over IPv4"
		e.Text = "UEFI amd64 PXE firmware received address " + e.Addr.String() +
			" but no boot file: over IPv6, a machine behind a relay cannot start a boot profile"
	})
	for name, c := range map[string]struct {
		seen   []seenAt
		j      MachineState
		d      Detector
		others bool
		boots  bool // and one of them says what to boot
		now    int
		id     string // "" for none
		says   string // part of the message; such rows also supply the examples in the manual
	}{
		"NAT, not a firewall":            {seen: []seenAt{{0, pxeAck}, {1, nat}}, now: 60, id: "behind-nat", says: "is behind NAT"},
		"NAT, not another DHCP server":   {seen: with(whole[:4], seenAt{6, nat}, seenAt{20, loaded}, seenAt{40, loaded}), now: 60, id: "behind-nat"},
		"NAT that was removed":           {seen: []seenAt{{0, nat}, {20, ipxeAck}, {21, agent}}, now: 22},
		"a relay sends to the wrong NIC": {seen: []seenAt{{0, stray}}, now: 1, id: "wrong-interface", says: "on eno1"},
		"but another node responds":      {seen: []seenAt{{0, system}, {4, stray}}, now: 9},
		"a second NIC, not a firewall":   {seen: unheard, d: secondNIC, now: 9, id: "node-network", says: "answers ARP"},
		"a second NIC gets the request":  {seen: whole[:2], d: secondNIC, now: 40, id: "node-network"},
		"a second NIC loses no offers":   {seen: offers, d: secondNIC, now: 13, id: "offer-not-taken"},
		"a missing route does":           {seen: offers, d: noRoute, now: 13, id: "node-network", says: "no route"},
		"the host was fixed afterwards":  {seen: with(unheard, seenAt{9, blamed}), now: 20, id: "node-network"},
		"and the next attempt fails too": {seen: with([]seenAt{{0, blamed}}, unheard...), now: 20, id: "tftp-unheard"},
		"nothing was seen":               {now: 100},
		"a boot that has just begun":     {seen: whole[:2], now: 5},
		"a loader that may yet start":    {seen: whole[:3], now: 41},
		"a loader that does not":         {seen: whole[:3], now: 42, id: "loader-silent", says: "downloaded snponly.efi, then showed no activity for 40 s: Secure Boot may have blocked"},
		"an unknown machine that needs shim": {seen: []seenAt{{2, but(loaded, func(e *event.Event) { e.MAC = "52:54:00:12:34:56" })}},
			j: MachineState{NeedsShim: after(2)}, now: 42, id: "not-added", says: "Secure Boot"},
		"which may yet start iPXE": {seen: whole[:3], j: MachineState{NeedsShim: after(2)}, now: 41},
		"but not one whose iPXE loads itself": {seen: []seenAt{{1, loaded}, {3, ipxeAck}, {4, loaded}, {6, ipxeAck}, {7, loaded}},
			j: MachineState{NeedsShim: after(7)}, now: 8, id: "chainload-loop"},
		"and that nobody adds":                          {seen: whole[:3], j: MachineState{NeedsShim: after(2)}, now: 3602},
		"a BIOS loader that does not":                   {seen: []seenAt{{0, biosAck}, {1, biosLoad}}, now: 60, id: "loader-silent", says: "does not run on this machine"},
		"the second time is soon enough":                {seen: []seenAt{{0, pxeAck}, {1, loaded}, {20, pxeAck}, {21, loaded}}, now: 31, id: "loader-silent", says: "2 times"},
		"a loader that has started":                     {seen: whole[:4], now: 30},
		"three times is a loop":                         {seen: []seenAt{{0, pxeAck}, {1, loaded}, {20, pxeAck}, {21, loaded}, {40, pxeAck}, {41, loaded}}, now: 42, id: "loader-loop", says: "loaded snponly.efi 3 times in 40 s"},
		"a refused loader, then shim and GRUB":          {seen: []seenAt{{1, loaded}, {20, pxeAck}, {21, shim}, {22, grub}}, now: 23},
		"three times with shim too":                     {seen: []seenAt{{1, shim}, {2, grub}, {21, shim}, {22, grub}, {41, shim}, {42, grub}}, now: 43, id: "loader-loop", says: "grubx64.efi 3 times"},
		"a loop that has ended in nothing":              {seen: []seenAt{{0, pxeAck}, {1, loaded}, {20, pxeAck}, {21, loaded}, {40, pxeAck}, {41, loaded}}, now: 3600, id: "loader-loop"},
		"iPXE that loads itself":                        {seen: []seenAt{{0, pxeAck}, {1, loaded}, {3, but(taken, func(s *event.Event) { s.Stage = pxe.StageIPXE })}, {4, loaded}, {6, ipxeAck}, {7, loaded}}, now: 8, id: "chainload-loop", says: "iPXE keeps loading itself"},
		"iPXE that may yet find its link":               {seen: with(whole[:3], seenAt{3, autoexec}), now: 42},
		"iPXE that stops after autoexec":                {seen: with(whole[:3], seenAt{3, autoexec}), now: 43, id: "loader-silent", says: "started iPXE, which has not requested an address after 40 s"},
		"iPXE that goes on after autoexec":              {seen: with(whole[:3], seenAt{3, autoexec}, seenAt{5, ipxeAck}), now: 60, id: "script-not-asked"},
		"iPXE that resets after autoexec":               {seen: []seenAt{{1, loaded}, {2, autoexec}, {21, loaded}, {22, autoexec}, {41, loaded}, {42, autoexec}}, now: 43, id: "loader-loop", says: "iPXE starts, but requests no address"},
		"autoexec does not hide a loop":                 {seen: []seenAt{{1, loaded}, {2, autoexec}, {3, ipxeAck}, {4, loaded}, {5, autoexec}, {6, ipxeAck}, {7, loaded}}, now: 8, id: "chainload-loop"},
		"loops of long ago":                             {seen: []seenAt{{0, pxeAck}, {1, loaded}, {900, pxeAck}, {901, loaded}, {1800, pxeAck}, {1801, loaded}}, now: 1805},
		"a boot file that may yet be asked for":         {seen: whole[:2], now: 25},
		"a boot file that is not":                       {seen: whole[:2], now: 26, id: "loader-not-asked", says: "has an IP address and was offered snponly.efi, but has not requested the file after 25 s"},
		"nor an hour later":                             {seen: whole[:2], now: 3601, id: "loader-not-asked", says: "has not requested the file after 60 min"},
		"nor over HTTP":                                 {seen: []seenAt{{0, httpAck}}, now: 25, id: "loader-not-asked", says: "was offered http://10.77.0.1/boot/snponly.efi"},
		"nor in five boots in a row":                    {seen: []seenAt{{0, pxeOffer}, {1, pxeAck}, {20, pxeOffer}, {21, pxeAck}, {40, pxeOffer}, {41, pxeAck}}, now: 46, id: "loader-not-asked", says: "received 3 offers in 40 s for boot file snponly.efi, but never requested"},
		"it has just come back":                         {seen: []seenAt{{0, pxeAck}, {40, pxeOffer}, {41, pxeAck}}, now: 42},
		"no HTTP, and PXE is next":                      {seen: []seenAt{{0, httpAck}, {20, pxeAck}, {21, loaded}}, now: 30},
		"and its system starts":                         {seen: []seenAt{{0, httpAck}, {20, system}}, now: 300},
		"it is to boot its disk, and does":              {seen: []seenAt{{0, httpAck}}, j: MachineState{ToDisk: true}, now: 300},
		"it may have gone to another server":            {seen: []seenAt{{0, pxeAck}}, boots: true, now: 300},
		"a loader it did not start, once more":          {seen: []seenAt{{0, pxeAck}, {1, loaded}, {5, pxeAck}}, now: 35},
		"nor beside another server":                     {seen: []seenAt{{0, proxied}, {4, lentThere}, {5, proxyAck}}, others: true, now: 30, id: "loader-not-asked", says: "offered snponly.efi"},
		"it asked this node, whoever else boots":        {seen: []seenAt{{0, proxied}, {4, lentThere}, {5, proxyAck}}, boots: true, now: 30, id: "loader-not-asked"},
		"a BIOS beside another server":                  {seen: []seenAt{{0, but(proxied, ofBIOS)}, {4, but(lentThere, ofBIOS)}}, others: true, now: 29, id: "loader-not-asked", says: "offered undionly.kpxe"},
		"which went to the other one":                   {seen: []seenAt{{0, but(proxied, ofBIOS)}, {4, but(lentThere, ofBIOS)}}, boots: true, now: 300},
		"HTTP beside another server":                    {seen: []seenAt{{0, httpProxied}, {4, httpBeside}}, others: true, now: 29, id: "loader-not-asked", says: "offered http://"},
		"port 4011 is closed":                           {seen: []seenAt{{0, proxied}, {4, lentThere}}, others: true, now: 29, id: "proxy-not-taken", says: "got an address from the other DHCP server, but never requested the file"},
		"iPXE beside another server":                    {seen: []seenAt{{0, but(proxied, ofIPXE)}, {4, but(lentThere, ofIPXE)}}, others: true, now: 30, id: "script-not-asked"},
		"a certificate that is not believed":            {seen: []seenAt{{0, httpAck}, {1, event.Event{Kind: event.KindHTTP, Step: event.StepHello}}}, now: 11, id: "certificate-refused", says: "the firmware does not trust the certificate"},
		"one that is, on the way to its disk":           {seen: []seenAt{{0, httpsNone}, {1, event.Event{Kind: event.KindHTTP, Step: event.StepHello}}}, now: 100},
		"one that is":                                   {seen: []seenAt{{0, httpAck}, {1, event.Event{Kind: event.KindHTTP, Step: event.StepHello}}, {2, event.Event{Kind: event.KindHTTP, Step: event.StepAsked, File: pxe.FileAgent}}}, now: 30},
		"PXE is next after that":                        {seen: []seenAt{{0, httpAck}, {1, event.Event{Kind: event.KindHTTP, Step: event.StepHello}}, {5, pxeAck}, {6, loaded}}, now: 20},
		"the agent whole, and no word of it":            {seen: []seenAt{{0, httpAck}, {1, agent}, {9, but(loaded, ofFile(pxe.FileAgent))}}, now: 60, id: "agent-never-spoke", says: "possible causes are Secure Boot"},
		"a script that is not come for":                 {seen: whole[:4], now: 35, id: "script-not-asked", says: "has not requested the script after 30 s"},
		"a kernel that is not come for":                 {seen: whole[:5], now: 26, id: "kernel-not-asked", says: "downloaded its boot script but has not requested the kernel after 20 s"},
		"nor its own disk's":                            {seen: with(whole[:4], seenAt{6, ownDisk}), now: 600},
		"an initramfs that is not come for":             {seen: whole[:6], now: 27, id: "initrd-not-asked", says: "has not requested the initramfs"},
		"an agent that may yet speak":                   {seen: whole, now: 57},
		"an agent that never spoke":                     {seen: whole, now: 58, id: "agent-never-spoke", says: "no activity for 50 s"},
		"an agent without memory":                       {seen: with(whole[:4], seenAt{6, small}, seenAt{7, kernel}, seenAt{8, initrd}), now: 58, id: "too-little-memory", says: "128 MB memory module"},
		"an agent that had an address":                  {seen: with(whole, seenAt{20, system}), now: 58, id: "agent-unheard", says: "has an IP address"},
		"an agent that waits for quorum":                {seen: with(whole, seenAt{20, system}), j: MachineState{AgentSpoke: after(75), AgentWaits: after(25)}, now: 80, id: "agent-waits", says: "unable to save its report for 55 s"},
		"an agent that has begun to wait":               {seen: with(whole, seenAt{20, system}), j: MachineState{AgentSpoke: after(55), AgentWaits: after(25)}, now: 58},
		"an agent that spoke":                           {seen: whole, j: MachineState{AgentSpoke: after(30), AgentDue: true}, now: 58},
		"an agent that spoke before this boot":          {seen: whole, j: MachineState{AgentSpoke: after(-300)}, now: 58, id: "agent-never-spoke"},
		"an agent that spoke once":                      {seen: whole, j: MachineState{AgentSpoke: after(30), AgentDue: true}, now: 85, id: "agent-silent", says: "has not responded for 55 s"},
		"an agent nobody waits for":                     {seen: whole, j: MachineState{AgentSpoke: after(30)}, now: 600},
		"an agent whose machine starts anew":            {seen: with(whole, seenAt{80, pxeAck}), j: MachineState{AgentSpoke: after(30), AgentDue: true}, now: 90},
		"installed and rebooting":                       {seen: whole, j: MachineState{AgentSpoke: after(100), Installed: after(100)}, now: 300},
		"installed and never back":                      {seen: whole, j: MachineState{AgentSpoke: after(100), Installed: after(100)}, now: 700, id: "never-came-up", says: "no network activity from the firmware or the new OS"},
		"installed, told to boot its disk":              {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100)}, now: 454},
		"and that for too long":                         {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100)}, now: 455, id: "never-came-up", says: "has not reported its first boot after 5 min; no previous boot time is recorded"},
		"a machine that is quick":                       {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 20 * time.Second}, now: 210, id: "never-came-up", says: "has not reported its first boot after 55 s; booting took 20 s last time"},
		"but has arrays to make this time":              {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 20 * time.Second, HasStorage: true}, now: 454},
		"a machine that is slow":                        {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 240 * time.Second}, now: 514},
		"and slower than it was":                        {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 240 * time.Second}, now: 515, id: "never-came-up", says: "booting took 4 min last time"},
		"a machine that was off for a day":              {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 24 * time.Hour}, now: 155 + 12*60, id: "never-came-up", says: "after 12 min; booting took 24 h last time"},
		"installed and up":                              {seen: with(whole, seenAt{150, pxeAck}, seenAt{155, ownDisk}), j: MachineState{AgentSpoke: after(100), Installed: after(100), CameUp: after(180)}, now: 900},
		"three entries in one boot":                     {seen: threeEntries(0), now: 200},
		"three entries in two boots":                    {seen: with(threeEntries(0), threeEntries(100)...), now: 300},
		"three entries in a loop":                       {seen: with(with(threeEntries(0), threeEntries(30)...), threeEntries(60)[:2]...), now: 62, id: "disk-loop"},
		"a card's ROM in a loop":                        {seen: []seenAt{{0, ipxeAck}, {1, ownDisk}, {5, ipxeAck}, {6, ownDisk}, {10, ipxeAck}, {11, ownDisk}}, now: 12, id: "disk-loop"},
		"a profile's initramfs is not the agent":        {seen: started, now: 600},
		"an installer that may yet ask":                 {seen: started, j: installs, now: 307},
		"an installer that does not":                    {seen: started, j: installs, now: 308, id: "answers-not-asked", says: "profile debian has not downloaded its answer file after 5 min"},
		"an installer that fetches its image":           {seen: with(started, seenAt{40, event.Event{Kind: event.KindHTTP, Step: event.StepAsked, File: "installer.iso"}}), j: installs, now: 900},
		"an installer whose start is forgotten":         {seen: []seenAt{{400, system}}, j: installs, now: 900},
		"an installer at work":                          {seen: answered, j: installs, now: 2700},
		"an installer that never ends":                  {seen: answered, j: installs, now: 2706, id: "installer-silent", says: "profile debian started 45 min ago, but the OS has not reported"},
		"an installer that is not to report":            {seen: answered, j: MachineState{Installer: &Installer{Profile: "own", Since: after(6)}}, now: 9000},
		"a slow installer that has restarted":           {seen: with(answered, seenAt{2690, pxeAck}, seenAt{2700, ownDisk}), j: installs, now: 2900},
		"and its system does not come up":               {seen: with(answered, seenAt{590, pxeAck}, seenAt{600, ownDisk}), j: installs, now: 1320, id: "installer-silent", says: "has not reported its first boot after 12 min"},
		"comes back from its disk":                      {seen: []seenAt{{0, ownDisk}, {40, pxeAck}, {50, ownDisk}, {90, pxeAck}, {100, ownDisk}}, now: 101, id: "disk-loop", says: "3 times in 100 s"},
		"and has not moved for an hour":                 {seen: []seenAt{{0, ownDisk}, {40, pxeAck}, {50, ownDisk}, {90, pxeAck}, {100, ownDisk}}, now: 3600, id: "disk-loop"},
		"and its system starts after all":               {seen: []seenAt{{0, ownDisk}, {40, pxeAck}, {50, ownDisk}, {90, pxeAck}, {100, ownDisk}, {130, system}}, now: 140},
		"U-Boot, which asks as a system first":          {seen: []seenAt{{0, noneAck}, {39, system}, {40, noneAck}, {79, system}, {80, noneAck}, {119, system}}, now: 120, id: "disk-loop"},
		"left to its disk, and a while ago":             {seen: with(whole, seenAt{150, noneOffer}, seenAt{151, noneAck}), j: MachineState{AgentSpoke: after(100), Installed: after(100)}, now: 450},
		"left to its disk for too long":                 {seen: with(whole, seenAt{150, noneOffer}, seenAt{151, noneAck}), j: MachineState{AgentSpoke: after(100), Installed: after(100)}, now: 451, id: "never-came-up", says: "started booting from the local disk, but the new OS has not reported its first boot after 5 min; no previous boot time is recorded"},
		"left to its disk, and quick before":            {seen: with(whole, seenAt{150, noneOffer}, seenAt{151, noneAck}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 20 * time.Second}, now: 206, id: "never-came-up", says: "has not reported its first boot after 55 s; booting took 20 s last time"},
		"left to its disk, and slow before":             {seen: with(whole, seenAt{150, noneOffer}, seenAt{151, noneAck}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 8 * time.Minute}, now: 860},
		"left to its disk by a proxy":                   {seen: with(whole, seenAt{150, noneProxy}, seenAt{154, noneProxyAck}), j: MachineState{AgentSpoke: after(100), Installed: after(100), UpTook: 20 * time.Second}, now: 209, id: "never-came-up", says: "has not reported its first boot after 55 s"},
		"refused by PXE, none by HTTP boot":             {seen: []seenAt{{0, pxeAck}, {2, loaded}, {6, noneHTTP}}, now: 60, id: "loader-silent", says: "Secure Boot may have blocked"},
		"left to its disk before the install":           {seen: []seenAt{{0, noneAck}}, j: MachineState{Installed: after(100)}, now: 600},
		"left to its disk, and back":                    {seen: []seenAt{{0, noneOffer}, {1, noneAck}, {40, noneOffer}, {41, noneAck}, {80, noneOffer}, {84, noneOffer}, {85, noneAck}}, now: 86, id: "disk-loop", says: "failed to boot 3 times in 84 s"},
		"and beside another server":                     {seen: []seenAt{{0, noneProxy}, {4, noneProxyAck}, {40, noneProxy}, {44, noneProxyAck}, {80, noneProxy}, {84, noneProxyAck}}, others: true, now: 86, id: "disk-loop", says: "3 times in 80 s"},
		"one answer that was lost twice":                {seen: []seenAt{{0, noneOffer}, {1, noneAck}, {4, noneAck}, {8, noneAck}}, now: 9},
		"twice, by HTTP and by PXE":                     {seen: []seenAt{{0, noneHTTP}, {9, noneAck}, {60, noneHTTP}, {69, noneAck}}, now: 90},
		"twice, and the agent in between":               {seen: []seenAt{{0, noneAck}, {40, noneAck}, {80, pxeAck}, {82, agent}, {83, kernel}, {84, initrd}, {120, noneAck}}, now: 121},
		"left to its disk after all":                    {seen: []seenAt{{0, but(pxeAck, ofGRUB)}, {1, but(loaded, ofGRUB)}, {30, noneOffer}, {31, noneAck}}, now: 300},
		"left to its disk after a broken one":           {seen: []seenAt{{0, but(pxeAck, ofGRUB)}, {1, stopped(1468, 1468, event.EndSilent)}, {30, noneAck}}, now: 300},
		"a BIOS loader for UEFI":                        {seen: []seenAt{{0, pxeAck}, {1, event.Event{Kind: event.KindTFTP, Step: event.StepAsked, File: pxe.LoaderBIOS}}}, now: 2, id: "wrong-platform", says: "requested undionly.kpxe, a BIOS bootloader, but has UEFI firmware"},
		"iPXE of the other kind":                        {seen: []seenAt{{0, biosAck}, {1, biosLoad}, {3, ipxeAck}}, now: 4, id: "wrong-platform", says: "the firmware is BIOS, but it is running an iPXE build for UEFI"},
		"UEFI, then BIOS as a second try":               {seen: []seenAt{{0, pxeAck}, {5, biosAck}, {6, biosLoad}}, now: 7},
		"a file that is not here":                       {seen: []seenAt{{0, biosAck}, {1, missing}}, now: 16, id: "file-missing", says: "pxelinux.0, which was not found"},
		"again and again":                               {seen: []seenAt{{0, biosAck}, {1, missing}, {3, missing}, {6, missing}}, now: 7, id: "file-missing"},
		"one of many that GRUB asks for":                {seen: []seenAt{{0, biosAck}, {1, missing}}, now: 3},
		"one of ours that was not built":                {seen: []seenAt{{0, biosAck}, {1, but(missing, ofFile(pxe.LoaderBIOS))}}, now: 16, id: "file-missing", says: "undionly.kpxe"},
		"the first block does not arrive":               {seen: []seenAt{{0, pxeAck}, {1, stopped(0, 1468, event.EndSilent)}}, now: 6, id: "tftp-block", says: "TFTP download stopped at block 1: 1468-byte blocks are not reaching the machine"},
		"small blocks have another cause":               {seen: []seenAt{{0, pxeAck}, {1, stopped(0, 512, event.EndSilent)}}, now: 6, id: "tftp-stopped"},
		"nothing arrives":                               {seen: []seenAt{{0, pxeAck}, {1, stopped(0, 1468, event.EndUnheard)}}, now: 6, id: "tftp-unheard", says: "never acknowledged a reply"},
		"the middle does not arrive":                    {seen: []seenAt{{0, pxeAck}, {1, stopped(1468, 1468, event.EndSilent)}}, now: 6, id: "tftp-stopped", says: "at 1468 of 200000 bytes: the machine stopped responding"},
		"the machine hung up":                           {seen: []seenAt{{0, pxeAck}, {1, stopped(1468, 1468, event.EndHungUp)}}, now: 6, id: "tftp-stopped", says: "the machine aborted the transfer"},
		"the node could not read the file":              {seen: []seenAt{{0, pxeAck}, {1, stopped(0, 1468, event.EndByNode)}}, now: 6, id: "tftp-stopped", says: "the node ended the transfer"},
		"it asks anew":                                  {seen: []seenAt{{0, pxeAck}, {1, stopped(1468, 1468, event.EndSilent)}, {8, pxeAck}}, now: 9, id: "tftp-stopped"},
		"it has it after all":                           {seen: []seenAt{{0, pxeAck}, {1, stopped(1468, 1468, event.EndSilent)}, {3, loaded}}, now: 9},
		"HTTP in the middle":                            {seen: with(whole[:5], seenAt{7, event.Event{Kind: event.KindHTTP, Step: event.StepStopped, File: pxe.FileInitrd, Bytes: 7, Size: 9}}), now: 12, id: "http-stopped", says: "at 7 of 9 bytes"},
		"no address is left":                            {seen: []seenAt{{0, full}}, now: 5, id: "no-address", says: "there are no free addresses in 10.77.0.100-10.77.0.199"},
		"an address after all":                          {seen: []seenAt{{0, full}, {2, biosAck}}, now: 3},
		"another node may have one":                     {seen: []seenAt{{0, full}}, now: 4},
		"refused over IPv6":                             {seen: []seenAt{{0, refused6}, {30, refused6}}, now: 40, id: "not-over-ipv6", says: "behind a relay cannot start a boot profile"},
		"refused by HTTP boot, and then served by PXE":  {seen: []seenAt{{0, refused6}, {30, but(pxeAck, overIPv6)}}, now: 40},
		"sent to its disk over both IP versions, twice": {seen: []seenAt{{0, none4}, {15, none6}, {100, none4}, {115, none6}}, now: 120},
		"and a third time":                              {seen: []seenAt{{0, none6}, {100, none6}, {200, none6}}, now: 201, id: "disk-loop", says: "3 times"},
		"no loader for 32 bits":                         {seen: []seenAt{{0, but(arm, func(s *event.Event) { s.Firmware = "UEFI 386 PXE firmware" })}}, now: 1, id: "no-loader", says: "UEFI 386"},
		"a Raspberry Pi":                                {seen: []seenAt{{0, but(arm, func(s *event.Event) { s.Firmware = pxe.RaspberryPi })}}, now: 1, id: "no-loader", says: "Raspberry Pi"},
		"no certificate is enrolled":                    {seen: []seenAt{{0, but(httpAck, ofFile("https://10.77.0.1/boot/agent.efi"))}}, now: 25, id: "loader-not-asked", says: "https://"},
		"shim does not start":                           {seen: []seenAt{{0, pxeAck}, {1, but(loaded, ofFile(pxe.LoaderShim))}}, now: 41, id: "loader-silent", says: "shimx64.efi"},
		"shim still downloads GRUB":                     {seen: []seenAt{{0, pxeAck}, {1, but(loaded, ofFile(pxe.LoaderShim))}, {3, event.Event{Kind: event.KindTFTP, Step: event.StepAsked, File: pxe.LoaderGRUB}}}, now: 120},
		"no loader":                                     {seen: []seenAt{{0, arm}}, now: 1, id: "no-loader", says: "this node has no bootloader for UEFI arm64 PXE firmware"},
		"GRUB beside another server":                    {seen: []seenAt{{0, but(proxied, ofGRUB)}, {1, but(loaded, ofGRUB)}}, others: true, now: 42, id: "loader-silent", says: "downloaded grubaa64.efi, then showed no activity for 41 s: Secure Boot may have blocked the bootloader, or it requests its next file from the other DHCP server"},
		"GRUB that does not start":                      {seen: []seenAt{{0, but(pxeAck, ofGRUB)}, {1, but(loaded, ofGRUB)}}, now: 42, id: "loader-silent", says: "Secure Boot may have blocked"},
		"another server was first":                      {seen: []seenAt{{0, pxeOffer}, {1, taken}}, now: 6, id: "other-server", says: "10.77.0.2 responded first"},
		"and lets it come here all the same":            {seen: []seenAt{{0, pxeOffer}, {1, taken}, {2, loaded}}, now: 20},
		"offers that are not taken":                     {seen: []seenAt{{0, pxeOffer}, {4, pxeOffer}, {12, pxeOffer}}, now: 13, id: "offer-not-taken", says: "requested an address 3 times but accepted no offer"},
		"and not an hour later":                         {seen: []seenAt{{0, pxeOffer}, {4, pxeOffer}, {12, pxeOffer}}, now: 3600, id: "offer-not-taken", says: "requested an address 3 times"},
		"a few at once":                                 {seen: []seenAt{{0, pxeOffer}, {1, pxeOffer}, {2, pxeOffer}}, now: 3},
		"a system's are not watched":                    {seen: []seenAt{{0, but(system, func(s *event.Event) { s.Step = event.StepOffer })}, {9, but(system, func(s *event.Event) { s.Step = event.StepOffer })}, {18, but(system, func(s *event.Event) { s.Step = event.StepOffer })}}, now: 20},
		"a proxy nobody stands beside":                  {seen: []seenAt{{0, proxied}, {4, proxied}}, now: 25, id: "proxy-alone", says: "sent a boot request 2 times but has no IP address"},
		"a proxy's offer is not taken":                  {seen: []seenAt{{0, proxied}}, others: true, now: 25, id: "proxy-not-taken", says: "was offered a boot file once but never downloaded it"},
		"a proxy's offer is taken":                      {seen: []seenAt{{0, proxied}, {5, but(proxied, func(s *event.Event) { s.Step = event.StepProxyAck })}}, others: true, now: 29},
		"two machines":                                  {seen: []seenAt{{0, but(pxeAck, func(s *event.Event) { s.UUID = "a" })}, {3, but(pxeAck, func(s *event.Event) { s.UUID = "b" })}}, now: 4, id: "two-machines", says: "with UUIDs a and b"},
		"the stages may differ":                         {seen: []seenAt{{0, but(pxeAck, func(s *event.Event) { s.UUID = "a" })}, {3, but(ipxeAck, func(s *event.Event) { s.UUID = "b" })}}, now: 4},
		"a new board":                                   {seen: []seenAt{{0, but(pxeAck, func(s *event.Event) { s.UUID = "a" })}, {700, but(pxeAck, func(s *event.Event) { s.UUID = "b" })}}, now: 701},
		"a clash the fleet has found":                   {seen: whole, j: MachineState{AgentSpoke: after(30), IDConflict: "a machine with UUID b reported"}, now: 31, id: "two-machines", says: "identity conflict: a machine with UUID b reported"},
	} {
		var trail []event.Event
		for _, s := range c.seen {
			s.Event.At = after(s.s)
			trail = append(trail, s.Event, event.Event{At: after(s.s), Kind: event.KindRouter, Text: "and a word that is no step"})
		}
		got, _ := c.d.Find(trail, c.j, OtherServers{c.others || c.boots, c.boots}, after(c.now))
		if c.says != "" {
			found = append(found, got)
		}
		if got.ID != c.id || !strings.Contains(got.Text, c.says) {
			t.Errorf("%s: named %q (%s), want %q with %q", name, got.ID, got.Text, c.id, c.says)
		}
		if got.ID != "" && (got.Hint == "" || got.Since.IsZero() || !got.At.Equal(after(c.now))) {
			t.Errorf("%s: %+v has no hint, beginning or time", name, got)
		}
	}
	checkManual(t, found)
}

var (
	pxeAck    = event.Event{Kind: event.KindDHCP, Step: event.StepAck, Stage: pxe.StagePXE, Platform: "uefi", File: pxe.LoaderUEFI}
	pxeOffer  = event.Event{Kind: event.KindDHCP, Step: event.StepOffer, Stage: pxe.StagePXE, Platform: "uefi", File: pxe.LoaderUEFI}
	loaded    = event.Event{Kind: event.KindTFTP, Step: event.StepServed, File: pxe.LoaderUEFI, Bytes: 9, Size: 9, Block: 1468}
	biosAck   = event.Event{Kind: event.KindDHCP, Step: event.StepAck, Stage: pxe.StagePXE, Platform: "bios", File: pxe.LoaderBIOS}
	biosLoad  = event.Event{Kind: event.KindTFTP, Step: event.StepServed, File: pxe.LoaderBIOS, Bytes: 9, Size: 9, Block: 1468}
	ipxeAck   = event.Event{Kind: event.KindDHCP, Step: event.StepAck, Stage: pxe.StageIPXE, Platform: "uefi", File: "script"}
	agent     = event.Event{Kind: event.KindScript, Step: event.StepScript, Stage: pxe.StageIPXE, Platform: "uefi", Action: pxe.BootAgent}
	ownDisk   = event.Event{Kind: event.KindScript, Step: event.StepScript, Stage: pxe.StageIPXE, Platform: "uefi", Action: pxe.BootLocal}
	kernel    = event.Event{Kind: event.KindHTTP, Step: event.StepServed, File: pxe.FileKernel}
	initrd    = event.Event{Kind: event.KindHTTP, Step: event.StepServed, File: pxe.FileInitrd}
	system    = event.Event{Kind: event.KindDHCP, Step: event.StepAck, Stage: pxe.StageSystem}
	proxied   = event.Event{Kind: event.KindDHCP, Step: event.StepProxy, Stage: pxe.StagePXE, Platform: "uefi", File: pxe.LoaderUEFI}
	lentThere = event.Event{Kind: event.KindDHCP, Step: event.StepBeside, Stage: pxe.StagePXE, Platform: "uefi"}
	taken     = event.Event{Kind: event.KindDHCP, Step: event.StepElsewhere, Stage: pxe.StagePXE, Platform: "uefi", Server: netip.MustParseAddr("10.77.0.2")}
)

func but(s event.Event, change func(*event.Event)) event.Event {
	change(&s)
	return s
}
