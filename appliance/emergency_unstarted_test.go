package appliance

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/emergency"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
)

const branchSubnet = "10.1.0.0/24"

func TestRootPowerCyclesAProtectedMachineAfterConfirming(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.do(fleet.ProtectMachine{MachineID: consensustest.MachineID(1), Protected: true})
		o.cut()
		o.ask(asRoot, "POST "+machinePath(1)+"/power", `{"action": "cycle", "hard": true, "shutdowns": 0}`, 412)
		o.wantHistory(1, "")
		o.ask(asRoot, "POST "+machinePath(1)+"/power", `{"action": "cycle", "hard": true, "shutdowns": 1}`, 200)
		o.settled(1)
		o.wantHistory(1, "off on")
	})
}

func (o *branchOffice) servedFile() string { return filepath.Join(o.dataDir, emergency.Dir, "served") }

// openTasks makes the branch its network's only node. Machine 1 gets an unapproved task, and machine 2 is queued.
func (o *branchOffice) openTasks() {
	o.setListening(netboot.Listening{For: time.Hour})
	o.do(fleet.PutCluster{Cluster: fleet.Cluster{ID: "c"}})
	time.Sleep(2 * time.Second) // the record begins
	settings := fleet.Settings{Image: "debian-12"}
	o.do(fleet.CreateTask{ID: "t-1", RegionID: "dc1", TargetMAC: o.stored(1).AgentMAC, PhoneToken: "phone", Spec: fleet.Spec{Settings: settings}})
	batch := fleet.CreateBatch{ID: "b", Settings: settings, Restart: true, Confirm: 2,
		Roll: &fleet.RollPlan{AtATime: 1, Patience: time.Minute, Life: 4 * time.Hour}}
	for _, n := range []int{3, 2} {
		o.do(fleet.LeaveAgent{SessionHash: o.stored(n).SessionHash})
		plan := fleet.BatchPlan{MachineID: o.stored(n).ID, TaskID: fmt.Sprint("t-", n), PhoneToken: fmt.Sprint("phone", n), HasData: true}
		o.Nodes[0].View(func(s *fleet.State) {
			draft, _, err := s.Draft(batch, plan, time.Now())
			o.check(err)
			plan.PlanHash = draft.PlanHash
		})
		batch.Plans = append(batch.Plans, plan)
	}
	o.do(batch)
}

func (o *branchOffice) setListening(l netboot.Listening) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l.Subnet = netip.MustParsePrefix(branchSubnet)
	o.listening = []netboot.Listening{l}
}

func (o *branchOffice) taskOf(n int) (t *fleet.Task) {
	id := o.stored(n).TaskID
	o.Nodes[branchNode].View(func(s *fleet.State) { t = s.Task(id) })
	return t
}

func TestAnUnstartedTaskYieldsOnlyIfNoGrantCanExist(t *testing.T) {
	t.Parallel()
	note := func(o *branchOffice) {
		time.Sleep(time.Second)
		o.check(o.node.emergency.NoteServed("t-1"))
		o.check(o.node.emergency.NoteServed("t-2"))
	}
	lose := func(o *branchOffice) { o.check(os.Remove(o.servedFile())) }
	for name, c := range map[string]struct {
		connected, cut func(*branchOffice) // the node restarts after cut
		want           bool
	}{
		"nothing was served": {want: true},
		"both were served":   {connected: note},
		"both were served on a full disk": {connected: func(o *branchOffice) {
			o.check(os.Mkdir(o.servedFile()+".new", 0o700))
			note(o)
		}},
		"the record is lost": {cut: lose},
		"the record is damaged": {connected: note, cut: func(o *branchOffice) {
			text, err := os.ReadFile(o.servedFile())
			o.check(err)
			o.check(os.WriteFile(o.servedFile(), bytes.ReplaceAll(text, []byte(`"t-`), []byte(`"u-`)), 0o600))
		}},
		"the tasks are older than the record": {connected: func(o *branchOffice) {
			lose(o)
			o.restartBranch()
			o.Until("the record begins", func() bool { _, err := os.Stat(o.servedFile()); return err == nil })
		}},
		"a node is heard on the network": {cut: func(o *branchOffice) {
			o.setListening(netboot.Listening{For: time.Hour, Neighbors: []netboot.Neighbor{{NodeID: "n9"}}})
		}},
		"the boot NIC has no carrier": {cut: func(o *branchOffice) { o.setListening(netboot.Listening{}) }},
		"a silent node serves the network": {connected: func(o *branchOffice) {
			for _, node := range o.Nodes {
				o.do(fleet.PutNode{Node: fleet.Node{ID: node.ID(), Name: node.ID(), RegionID: "dc1", Level: fleet.Level, Networks: []string{branchSubnet}}})
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBranchOffice(t, func(t *testing.T, o *branchOffice) {
				o.openTasks()
				if c.connected != nil {
					c.connected(o)
				}
				o.cut()
				if c.cut != nil {
					c.cut(o)
				}
				o.restartBranch()
				o.awaitOutage()
				if got := o.node.emergency.CanWait(o.stored(1), o.taskOf(1), ""); got != c.want {
					t.Errorf("the unapproved task: got can wait %t, want %t", got, c.want)
				}
				o.ask(asRoot, "POST "+machinePath(2)+"/boot", restartRescue, 409, "may have started")
				if !c.want {
					o.ask(asRoot, "POST "+machinePath(2)+"/power", hardOff, 409, "may have started")
					return
				}
				o.ask(asRoot, "POST "+machinePath(2)+"/power", hardOff, 200)
				o.settled(2)
				o.wantHistory(2, "off")
			})
		})
	}
}

func TestTasksFromBeforeARestoreMayHaveStarted(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.openTasks()
		o.do(fleet.RaiseEpoch{Reason: "restore"})
		o.cut()
		if o.node.emergency.CanWait(o.stored(1), o.taskOf(1), "") {
			t.Error("got a task that can wait, want none")
		}
	})
}

func TestATaskCannotWaitIfAnotherNodeServesTheMachineOverIPv6(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.openTasks()
		for _, node := range o.Nodes {
			if node.ID() != o.node.member.Node.ID() {
				o.do(fleet.PutNode{Node: fleet.Node{ID: node.ID(), Name: node.ID(), RegionID: "dc1", Level: fleet.Level,
					Networks6: []string{"2001:db8:9::/64"}}})
			}
		}
		o.cut()
		for agentIP, want := range map[string]bool{"2001:db8:1::5": true, "2001:db8:9::5": false} {
			if got := o.node.emergency.CanWait(o.stored(1), o.taskOf(1), agentIP); got != want {
				t.Errorf("an agent at %s: got can wait %t, want %t", agentIP, got, want)
			}
		}
	})
}

func TestWhichTasksCannotWait(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.openTasks()
		o.cut()
		for name, change := range map[string]func(*fleet.Machine, *fleet.Task){
			"approved":        func(_ *fleet.Machine, t *fleet.Task) { t.Status = wire.StatusApproved },
			"installing":      func(_ *fleet.Machine, t *fleet.Task) { t.Status = wire.StatusInstalling },
			"over SSH":        func(_ *fleet.Machine, t *fleet.Task) { t.OverSSH = true },
			"started by SSH":  func(m *fleet.Machine, _ *fleet.Task) { m.Ticket = &fleet.Ticket{UsedBy: m.BootID} },
			"unfinished":      func(m *fleet.Machine, _ *fleet.Task) { m.Unfinished = true },
			"another network": func(m *fleet.Machine, _ *fleet.Task) { m.AgentIP, m.Addresses = "10.2.0.1", nil },
		} {
			m, task := *o.stored(1), *o.taskOf(1)
			change(&m, &task)
			if o.node.emergency.CanWait(&m, &task, "") {
				t.Errorf("%s: got a task that can wait", name)
			}
		}
	})
}

// Its agent may have found another site's node, which has quorum.
func TestAQueuedMachineInTheAgentHasToReachNoOtherNode(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		o.openTasks()
		o.cut()
		boots := rescueFleet{fleetAdapter{cluster: o.Nodes[branchNode], now: time.Now}, o.node}
		o.check(boots.BootServed(t.Context(), netboot.Machine{MAC: o.stored(2).AgentMAC}, netboot.Decision{Action: pxe.BootAgent}))
		for _, step := range []struct {
			waits  time.Duration
			status int
		}{{0, 409}, {5 * time.Second, 409}, {time.Minute, 200}} {
			o.mu.Lock()
			o.agentWaits = step.waits
			o.mu.Unlock()
			o.ask(asRoot, "POST "+machinePath(2)+"/power", hardOff, step.status)
		}
	})
}
