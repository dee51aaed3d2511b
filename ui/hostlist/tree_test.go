package hostlist

import (
	"strings"
	"testing"
)

func TestSectionsThatAreNotReadAreNamed(t *testing.T) {
	t.Parallel()
	const machines = "machines:\n  - name: old-01\n    mac: 52:54:0:0:9:ad\n"
	const presets = "presets:\n  - name: web\n    image: debian-12\n"
	const host = `[{"name": "old-01", "mac": "52:54:0:0:9:ad"}]`
	for _, c := range []struct{ text, want string }{
		{machines, ""},
		{"version: 1\nimages: []\n" + machines, ""},
		{presets + machines, `"presets"`},
		{machines + presets, `"presets"`},
		{presets + machines + "policy:\n  cap: 5\nusers: [ann]\n", `"presets", "policy", "users"`},
		{presets + "---\n" + machines, `"presets"`},
		{machines + "---\n" + presets, `"presets"`},
		{presets + "machines: " + host + "\n", `"presets"`},
		{presets + "all:\n  hosts:\n    old-01:\n      mac: 52:54:0:0:9:ad\n", `"presets"`},
		{`{"count": 1, "results": ` + host + `}`, ""},
		{`{"presets": [{"name": "web"}], "machines": ` + host + `, "switches": ` + host + `}`, `"presets", "switches"`},
	} {
		list, err := ReadWith([]byte(c.text), Options{})
		if err != nil {
			t.Errorf("%q: %v", c.text, err)
			continue
		}
		if len(list.Rows) != 1 || strings.Join(list.Rows[0].MACs, " ") != "52:54:00:00:09:ad" {
			t.Errorf("%q: rows %+v", c.text, list.Rows)
		}
		got := strings.TrimPrefix(strings.Join(list.Warnings, "; "), "only hosts are imported; these sections were skipped: ")
		if got != c.want {
			t.Errorf("%q: warned of %s, want %s", c.text, got, c.want)
		}
	}
}
