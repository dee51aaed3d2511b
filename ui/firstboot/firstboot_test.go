package firstboot

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/wire"
)

func ignitionWith(rest string) string { return `{"ignition":{"version":"3.4.0"},` + "\n" + rest + "}" }

func TestFilesAreChecked(t *testing.T) {
	const talos = "version: v1alpha1\nmachine:\n  token: SECRET\n"
	for _, c := range []struct {
		text    string
		refused bool
		says    string // empty: nothing at all
	}{
		{text: ignitionWith(`"passwd":{"users":[{"name":"core","sshAuthorizedKeys":["k"]}]}`)},
		{text: ignitionWith(`"storage":{"files":[{"path":"/etc/hostname","contents":{"source":"data:,{{name}}"}}]}`)},
		{text: ignitionWith(`"storage":{`), refused: true, says: "line 2, column 12: invalid JSON"},
		{text: ignitionWith(`"storage":{"files":[{"path":"etc/x"}]}`), refused: true, says: "line 2, column 29: storage.files.0.path: path not absolute"},
		{text: ignitionWith(`"storage":{"files":[{"path":"/x","mode":"SECRET"}]}`), refused: true, says: "cannot unmarshal string"},
		{text: ignitionWith(`"storage":{"files":[{"path":"/x","contents":{"source":"data:;SECRET x"}}]}`), refused: true, says: "storage.files.0.contents.source"},
		{text: `{"ignition":{}}`, refused: true, says: "requires a version"},
		{text: `{"ignition":{"version":"2.3.0"}}`, refused: true, says: "generate a version 3"},
		{text: `{"ignition":{"version":"3.4.0-experimental"}}`, refused: true, says: "unsupported config version"},
		{text: `{"ignition":{"version":"3.9.0"}}`, says: "version 3.9 was validated as"},
		{text: ignitionWith(`"storag":{}`), says: "storag"},
		{text: ignitionWith(`"storage":{"files":[{"path":"/etc/hostname","contents":{"source":"data:,web-1"}}]}`), says: "overrides the planned hostname"},
		{text: ignitionWith(`"storage":{"files":[{"path":"/etc/systemd/network/a.network"}]}`), says: "override the planned network"},
		{text: ignitionWith(`"storage":{"files":[{"path":"/var/home/core/.ssh/authorized_keys.d/ignition"}]}`), says: "may replace the planned SSH keys"},
		{text: ignitionWith(`"passwd":{"users":[{"name":"core","shouldExist":false}]}`), says: "removes the core user"},
		{text: ignitionWith(`"systemd":{"units":[{"name":"lpmos-up.service","mask":true}]}`), says: "may not report"},
		{text: `{"ignition":{"version":"3.0.0","config":{"replace":{"source":"http://{{address}}/a"}}}}`, says: "referenced Ignition configs"},
		{text: talos + "  network:\n    hostname: {{name}}\n  certSANs: [{{address}}]\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nauto: stable\n"},
		{text: talos + "  network:\n    hostname: cp-1\n", says: "line 5: the config overrides the planned hostname"},
		{text: talos + "---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: cp-1\n", says: "line 7: the config overrides the planned hostname"},
		{text: talos + "  key: [SECRET\n", says: "not valid YAML"},
		{text: talos + "  a: \"{{hostname}}\"\n", says: "{{hostname}} will not be substituted"},
		{text: talos + "  a: '{{lpmos.dns1}} {{netmask}}'\n", says: "use {{lpmos.netmask}}"},
		{text: talos + "  a: {{lpmos.ip}}\n", refused: true, says: `unknown variable "ip"`},
	} {
		warnings, err := Check(c.text)
		var texts []string
		for _, w := range warnings {
			texts = append(texts, w.Text)
		}
		says := strings.Join(texts, "; ")
		if err != nil {
			says = err.Error()
		}
		if (err != nil) != c.refused || !strings.Contains(says, c.says) || (c.says == "") != (says == "") || strings.Contains(says, "SECRET") {
			t.Errorf("%s\ngives %q (%v), want %q", c.text, says, err, c.says)
		}
	}
}

// A parser of YAML reads back exactly the value, in every kind of scalar.
func FuzzValuesStayText(f *testing.F) {
	for _, value := range []string{"a: b", "#x", "'", `"\`, "null", "- x", "{a}, [b]", "*x", "é", "{{name}}", "1e3", "|"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		if value == "" || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || (r > '~' && r != 'é') }) {
			return // plans refuse what is not one line
		}
		const text = "machine:\n  - {{serial}}\n  - '{{serial}}'\n  - \"{{serial}}\"\ncluster: [{{serial}}, x]\n"
		filled := wire.FirstBoot{UserData: text, Values: map[string]string{"serial": value}}.FilledUserData()
		var read struct{ Machine, Cluster []string }
		if err := yaml.Unmarshal([]byte(filled), &read); err != nil || len(read.Machine) != 3 || len(read.Cluster) != 2 {
			t.Fatalf("%s\nreads as %q: %v", filled, read, err)
		}
		for _, got := range append(read.Machine, read.Cluster[0]) {
			if got != value {
				t.Errorf("%s\nreads as %q", filled, read)
			}
		}
	})
}

func FuzzCheck(f *testing.F) {
	f.Add(ignitionWith(`"storage":{"files":[{"path":"/x","contents":{"source":"data:,{{name}}"}}]}`))
	f.Add("machine:\n  network: {hostname: !x y}\n")
	f.Fuzz(func(_ *testing.T, text string) { _, _ = Check(text) })
}
