package planner

import (
	"maps"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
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
	names := slices.Sorted(maps.Keys(machineValues(&planning.Machine{}, spec{})))
	if !slices.Equal(names, slices.Sorted(slices.Values(wire.Variables()))) {
		t.Errorf("cloud-init has %q, Ignition and Talos have %q", names, wire.Variables())
	}
}
