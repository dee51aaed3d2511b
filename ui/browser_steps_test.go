//go:build system

package ui

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// step does the next thing that a machine would do, and whatever has to come before it. The machine is
// given by id, name or MAC, so it and its task may have been made through the API.
func (r *rack) step(key string, a rackArgs) {
	var m *fleet.Machine
	var t *fleet.Task
	r.Cluster.View(func(s *fleet.State) {
		for _, each := range s.Machines() {
			if each.ID == key || each.Name == key || slices.Contains(each.IDs.MACs, key) {
				m, t = each, s.Task(each.TaskID)
			}
		}
	})
	switch {
	case m != nil && a.Step == "report":
		r.netboot(m, a.Contents)
		return
	case m != nil && a.Step == "pull-disk":
		opened := *m
		opened.Inventory = new(*m.Inventory)
		opened.Inventory.Disks = m.Inventory.Disks[:1]
		r.netboot(&opened, wire.Contents{})
		return
	case m != nil && a.Step == "readings":
		inv := *m.Inventory
		inv.Version = wire.InventoryVersion
		if !m.KnowsChecks() {
			r.do(fleet.ReportMachine{RegionID: m.RegionID, BootID: m.BootID, SessionHash: m.SessionHash, MAC: m.AgentMAC, IP: m.AgentIP, Inventory: inv})
		}
		r.do(fleet.NoteReadings{SessionHash: m.SessionHash, Readings: a.Readings})
		return
	case m != nil && a.Step == "mirrored":
		r.installOnHalves(m)
		return
	case m != nil && a.Step == "storage":
		r.do(fleet.NoteStorage{Key: m.StorageKey, Report: a.Storage})
		return
	case m != nil && a.Step == "tested":
		good := wire.Trial{Grade: wire.GradeGood, Bytes: 1 << 30, BytesPerSecond: 1e9}
		r.do(fleet.NoteCheck{SessionHash: m.SessionHash, Result: wire.CheckResult{ID: m.CheckAsked.ID, Memory: good, Link: good}})
		return
	case m != nil && a.Step == "leave":
		r.do(fleet.LeaveAgent{SessionHash: m.SessionHash})
		return
	case m != nil && a.Step == "members":
		r.do(apitest.StorageNote(m, a.Members))
		return
	case m != nil && strings.HasPrefix(a.Step, "bmc-"):
		r.askBMC(m, a.Step)
		return
	case t == nil:
		r.t.Errorf("%s: there is no machine %s, or it has no task", a.Step, key)
		return
	case a.Step == "next-round": // of its rollout
		r.do(fleet.BeginRound{BatchID: t.BatchID})
		return
	case strings.HasPrefix(a.Step, "erase-"):
		r.erase(m, t, a.Step)
		return
	case a.Step == "installer-starts": // the agent checks the disks, and the machine boots the profile
		r.netboot(m, m.Inventory.Disks[0].Contents)
		r.do(fleet.TakeBoot{MAC: m.AgentMAC, ID: fleet.BootOfTask(t).ID})
		return
	case a.Step == "installer-reports":
		r.do(fleet.ReportUp{PhoneToken: t.PhoneToken, IP: m.AgentIP})
		return
	case t.Status == wire.StatusApproved:
		r.do(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: m.SessionHash})
		r.do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation, Progress: downloaded(20)}}})
	}
	finish := fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: m.SessionHash}
	if t.Plan != nil && t.Plan.FastBoot != nil {
		finish.FastBoot = &wire.FastBootResult{}
	}
	switch a.Step {
	case "progress":
		r.Cluster.Progress(t.ID, downloaded(a.Percent))
	case "download":
		r.Cluster.Progress(t.ID, wire.Progress{Stage: wire.StageDownloading, Percentage: a.Percent, Details: a.Details})
	case "fail":
		finish.Error = &wire.TaskError{Code: wire.CodeVerifyFailed, Message: "read at 1.2 GB: input/output error"}
		r.do(finish)
	case "finish", "up":
		if t.Open() {
			r.do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 97, Details: a.Details}}}})
			r.do(finish)
		}
		if a.Step == "up" {
			r.do(fleet.ReportUp{PhoneToken: t.PhoneToken, Hostname: t.Spec.Hostname, IP: m.AgentIP})
		}
	case "user-data-failed":
		r.do(fleet.ReportUp{PhoneToken: t.PhoneToken, Result: fleet.UserDataFailed, FailedModules: []string{"scripts_user"}})
	case "silent":
		r.do(r.SilenceAfterFastBoot(m))
	case "through-firmware":
		r.do(fleet.NoteSystemBoot{Key: m.FastBootKey, ThroughFirmware: true})
	case "user-data-running":
		r.do(fleet.ReportStarted{PhoneToken: t.PhoneToken, IP: m.AgentIP})
	case "unseen", "other-mac":
		r.do(fleet.NotePresence{Systems: []fleet.Presence{{MachineID: m.ID, TaskID: t.ID, UnseenSince: r.Clock.Now().Add(-12 * time.Minute),
			OtherMAC: a.Step == "other-mac"},
			{MachineID: m.ID, TaskID: t.ID, Outage: true, BootedAt: m.Monitoring.BootedAt}}})
	default:
		r.t.Errorf("unknown step %q", a.Step)
	}
}

// askBMC notes what the leader hears from a machine's BMC: it "answers" that the machine is on, says
// that it is "off", or "fails". Its certificate can be "pinned", and then change.
func (r *rack) askBMC(m *fleet.Machine, step string) {
	note := fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Reading: fleet.PowerReading{State: fleet.PowerOn}}
	r.Cluster.View(func(s *fleet.State) { note.Term = s.Leader().Term })
	if m.Power.Request != nil {
		note.Step = fleet.PowerDone
	}
	switch step {
	case "bmc-off":
		note.Reading.State = fleet.PowerOff
	case "bmc-pinned":
		note.Reading.Pin = string(people.HashSecret(m.ID))
	case "bmc-new-certificate":
		note.Problem = &fleet.PowerProblem{Kind: fleet.ProblemCertificate, Text: "the BMC's certificate has changed", Seen: string(people.HashSecret("new " + m.ID))}
	case "bmc-is-that-of-m-1":
		note.Problem = &fleet.PowerProblem{Kind: fleet.ProblemCertificate, Text: "the BMC's certificate has changed", Seen: string(people.HashSecret("m-1"))}
	case "bmc-fails":
		note.Step, note.Problem = fleet.PowerCheck, &fleet.PowerProblem{Text: "its BMC refuses the password"}
	case "bmc-answers":
		note.Reading.Protocol = "redfish"
	case "bmc-busy":
		note.Step, note.Problem = fleet.PowerCheck, &fleet.PowerProblem{Kind: "busy", Text: "the machine was left on, because its BMC was running a BIOS job"}
	case "bmc-cuts-power":
		note.Step, note.Reading.State = fleet.PowerCut, fleet.PowerOff
	case "bmc-dead":
		note.Problem = &fleet.PowerProblem{Kind: fleet.ProblemUnreachable, Text: "the BMC does not respond"}
	case "bmc-wrong-password":
		note.Problem = &fleet.PowerProblem{Kind: fleet.ProblemPassword,
			Text: `the BMC rejected the username or password: "Invalid username or password" (HTTP 401)`,
			Hint: "Correct the BMC username and password, and check that the account is not locked."}
	}
	r.do(note)
}

// netboot starts a new agent on a machine, whose first disk has the given contents.
func (r *rack) netboot(m *fleet.Machine, first wire.Contents) {
	inv := *cmp.Or(m.Inventory, hardwareFor(m))
	inv.Disks = slices.Clone(inv.Disks)
	inv.Disks[0].Contents = first
	boot, card := fmt.Sprintf("%x", sha256.Sum256([]byte(r.Clock.Now().String()))), inv.NICs[0]
	r.do(fleet.ReportMachine{NewID: "m-" + boot[:8], RegionID: "dc1", BootID: boot[:32], SessionHash: boot, MAC: card.MAC, IP: card.IP, Inventory: inv})
}

// hardwareFor makes up a server that matches what was declared.
func hardwareFor(m *fleet.Machine) *wire.Inventory {
	inv, own := apitest.Server(), sha256.Sum256([]byte(m.ID))
	inv.System.UUID = fmt.Sprintf("4c4c4544-0035-4d10-8052-%x", own[:6])
	inv.System.Serial = cmp.Or(m.IDs.Serial, fmt.Sprintf("%X", own[:4]))
	macs := m.IDs.MACs
	if len(macs) == 0 {
		macs = []string{"52:" + net.HardwareAddr(own[:5]).String()}
	}
	for n, mac := range macs {
		inv.NICs = append(inv.NICs, wire.NIC{Name: fmt.Sprint("eno", n+1), MAC: mac, Link: true, Boot: n == 0})
	}
	inv.NICs[0].IP = cmp.Or(m.AssignedAddresses()[macs[0]], fmt.Sprintf("10.78.%d.%d", own[0], own[1]))
	for n := range inv.Disks {
		inv.Disks[n].Serial, inv.Disks[n].WWN = fmt.Sprintf("%s-D%d", inv.System.Serial, n+1), fmt.Sprintf("naa.5002%x%02x", own[:5], n)
	}
	return &inv
}
