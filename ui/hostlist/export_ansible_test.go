package hostlist

import (
	"reflect"
	"strings"
	"testing"
)

func TestBothInventoriesHaveTheLogin(t *testing.T) {
	t.Parallel()
	h := Host{Name: "a", ID: "m-1", MACs: []string{"52:54:00:00:07:01"}, Ansible: AnsibleFacts{User: "{{ u }}", Port: 2222,
		HostKeys: []string{"ssh-ed25519 AAAA", "{{ k }}"}, Booted: true, Pool: "lab-1", Holder: "{{CI}}", Preset: "web"}}
	for format, parts := range map[string][]string{
		"ansible":      {`"lpmos_port": 2222`, `"lpmos_user": { "__ansible_unsafe": "{{ u }}" }`, `[ "ssh-ed25519 AAAA", { "__ansible_unsafe": "{{ k }}" } ]`},
		"ansible-yaml": {`lpmos_port: 2222`, `lpmos_user: !unsafe "{{ u }}"`, `["ssh-ed25519 AAAA", !unsafe "{{ k }}"]`},
	} {
		data := export(t, format, h)
		got := strings.Join(strings.Fields(string(data)), " ")
		for _, part := range append(parts, "lpmos_booted", "lpmos_pool_lab_1", "lpmos_holder___ci__", "lpmos_preset_web") {
			if !strings.Contains(got, part) {
				t.Errorf("%s lacks %s: %s", format, part, got)
			}
		}
		list, err := ReadWith(data, Options{UnknownAsLabels: true})
		if err != nil || len(list.Rows) != 1 || !reflect.DeepEqual(list.Rows[0].Host, Host{Name: "a", MACs: h.MACs}) {
			t.Errorf("%s was imported as %+v, %v; want only the name and the MAC", format, list, err)
		}
	}
}
