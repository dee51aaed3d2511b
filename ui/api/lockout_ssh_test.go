package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const surveyedMAC = "52:54:00:08:00:01"

// surveyedInventory is a host that reaches the node from 10.0.0.10, and whose owner has come to 203.0.113.10:2222.
func surveyedInventory() wire.Inventory {
	network := &wire.HostNetwork{SSHPorts: []int{2222},
		Links: []wire.HostLink{{Name: "eth0", Cards: []string{surveyedMAC}, Addresses: []string{"10.0.0.10/24", "203.0.113.10/26"},
			Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "203.0.113.1"}}}},
		Session: &wire.SSHSession{Client: "192.0.2.200", Address: "203.0.113.10", Port: 2222, ReplyLink: "eth0"}}
	return wire.Inventory{Version: wire.InventoryVersion, System: wire.System{Serial: "WEB"}, NICs: []wire.NIC{{Name: "eth0", MAC: surveyedMAC}},
		Disks:  []wire.Disk{{Serial: "DISK", SizeBytes: 1 << 30}},
		Uplink: &wire.Uplink{Cards: []string{surveyedMAC}, Address: "10.0.0.10/24"}, Host: &wire.Host{Network: network}}
}

func newSurveyedRack(t *testing.T) batchRack {
	r := newBatchRack(t, 0)
	r.propose(fleet.SurveyMachine{NewID: "web", Name: "web", IP: "10.0.0.10", Inventory: surveyedInventory()})
	return r
}

// approved is what a client of any release sends after its review.
func (r batchRack) approved(set fleet.Settings) types.NewBatch {
	r.Helper()
	request := types.BatchRequest{Selection: types.Selection{Machines: []string{"web"}}, Settings: set, Restart: true}
	approval := r.tick(r.ask("POST /batches/plan", request, 200, `"plan_hash"`))
	approval.Restart = true
	return types.NewBatch{Settings: set, OverSSH: true, BatchApproval: approval}
}

func TestTheNodeRefusesALockoutOverSSH(t *testing.T) {
	t.Parallel()
	keys := []string{teamKey}
	for reason, set := range map[string]fleet.Settings{
		"would lose 203.0.113.10":       {SSHKeys: keys, Network: &fleet.NetworkForm{DHCP: true}},
		"would not listen on port 2222": {SSHKeys: keys, UserData: "#cloud-config\nvendor_data: {enabled: false}\n"},
	} {
		t.Run(reason, func(t *testing.T) {
			r := newSurveyedRack(t)
			batch := r.approved(set)
			r.ask("POST /batches", batch, 412, "--allow-lockout", reason)
			batch.AllowLockout = true
			r.ask("POST /batches", batch, 201, "!left_out")
		})
	}
}

func TestAnEndedSessionRefusesNoOtherInstall(t *testing.T) {
	r := newSurveyedRack(t)
	batch := r.approved(fleet.Settings{Network: &fleet.NetworkForm{DHCP: true}})
	batch.OverSSH = false
	r.ask("POST /batches", batch, 201, "!left_out")
}

func TestTheLoginHasTheSessionsAddressAndPort(t *testing.T) {
	r := newSurveyedRack(t)
	r.ask("POST /batches", r.approved(fleet.Settings{SSHKeys: []string{teamKey}}), 201)
	booted := surveyedInventory()
	booted.Host = nil
	r.propose(fleet.ReportMachine{BootID: "kexec", SessionHash: "kexec", MAC: surveyedMAC, IP: "10.0.0.10", Inventory: booted})
	var task *fleet.Task
	r.node.Cluster.View(func(st *fleet.State) { task = st.OpenTask(st.Machine("web")) })
	r.propose(fleet.StartInstall{TaskID: task.ID, Generation: task.Generation, PlanHash: task.PlanHash, SessionHash: "kexec"})
	configuring := wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: task.Generation, Progress: configuring}}})
	r.propose(fleet.FinishInstall{TaskID: task.ID, Generation: task.Generation, SessionHash: "kexec"})
	r.ask("GET /machines/web", "", 200, `"address":"203.0.113.10","port":2222,"text":"ssh -p 2222 USER@203.0.113.10`)
	r.ask("GET /known-hosts", "", 200, `"[203.0.113.10]:2222"`)
}
