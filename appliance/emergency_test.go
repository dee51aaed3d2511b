package appliance

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/appliance/emergency"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	hardOff       = `{"action": "off", "hard": true, "shutdowns": 1}`
	restartRescue = `{"profile": "rescue", "restart": true, "shutdowns": 1}`
)

func inBranchOffice(t *testing.T, f func(*testing.T, *branchOffice)) {
	t.Parallel()
	if _, err := branchPasswordHash(); err != nil { // outside the bubble, since tests share it
		t.Fatal(err)
	}
	consensustest.Bubble(t, func(t *testing.T) { f(t, newBranchOffice(t)) })
}

// In a power cut, the node stops before it has noticed that the WAN link is down.
func TestAfterAPowerCutTheDataIsNoOlderThanItsLastChange(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		time.Sleep(10 * time.Second)
		changedAt := time.Now().Truncate(time.Second)
		o.ask(asRoot, "POST /tokens", `{"name": "ci", "role": "admin"}`, 201)
		time.Sleep(time.Second) // it learns what is committed
		o.Isolate(branchNode)
		o.restartBranch()
		o.awaitOutage()
		if got := decoded[types.ClusterView](o, o.ask(asRoot, "GET /cluster", "", 200)).HeardAt; got.Before(changedAt) {
			t.Errorf("the data is as of %s, want %s or later", got, changedAt)
		}
	})
}

func TestSessionsAtADisconnectedNode(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		earlier, signedOut, oldLink := o.byPassword(), o.byPassword(), o.link("")
		token := credential(decoded[types.CreatedAPIToken](o, o.ask(asRoot, "POST /tokens", `{"name": "ci", "role": "admin"}`, 201)).Key)
		o.cut()
		cutAt := time.Now()
		time.Sleep(time.Second)
		o.restartBranch()
		o.awaitOutage()
		if got := decoded[types.ClusterView](o, o.ask(asRoot, "GET /cluster", "", 200)).HeardAt; got.After(cutAt) || cutAt.Sub(got) > 10*time.Second {
			t.Errorf("after a restart, the data is as of %s, want just before %s", got, cutAt)
		}

		o.ask("", "POST /session", `{"name": "ada", "password": "wrong"}`, 401)
		o.ask("", "POST /session", oldLink, 503, "login-link")
		viewer, link := o.byPassword(), o.link("")
		root := o.signIn(link)
		o.ask("", "POST /session", link, 401)
		for _, session := range []credential{earlier, viewer, o.signIn(o.link("ada"))} {
			o.ask(session, "GET /session", "", 200, `"role":"viewer"`, `"offline":true`)
			o.ask(session, "GET /machines", "", 200)
			for _, route := range []string{"GET /backup", "GET /users", "GET " + machinePath(1) + "/console", "POST " + machinePath(1) + "/power"} {
				o.ask(session, route, hardOff, 403, "disconnected")
			}
		}
		o.ask(root, "GET /session", "", 200, `"emergency":true`)
		o.ask(token, "POST "+machinePath(1)+"/power", hardOff, 503)
		o.ask(token, "POST "+machinePath(1)+"/boot", `{"profile": "rescue"}`, 503)
		o.wantHistory(1, "")
		o.ask(signedOut, "DELETE /session", "", 204)
		o.ask(signedOut, "GET /machines", "", 401)

		socket, _, err := websocket.Dial(t.Context(), "ws://127.0.0.1:8080/ws", &websocket.DialOptions{
			HTTPClient: consensustest.Serve(t, o.node.page).Client(),
			HTTPHeader: http.Header{"Cookie": {string(viewer)}, "Origin": {"http://127.0.0.1:8080"}}})
		o.check(err)
		defer func() { _ = socket.CloseNow() }()
		socket.SetReadLimit(-1)
		o.Net.Heal()
		for err == nil {
			_, _, err = socket.Read(t.Context())
		}
		if got := websocket.CloseStatus(err); got != 4401 {
			t.Errorf("the socket ended with %v, want status 4401", err)
		}
		o.ask(viewer, "GET /machines", "", 401)
		o.ask(root, "GET /machines", "", 401)
		o.ask(earlier, "GET /session", "", 200, `"role":"admin"`)
		o.Until("the sign-ins and the sign-out are recorded", func() bool {
			return len(o.records("session.offline_signed_in")) == 3 && len(o.records("session.signed_out")) == 1
		})
		o.cut()
		o.ask(root, "GET /machines", "", 401) // another outage does not revive it
	})
}

func TestEmergencyPowerIsAuditedOnceAndNotRepeated(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.cut()
		began := time.Now()
		o.ask(asRoot, "POST "+machinePath(1)+"/power", hardOff, 200)
		if got := o.settled(1).Power; got.State != "off" || got.Problem != "" {
			t.Errorf("got %+v, want off", got)
		}
		o.ask(asRoot, "POST "+machinePath(2)+"/power", `{"action": "cycle", "shutdowns": 1}`, 200)
		o.Until("the shutdown is sent", func() bool { return o.bmc(2).history() != "" })
		o.ask(asRoot, "POST "+machinePath(3)+"/power", hardOff, 409, "one power action at a time")
		o.restartBranch()
		o.awaitOutage()
		if got := o.settled(1).Power.State; got != "off" {
			t.Errorf("after a restart: got %q, want off", got)
		}

		// The node dies after the log has taken its journal, and before it has deleted that.
		journal, copied := filepath.Join(o.dataDir, emergency.Dir), filepath.Join(t.TempDir(), "copy")
		o.check(os.CopyFS(copied, os.DirFS(journal)))
		o.heal()
		o.Until("the actions are recorded", func() bool { return len(o.node.emergency.Unreported()) == 0 })
		o.stop()
		o.check(errors.Join(os.RemoveAll(journal), os.Rename(copied, journal)))
		o.restartBranch()
		o.Until("they are reported again", func() bool { return len(o.node.emergency.Unreported()) == 0 })

		got := o.records("emergency.")
		if len(got) != 2 || got[0].Result != "done" || got[1].Result != "unknown" || got[0].By != "local" || !got[0].At.Equal(began) {
			t.Fatalf("got %+v, want one action by local that was done at %s, and one with an unknown result", got, began)
		}
		o.Until("the stored state catches up", func() bool { return o.isIdle(1) && o.stored(1).IsOff() })
		time.Sleep(10 * time.Second)
		o.wantHistory(1, "off")
		o.wantHistory(2, "soft-off")
		o.wantHistory(3, "")
	})
}

func TestTheLeaderWaitsForAnEmergencyActionAndDropsItsOwnRequest(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.cut()
		o.ask(asRoot, "POST "+machinePath(1)+"/power", `{"action": "off", "shutdowns": 1}`, 200) // the OS takes its time
		o.heal()
		o.Until("the leader knows", func() bool { return isInEmergency(o.Nodes[0].Status(), consensustest.MachineID(1)) })
		o.do(fleet.AskPower{MachineID: consensustest.MachineID(1), Action: fleet.PowerCycle, Hard: true})
		time.Sleep(10 * time.Second)
		o.wantHistory(1, "soft-off")

		o.check(o.bmc(1).Power(t.Context(), "off"))
		o.Until("the request is cancelled", func() bool { return o.stored(1).Power.Failed() != nil })
		time.Sleep(10 * time.Second)
		o.wantHistory(1, "soft-off off")
	})
}

func TestWhatEmergencyAccessRefuses(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.do(fleet.ProtectMachine{MachineID: consensustest.MachineID(1), Protected: true})
		task := o.do(fleet.CreateTask{ID: "t-1", RegionID: "dc1", TargetMAC: o.stored(2).AgentMAC, PhoneToken: "phone",
			Spec: fleet.Spec{Settings: fleet.Settings{Image: "debian-12"}, Hostname: "two"}}).(*fleet.Task)
		o.do(fleet.DecideTask{TaskID: task.ID, Approved: true, PlanHash: task.PlanHash, By: "ada"})
		o.cut()

		o.ask(asRoot, "POST "+machinePath(1)+"/boot", `{"profile": "rescue", "restart": true, "power": "restart", "shutdowns": 1}`, 409, "protected")
		o.ask(asRoot, "POST "+machinePath(2)+"/power", hardOff, 409, "may have started")
		o.ask(asRoot, "POST "+machinePath(2)+"/boot", restartRescue, 409, "may have started")
		o.ask(asRoot, "GET "+machinePath(2), "", 200, `"power_status":""`, `"power_off":"machine`)
		o.ask(asRoot, "POST /machines/actions", `{"select": "*", "action": "power_on"}`, 409, "one machine at a time")
		o.ask(asRoot, "POST "+machinePath(3)+"/boot", `{"profile": "memtest"}`, 503)

		journal := filepath.Join(o.dataDir, emergency.Dir)
		time.Sleep(time.Second)
		o.check(os.Rename(journal, journal+".away"))
		o.check(os.WriteFile(journal, nil, 0o600)) // now even root cannot write there
		o.ask(asRoot, "POST "+machinePath(3)+"/power", hardOff, 507, "was not performed")
		o.check(os.Remove(journal))
		o.check(os.Rename(journal+".away", journal))

		o.bmc(3).mu.Lock()
		o.bmc(3).uuid = o.stored(1).IDs.UUID
		o.bmc(3).mu.Unlock()
		o.ask(asRoot, "POST "+machinePath(3)+"/power", hardOff, 200)
		if got := o.settled(3).Power; got.Kind != fleet.ProblemIdentity {
			t.Errorf("at another machine's BMC: got %+v, want a problem of identity", got)
		}
		for n := 1; n <= 3; n++ {
			o.wantHistory(n, "")
		}
		o.heal()
		o.Until("the failure is recorded", func() bool { return len(o.records("emergency.")) > 0 })
		if got := o.records("emergency."); len(got) != 1 || got[0].Result != "failed" {
			t.Errorf("got %+v, want only the failure", got)
		}
	})
}

func TestEmergencyAccessSwitchesNothingWhileANeighborHasQuorum(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.cut()
		o.mu.Lock()
		o.neighbor = o.Nodes[0].ID()
		o.mu.Unlock()
		o.ask(asRoot, "POST "+machinePath(3)+"/power", hardOff, 409, "on the same network has quorum")
		o.ask(asRoot, "POST "+machinePath(3)+"/boot", restartRescue, 409, "on the same network has quorum")
		o.ask(asRoot, "POST "+machinePath(3)+"/power", `{"action": "status"}`, 200)
		o.settled(3)
		o.wantHistory(3, "")
	})
}

func TestTheRescueSystemBootsOnceWithoutQuorum(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
		o.do(fleet.PutPreset{Preset: fleet.Preset{Name: "base", Settings: fleet.Settings{SSHKeys: []string{key}}}})
		o.cut()
		o.ask(asRoot, "POST "+machinePath(1)+"/power", hardOff, 200)
		o.settled(1)
		o.ask(asRoot, "POST "+machinePath(1)+"/boot", `{"profile": "rescue"}`, 200)
		o.settled(1)
		o.wantHistory(1, "off netboot")
		o.ask(asRoot, "POST "+machinePath(2)+"/boot", `{"profile": "rescue"}`, 200) // it never netboots

		state := o.Nodes[branchNode]
		decider := rescueFleet{fleetAdapter{cluster: state, now: time.Now}, o.node}
		profiles := rescueProfiles{profileAdapter{cluster: state, now: time.Now}, o.node}
		firmware := netboot.Machine{MAC: o.stored(1).AgentMAC, Addr: netip.MustParseAddr("10.1.0.2")}
		nodeAddr := netip.MustParseAddrPort("10.1.0.1:8080")
		decision := decider.Decide(t.Context(), firmware)
		impostor := firmware
		impostor.UUID = o.stored(2).IDs.UUID
		if _, err := profiles.Take(t.Context(), impostor, decision, nodeAddr); err == nil {
			t.Error("firmware with another UUID got the rescue system")
		}
		profile, err := profiles.Take(t.Context(), firmware, decision, nodeAddr)
		o.check(err)
		if again := decider.Decide(t.Context(), firmware); profile.Kind != netboot.ProfileRescue || again.Action == pxe.BootProfile {
			t.Fatalf("got %+v and then %+v, want the rescue system once", profile, again)
		}
		token := regexp.MustCompile(`/up/(\w+)`).FindStringSubmatch(profile.Args)[1]
		if keys, _, err := profiles.Answer(token, fleet.RescueKeysFile, nodeAddr, firmware.Addr); keys != key {
			t.Errorf("got the keys %q (%v), want %q", keys, err, key)
		}
		report := httptest.NewRequest(http.MethodPost, "/up/"+token, strings.NewReader("hostname=rescue"))
		o.node.withRescueReports(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), report)
		o.ask(asRoot, "GET "+machinePath(1), "", 200, "root@192.0.2.1")

		time.Sleep(2 * time.Minute)
		o.heal()
		o.Until("both are recorded", func() bool { return len(o.records("emergency.rescue")) == 2 })
		if got := o.records("emergency.rescue"); got[0].Result != "done" || got[1].Result != "cancelled" {
			t.Errorf("got %s and %s, want done and cancelled", got[0].Result, got[1].Result)
		}
		if got := decider.Decide(t.Context(), netboot.Machine{MAC: o.stored(2).AgentMAC}); got.Action == pxe.BootProfile {
			t.Errorf("after the outage: got %+v, want no rescue system", got)
		}
	})
}

func TestANewMachineIsListedWithoutQuorum(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.cut()
		o.mu.Lock()
		o.waiting = []emergency.WaitingAgent{{MAC: "52:54:00:00:00:77", IP: "10.1.0.77", Region: "dc1", Since: time.Now()}}
		o.mu.Unlock()
		time.Sleep(time.Second)
		o.ask(o.byPassword(), "GET /machines", "", 200, `"id":"new-525400000077"`, `"unrecorded":true`, "just booted")
		o.ask(asRoot, "POST /machines/new-525400000077/boot", `{"profile": "rescue"}`, 409, "is new")
		o.heal()
		time.Sleep(time.Second)
		o.ask(asRoot, "GET /machines/new-525400000077", "", 404)
	})
}
