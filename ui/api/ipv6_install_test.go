package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	attachedIPv6 = "2001:db8:1:0"
	relayedIPv6  = "2001:db8:9:0"
	m0Interface  = ":5054:ff:fe07:0" // the EUI-64 of m0's MAC
)

// serveIPv6 adds a node that is attached to an IPv6 network, and may serve 10.9.0.0/24 on another interface.
func (r reviewRack) serveIPv6(alsoIPv4 bool) {
	node := fleet.Node{ID: "n9", Name: "n9", Level: fleet.Level, BootURLs: []string{"http://[2001:db8:1::1]:80"}}
	if alsoIPv4 {
		node.BootURLs, node.Networks = append(node.BootURLs, "http://10.9.0.1:80"), []string{"10.9.0.0/24"}
	}
	r.propose(fleet.PutNode{Node: node})
}

func reportOverIPv6(network, session string) fleet.ReportMachine {
	report := reviewReport(0, session)
	report.IP = network + m0Interface
	return report
}

// finishInstall plays the agent of that session, and then the new OS, which reports from an address.
func (r reviewRack) finishInstall(session, from string) *fleet.Task {
	r.Helper()
	t, hash := r.latestTask(), "m0"+session
	r.propose(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: hash})
	last := wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation, Progress: last}}})
	r.propose(fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: hash})
	r.propose(fleet.ReportUp{PhoneToken: t.PhoneToken, IP: from})
	return t
}

func TestAnInstallWithoutIPv4IsListedAtTheAgentsAddress(t *testing.T) {
	r := newReviewRack(t)
	r.serveIPv6(false)
	r.ask("PUT /presets/plain", `{"default":true,"image":"tiny"}`, 200)
	expect := func(task *fleet.Task, network string) {
		t.Helper()
		address := network + m0Interface
		if config := task.Plan.FirstBoot.NetworkConfig; !strings.Contains(config, address+"/64") {
			t.Errorf("got the network\n%s\nwant %s in it", config, address)
		}
		if task.Spec.Network != nil || task.Spec.NetworkConfig != "" {
			t.Errorf("got the saved settings %+v, want no network in them", task.Spec)
		}
		r.ask("GET /machines/m0", "", 200, `"current_address":"`+address+`"`)
		r.ask("GET /known-hosts", "", 200, address)
		r.ask("GET /machines/export?format=ansible-yaml", "", 200, address)
	}

	r.propose(reportOverIPv6(attachedIPv6, "second"))
	r.create(r.tick(r.ask("POST /batches/plan", `{"machines":["m0"]}`, 200, "keeps the address", `"network_text":"no IPv4, IP `)))
	expect(r.finishInstall("second", "2001:db8:1::7e39"), attachedIPv6) // a temporary address from SLAAC

	// The machine has moved to another network.
	r.propose(reportOverIPv6(relayedIPv6, "third"))
	row := r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"reinstall":true}`).row
	r.ask("POST /batches", batchOfRow(row, `"reinstall":true,`, ""), 201)
	expect(r.finishInstall("third", relayedIPv6+m0Interface), relayedIPv6)
}

func TestAnApprovalInAdvanceSurvivesTheBoot(t *testing.T) {
	t.Parallel()
	overIPv4 := func(session string) fleet.ReportMachine {
		report := reviewReport(0, session)
		report.IP = "10.9.0.5"
		return report
	}
	ipv6Only := func(session string) fleet.ReportMachine { return reportOverIPv6(attachedIPv6, session) }
	dualStack := func(session string) fleet.ReportMachine {
		report := ipv6Only(session)
		report.DualStack = true
		return report
	}
	for name, c := range map[string]struct {
		before, after func(string) fleet.ReportMachine
		isStatic      bool
	}{
		"without IPv4":           {ipv6Only, ipv6Only, true},
		"dual stack, IPv4 first": {overIPv4, dualStack, false},
		"dual stack, IPv6 first": {dualStack, overIPv4, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReviewRack(t)
			r.serveIPv6(true)
			r.ask("PUT /presets/plain", `{"default":true,"image":"tiny"}`, 200)
			r.propose(c.before("second"))
			r.propose(fleet.LeaveAgent{SessionHash: "m0second"})
			row := r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"next_boot":true}`).row
			r.ask("POST /batches", batchOfRow(row, `"next_boot":true,`, ""), 201)
			r.propose(c.after("third"))
			task := r.finishInstall("third", "")
			if config := task.Plan.FirstBoot.NetworkConfig; (config != "") != c.isStatic {
				t.Errorf("got the network %q, want a static address: %v", config, c.isStatic)
			}
		})
	}
}

func TestWhatCannotBootOverIPv6IsRefusedBeforeAReboot(t *testing.T) {
	t.Parallel()
	type report = *fleet.ReportMachine
	secureBoot := func(b report) { b.Inventory.Firmware = wire.Firmware{Mode: "uefi", SecureBoot: true} }
	dualStack := func(b report) { b.DualStack = true }
	for name, c := range map[string]struct {
		network string
		change  func(report)
		profile string // empty for an image
		refusal string
	}{
		"rescue":                      {network: attachedIPv6, profile: "rescue"},
		"rescue behind a relay":       {network: relayedIPv6, profile: "rescue", refusal: "only the agent can boot"},
		"rescue, relayed, dual stack": {network: relayedIPv6, profile: "rescue", change: dualStack},
		"the agent behind a relay":    {network: relayedIPv6, profile: "agent"},
		"an iPXE script":              {network: attachedIPv6, profile: "script", refusal: "iPXE is not used"},
		"DHCPv4":                      {network: attachedIPv6, profile: "live4", refusal: "configures only IPv4"},
		"DHCPv4, dual stack":          {network: attachedIPv6, profile: "live4", change: dualStack},
		"SLAAC":                       {network: attachedIPv6, profile: "live6"},
		"Secure Boot":                 {network: attachedIPv6, change: secureBoot},
		"Secure Boot behind a relay":  {network: relayedIPv6, change: secureBoot, refusal: "Secure Boot on"},
		"arm64 behind a relay":        {network: relayedIPv6, change: func(b report) { b.Inventory.CPU.Arch = "arm64" }, refusal: "arm64 CPU"},
		"BIOS over IPv4":              {change: func(b report) { b.Inventory.Firmware.Mode, b.IP = "bios", "10.9.0.5" }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReviewRack(t)
			r.serveIPv6(true)
			kernel := fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("c", 64), SizeBytes: 1}
			r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "live4", Kind: fleet.ProfileKernel, Kernel: &kernel, Args: "ip=dhcp"}})
			r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "live6", Kind: fleet.ProfileKernel, Kernel: &kernel, Args: "ip=auto6"}})
			r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "script", Kind: fleet.ProfileScript, Script: "#!ipxe\nexit\n"}})
			report := reportOverIPv6(c.network, "second")
			if c.change != nil {
				c.change(&report)
			}
			r.propose(report)
			r.propose(fleet.LeaveAgent{SessionHash: "m0second"})

			if c.profile != "" {
				status := map[bool]int{true: 200, false: 409}[c.refusal == ""]
				r.ask("POST /machines/m0/boot", fmt.Sprintf(`{"profile":%q}`, c.profile), status, c.refusal)
				return
			}
			problem := reviewPaths["erase"].review(r).row.Problem
			if (problem == "") != (c.refusal == "") || !strings.Contains(problem, c.refusal) {
				t.Errorf("got problem %q, want %q", problem, c.refusal)
			}
		})
	}
}

func TestABIOSMachineIsRefusedOnceNoNodeServesIPv4(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"install", "erase", "preview", "profile", "installer", "pool"} {
		t.Run(path, func(t *testing.T) {
			r := newReviewRack(t)
			report := reviewReport(0, "second")
			report.Inventory.Firmware.Mode, report.IP = "bios", "10.9.0.5"
			r.propose(report)
			r.propose(fleet.LeaveAgent{SessionHash: "m0second"})
			if prepare := reviewPaths[path].prepare; prepare != nil {
				prepare(r)
			}
			r.serveIPv6(false)
			if problem := reviewPaths[path].review(r).row.Problem; !strings.Contains(problem, "cannot network boot over IPv6") {
				t.Errorf("got problem %q, want a refusal of BIOS", problem)
			}
		})
	}
}

func TestAMachineThatLeftIPv4IsNotListedAtItsOldLease(t *testing.T) {
	r := newReviewRack(t)
	overIPv4 := reviewReport(0, "second")
	overIPv4.IP = "10.9.0.5"
	r.propose(overIPv4)
	r.propose(reportOverIPv6(attachedIPv6, "third"))
	r.ask("GET /machines/m0", "", 200, `"current_address":"`+attachedIPv6+m0Interface+`"`)
}
