package main

import (
	"context"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/auth"
)

// rackCommand is a node in memory with the image tiny and no machines. Machine N is one digit.
//
//	rack                 start it: anna is signed in at port 8080, olga at 8081 and omar at 8082
//	rack blank N…        machines report MAC 52:54:00:00:07:0N, serial SN-N and the blank disk DISK-N
//	rack secure N…       the same, with Secure Boot on
//	rack used N…         the same, with Debian on the disk
//	rack new|secondhand N… as blank and used, but they can be erased, and the second disk of a new one is blank too
//	rack files N…        the same, with the disks of apitest.FileServerDisks
//	rack shelf N…        as files, with 26 disks that all hold data
//	rack wwns            from now on, their disks have WWNs, which an installer needs
//	rack ready           the image debian-13 is added, which is ready for a mirror
//	rack loses N…        their systems report that disk SSD-N-2 is gone
//	rack leaves N…       they leave the agent for their own disks
//	rack claims N…       as blank, with a BMC at 10.0.9.N
//	rack refuses N…      their agents find IPMI over LAN switched off, and create no account
//	rack reads|ails|tests|flunks N… see checkedMachine
//	rack installs N…     they finish their approved installs and come up
//	rack stumbles N…     the same, but their user data fails
//	rack windows         the image windows is added, which cannot report its first boot
//	rack writes N…       they finish their approved installs, and report nothing
//	rack hangs N…        they finish them, and stay silent after their fast boots
//	rack fails N…        their approved installs fail
//	rack starts|reports|stalls|hesitates|loops N… see installerMachine
//	rack watch NAME ARGS… let "lpmos ARGS…" run; watched NAME sees both its outputs, and "exit CODE"
func rackCommand(ts *testscript.TestScript, _ bool, args []string) {
	node := ts.Value(fleetKey{}).(*apitest.Node)
	do := func(body fleet.Body) {
		_, err := node.Cluster.Propose(context.Background(), body)
		ts.Check(err)
	}
	if len(args) == 0 {
		do(fleet.PutImage{Image: fleet.Image{Name: "tiny", OSType: "tiny", Digest: strings.Repeat("7", 64), SizeBytes: 64 << 20, Sector: 512}})
		serveFleet(ts, node, "127.0.0.1:8080", apitest.Anna)
		serveFleet(ts, node, "127.0.0.1:8081", auth.Caller{Name: "olga", UserID: "u-olga", Role: people.Admin})
		serveFleet(ts, node, "127.0.0.1:8082", auth.Caller{Name: "omar", UserID: "u-omar", Role: people.Admin})
		return
	}
	if args[0] == "wwns" {
		ts.Setenv("RACK_WWNS", "yes")
		return
	}
	if args[0] == "ready" {
		do(fleet.PutImage{Image: apitest.ReadyImage()})
		return
	}
	if args[0] == "windows" {
		img := apitest.ReadyImage()
		img.Name, img.Facts.Config = "windows", wire.ConfigWindows
		do(fleet.PutImage{Image: img})
		return
	}
	if args[0] == "unfit" {
		img := apitest.ReadyImage()
		img.Name, img.Facts.UEFI = "unfit", false
		do(fleet.PutImage{Image: img})
		return
	}
	if args[0] == "watch" {
		begin(ts, args[1], args[2:])
		return
	}
	for _, n := range args[1:] {
		mac, session := "52:54:00:00:07:0"+n, "s-"+n
		switch args[0] {
		case "blank", "secure", "new", "used", "secondhand", "claims", "files", "shelf", "cabled":
			inv := apitest.Server()
			inv.System.Serial, inv.Disks[0].Serial = "SN-"+n, "DISK-"+n
			inv.Disks[0].WWN, inv.Disks[1].WWN, inv.Disks[1].Serial = "", "", "KEPT-"+n
			if ts.Getenv("RACK_WWNS") != "" {
				inv.Disks[0].WWN = "naa.5000c500a0b1c20" + n
				inv.Disks[1].WWN = "naa.5000c500a0b1c21" + n
			}
			inv.NICs = []wire.NIC{{Name: "eno1", MAC: mac, Link: true, Boot: true}}
			if args[0] == "cabled" {
				inv.NICs = append(inv.NICs, wire.NIC{Name: "eno2", MAC: "52:54:00:00:08:0" + n, Link: true})
			}
			if args[0] == "new" {
				inv.Disks[1].Contents = wire.Contents{}
			}
			if args[0] == "secure" {
				inv.Firmware.SecureBoot = true
			}
			if args[0] == "used" || args[0] == "secondhand" {
				inv.Disks[0].Contents = inv.Disks[1].Contents
			}
			if args[0] == "files" {
				inv.Disks = apitest.FileServerDisks(n, 4)
			}
			if args[0] == "shelf" {
				old := wire.Contents{Signatures: []string{"xfs"}}
				inv.Disks = apitest.FileServerDisks(n, 24)
				for i := range inv.Disks {
					inv.Disks[i].Contents = old
				}
			}
			if args[0] == "claims" {
				inv.BMC = &wire.BMC{IP: "10.0.9." + n}
			}
			do(fleet.ReportMachine{NewID: "m-" + n, RegionID: "dc1", BootID: "b-" + n, SessionHash: session, MAC: mac, Inventory: inv})
			if args[0] == "new" || args[0] == "secondhand" {
				do(fleet.NoteReadings{SessionHash: session})
			}
		case "refuses":
			result := wire.BMCAccountResult{ID: awaitAccountRequest(ts, node, mac), Code: wire.CodeIPMIOff, Message: "IPMI over LAN is switched off"}
			do(fleet.NoteBMCAccount{SessionHash: session, Result: result})
		case "reads", "ails", "tests", "flunks":
			checkedMachine(ts, node, args[0], n)
		case "starts", "reports", "stalls", "hesitates", "loops":
			installerMachine(ts, node, args[0], mac)
		case "loses":
			var m *fleet.Machine
			node.Cluster.View(func(s *fleet.State) { m = s.MachineByMAC(mac) })
			do(apitest.StorageNote(m, map[string]wire.MemberState{"SSD-" + n + "-2": wire.MemberMissing}))
		case "runs":
			var m *fleet.Machine
			node.Cluster.View(func(s *fleet.State) { m = s.MachineByMAC(mac) })
			do(fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Reading: fleet.PowerReading{State: fleet.PowerOn}})
		case "leaves":
			do(fleet.LeaveAgent{SessionHash: session})
		case "installs", "stumbles", "writes", "hangs", "fails", "breaks":
			var m *fleet.Machine
			var t *fleet.Task
			node.Cluster.View(func(s *fleet.State) { m, t = s.MachineByMAC(mac), s.Task(s.MachineByMAC(mac).TaskID) })
			do(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: session})
			for i, stage := range []wire.Stage{wire.StagePartitioning, wire.StageDownloading, wire.StageInstalling, wire.StageConfiguring} {
				progress := wire.Progress{Stage: stage, Percentage: float64(12 + 29*i)}
				do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation, Progress: progress}}})
			}
			end := fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: session}
			if args[0] == "fails" {
				end.Error = &wire.TaskError{Code: wire.CodeVerifyFailed, Message: "chunk 17 differs"}
			}
			if args[0] == "breaks" {
				end.Error = &wire.TaskError{Code: wire.CodeDiskError, Message: "its disk is failing", Failing: []wire.DiskID{t.Plan.Erase.DiskID}}
			}
			if t.Plan.FastBoot != nil {
				end.FastBoot = &wire.FastBootResult{}
			}
			do(end)
			if args[0] == "hangs" {
				do(node.SilenceAfterFastBoot(m))
			} else if args[0] == "stumbles" {
				do(fleet.ReportUp{PhoneToken: t.PhoneToken, Result: fleet.UserDataFailed, FailedModules: []string{"scripts_user"}})
			} else if end.Error == nil && args[0] != "writes" {
				do(fleet.ReportUp{PhoneToken: t.PhoneToken})
			}
		default:
			ts.Fatalf("rack has no command %q", args[0])
		}
	}
}

// awaitAccountRequest returns the id of the machine's request for a BMC account, once it has an open one.
func awaitAccountRequest(ts *testscript.TestScript, node *apitest.Node, mac string) string {
	for deadline := time.Now().Add(testkit.Patience); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		var a *fleet.BMCAccount
		node.Cluster.View(func(s *fleet.State) { a = s.MachineByMAC(mac).BMCAccount })
		if a.IsOpen() {
			return a.ID
		}
	}
	ts.Fatalf("no account was approved for %s", mac)
	return ""
}
