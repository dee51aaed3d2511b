package fleet

import (
	"maps"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func labelled(labels map[string]string) PutMachines {
	return PutMachines{Edits: []MachineEdit{{MachineID: "m1", Labels: labels}}}
}

// withTemplate has task t1 wait for approval with that user data.
func withTemplate(t *testing.T, level, agent int, userData string) *rig {
	r := newRig(t)
	b, task := holding("boot-1", wire.Contents{}), create("t1")
	b.Inventory.Version, task.Spec.UserData = agent, userData
	record := labelled(map[string]string{"rack": "r7", "rack-unit": "12", "owner": "a: b"})
	record.Edits[0].Address = new("10.0.0.5/24")
	r.must(RaiseLevel{Level: level}, imageWithFacts(), b, record, task)
	return r
}

const rackTemplate = "## template: jinja\n#cloud-config\nfinal_message: {{ ds.meta_data.lpmos.labels.rack }}\n"

func TestTheVariablesOfAPlanComeFromTheMachinesRecord(t *testing.T) {
	t.Parallel()
	got := withTemplate(t, Level, wire.InventoryVersion, "#include\nhttp://192.0.2.1/x").task("t1").Plan.FirstBoot.Values
	want := map[string]string{"address": "10.0.0.5", "prefix": "24", "mac": mac1, "name": "web1", "serial": "SER1",
		"static_address": "10.0.0.5", "netmask": "255.255.255.0", "mac1": mac1,
		"uuid": uuid1, "labels.owner": "a: b", "labels.rack": "r7", "labels.rack-unit": "12"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyALabelThatIsUsedEndsAnApproval(t *testing.T) {
	t.Parallel()
	r := withTemplate(t, Level, wire.InventoryVersion, rackTemplate)
	r.must(r.approve("t1"))
	r.must(labelled(map[string]string{"owner": "bob"}), holding("boot-2", wire.Contents{}))
	if got := r.task("t1").Status; got != wire.StatusApproved {
		t.Fatalf("after another label has changed the task is %s", got)
	}
	r.must(labelled(map[string]string{"rack": "r8"}))
	r.wantStopped("edited the machine record")
	if got := r.task("t1").Plan.FirstBoot.Values["labels.rack"]; got != "r8" {
		t.Errorf("the plan to review has the rack %q", got)
	}
}

func TestVariablesNeedTheLevelAndANewAgent(t *testing.T) {
	t.Parallel()
	if p := withTemplate(t, LevelRacks, wire.InventoryVersion, rackTemplate).task("t1").Plan; p.FirstBoot.Values != nil {
		t.Errorf("below LevelConsent the plan has %v", p.FirstBoot.Values)
	}
	if task := withTemplate(t, Level, 1, rackTemplate).task("t1"); task.Plan != nil || !strings.Contains(task.Problem, "network boot the machine again") {
		t.Errorf("an old agent gets %+v and %q", task.Plan, task.Problem)
	}
}

func TestAValueOfTheNetworkFileEndsAnApproval(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	task := create("t1")
	task.Spec.NetworkConfig = "id: {{labels.vlan}}"
	r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-1", wire.Contents{}), labelled(map[string]string{"vlan": "7"}), task)
	r.must(r.approve("t1"))
	r.must(labelled(map[string]string{"owner": "bob"}))
	if got := r.task("t1").Status; got != wire.StatusApproved {
		t.Fatalf("after another label has changed the task is %s, want it approved", got)
	}
	r.must(labelled(map[string]string{"vlan": "8"}))
	got := r.task("t1")
	if got.Status != wire.StatusNeedsReview || got.Plan.FirstBoot.NetworkConfig != "id: 8" {
		t.Errorf("the task is %s with %q, want a review of VLAN 8", got.Status, got.Plan.FirstBoot.NetworkConfig)
	}
}
