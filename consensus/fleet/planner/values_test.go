package planner

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func FuzzValueUse(f *testing.F) {
	f.Add("## template: jinja\n#cloud-config\nfqdn: {{ ds.meta_data.lpmos.name }}.{{ ds.meta_data.lpmos.labels['rack'] | default('none') }}\n")
	f.Add(`{% for key, value in lpmos.labels.items() %}{{ ds["meta-data"].get("lpmos").serial | tojson }}{% endfor %}`)
	f.Add("#include\nhttps://example.org/user-data\n")
	f.Add("Content-Transfer-Encoding: base64\n\ne3sgbHBtb3MudXVpZCB9fQ==\n--")
	f.Fuzz(func(t *testing.T, userData string) {
		for _, ref := range findValueUse(userData).references {
			if ref.name == "" || ref.name == labelPrefix {
				t.Errorf("a variable without a name: %+v", ref)
			}
		}
	})
}

func TestEverySystemHasTheSameVariables(t *testing.T) {
	t.Parallel()
	for _, name := range wire.Variables() {
		if !IsVariable(name) {
			t.Errorf("Ignition and Talos have %q, and cloud-init lacks it", name)
		}
	}
	for name := range emptyValues {
		file := "version: v1alpha1\nmachine:\n  type: {{lpmos." + name + "}}\n"
		got := wire.FirstBoot{UserData: file, Values: map[string]string{name: "filled"}}.FilledUserData()
		if !strings.Contains(got, "filled") {
			t.Errorf("cloud-init has %q, and Talos gets %q", name, got)
		}
	}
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
	{"#include\nhttp://192.0.2.1/x", `{"address":"10.0.0.5",` + everyLabel + `,"mac":"` + mac1 + `","mac1":"` + mac1 +
		`","name":"web1","netmask":"255.255.255.0","prefix":"24","serial":"SER1","static_address":"10.0.0.5","uuid":"` + uuid1 + `"}`, ""},
	{"MIME-Version: 1.0\nContent-Transfer-Encoding: base64\n\n" + base64.StdEncoding.EncodeToString([]byte(rackTemplate)) + "\n--b--\n", `{"labels.rack":"r7"}`, ""},
	{"{{ ds.meta_data.lpmos.labels.row }}", `null`, `"labels.row", which is not set for machine ser1`},
	{"{{ ds.meta_data.lpmos.labels.row | default('1') }} {{ ds.meta_data.lpmos.get('gateway') }}", `null`, ""},
	{"{{ ds.meta_data.lpmos.seriall }}", `null`, `unknown variable "seriall"`},
	{"{{ ds.meta_data.lpmos.labels.owner }}", `{"labels.owner":"a: b"}`, "add | tojson"},
	{"{{ ds.meta_data.lpmos.labels.owner | tojson }}", `{"labels.owner":"a: b"}`, ""},
}

func TestAPlanCarriesTheVariablesThatItUses(t *testing.T) {
	t.Parallel()
	for _, c := range valuesUsed {
		m := waitingMachine(twoDisks())
		m.Address = "10.0.0.5/24"
		m.Labels = map[string]string{"rack": "r7", "rack-unit": "12", "owner": "a: b"}
		p, err := wordedPlan(planning.Input{Machine: m, Settings: settings.Settings{UserData: c.userData}, Hostname: "web1", Image: imageWithFacts()})
		if err != nil {
			t.Fatalf("%q: %v", c.userData, err)
		}
		warns := strings.Contains(said(&p), "variable")
		if got := plain.JSON(p.FirstBoot.Values); got != c.values || warns != (c.warning != "") || !strings.Contains(said(&p), c.warning) {
			t.Errorf("%q gets %s, and the plan says\n%s", c.userData, got, said(&p))
		}
	}
}
