package fleet

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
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

const (
	rackTemplate = "## template: jinja\n#cloud-config\nfinal_message: {{ ds.meta_data.lpmos.labels.rack }}\n"
	everyLabel   = `"labels.owner":"a: b","labels.rack":"r7","labels.rack-unit":"12"`
)

var valuesUsed = []struct{ userData, values, warning string }{
	{"#cloud-config\n# lpmos.serial\nruncmd: [\"docker ps --format '{{.Names}}' lpmos\"]", `null`, ""},
	{"#!/bin/sh\ncat <<E\n#include <stdio.h>\nE", `null`, ""},
	{rackTemplate, `{"labels.rack":"r7"}`, ""},
	{"{{ds.meta_data.lpmos.address}}/{{ ds['meta_data']['lpmos']['prefix'] }} {{ lpmos.name.upper() }}", `{"address":"10.0.0.5","name":"web1","prefix":"24"}`, ""},
	{`- "{{ ds.meta_data.lpmos.labels[\"rack-unit\"] }} {{ ds.meta_data.lpmos.labels.rack_unit }}"`, `{"labels.rack-unit":"12","labels.rack_unit":"12"}`, ""},
	{"{% for k, v in ds.meta_data.lpmos.labels.items() %}", `{` + everyLabel + `}`, ""},
	{"#include\nhttp://192.0.2.1/x", `{"address":"10.0.0.5",` + everyLabel + `,"mac":"` + mac1 + `","name":"web1","prefix":"24","serial":"SER1","uuid":"` + uuid1 + `"}`, ""},
	{"MIME-Version: 1.0\nContent-Transfer-Encoding: base64\n\n" + base64.StdEncoding.EncodeToString([]byte(rackTemplate)) + "\n--b--\n", `{"labels.rack":"r7"}`, ""},
	{"{{ ds.meta_data.lpmos.labels.row }}", `null`, `"labels.row", and machine ser1 has no value`},
	{"{{ ds.meta_data.lpmos.labels.row | default('1') }} {{ ds.meta_data.lpmos.get('gateway') }}", `null`, ""},
	{"{{ ds.meta_data.lpmos.seriall }}", `null`, `"seriall", which does not exist`},
	{"{{ ds.meta_data.lpmos.labels.owner }}", `{"labels.owner":"a: b"}`, "add | tojson"},
	{"{{ ds.meta_data.lpmos.labels.owner | tojson }}", `{"labels.owner":"a: b"}`, ""},
}

func TestAPlanCarriesTheVariablesThatItUses(t *testing.T) {
	t.Parallel()
	for _, c := range valuesUsed {
		p := withTemplate(t, Level, wire.InventoryVersion, c.userData).task("t1").Plan
		warns := strings.Contains(said(p), "variable")
		if got := plain.JSON(p.FirstBoot.Values); got != c.values || warns != (c.warning != "") || !strings.Contains(said(p), c.warning) {
			t.Errorf("%q gets %s, and the plan says\n%s", c.userData, got, said(p))
		}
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
	r.wantStopped("changed the machine's record")
	if got := r.task("t1").Plan.FirstBoot.Values["labels.rack"]; got != "r8" {
		t.Errorf("the plan to review has the rack %q", got)
	}
}

func TestVariablesNeedTheLevelAndANewAgent(t *testing.T) {
	t.Parallel()
	if p := withTemplate(t, LevelRacks, wire.InventoryVersion, rackTemplate).task("t1").Plan; p.FirstBoot.Values != nil {
		t.Errorf("below LevelConsent the plan has %v", p.FirstBoot.Values)
	}
	if task := withTemplate(t, Level, 1, rackTemplate).task("t1"); task.Plan != nil || !strings.Contains(task.Problem, "netboot the machine again") {
		t.Errorf("an old agent gets %+v and %q", task.Plan, task.Problem)
	}
}
