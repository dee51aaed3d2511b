package install

import (
	"bytes"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/wire"
)

// engines are texts that one template engine or another would run.
var engines = []string{
	"#from os import system\n$system('touch pwned')", `{{ env "PATH" }}`, `{{ repeat 300000 "a" }}`, `{{template "T"}}`, `{{define "T"}}{{template "T"}}{{end}}{{template "T"}}`,
	"{{.CAKey}}", "{{ .Secret | printf \"%s\" }}", "${CA_KEY}", "$(id)", "`id`", "<%= 7*7 %>", "#{7*7}", "{% for x in range(9999999) %}a{% endfor %}",
	"## template: jinja\n{{ ds.meta_data.instance_id }}", "#include http://evil/x\n", "---\n...\n--- !!python/object/apply:os.system [id]", "%s%s%s%n", "\x00",
}

// User input for the first boot is written to the disk verbatim. The rest of the seed neither runs it
// nor changes structure because of it.
func TestTemplateInjection(t *testing.T) {
	for _, text := range engines {
		g := grantFor(wire.Manifest{SizeBytes: 1}, 1, wire.Contents{})
		g.Plan.FirstBoot.UserData, g.Plan.FirstBoot.NetworkConfig = text, text
		g.Plan.FirstBoot.Hostname, g.Plan.FirstBoot.SSHKeys = text, []string{text}
		docs := documents(g, text)
		if docs["user-data"] != text || docs["network-config"] != text {
			t.Errorf("%.40q was changed: %.60q, %.60q", text, docs["user-data"], docs["network-config"])
		}
		// cloud-init detects a document's type from its first line, so ours declare theirs.
		parts := archive(t, docs["vendor-data"])
		if len(parts) != 3 {
			t.Errorf("%.40q makes vendor data of %d kinds of parts", text, len(parts))
		}
		if first, _, _ := strings.Cut(parts["text/cloud-config"], "\n"); first != "#cloud-config" {
			t.Errorf("%.40q makes vendor data that begin with %q", text, first)
		}
		var vendor, meta map[string]any
		if err := yaml.Unmarshal([]byte(parts["text/cloud-config"]), &vendor); err != nil {
			t.Errorf("%.40q: vendor data: %v", text, err)
		}
		if err := yaml.Unmarshal([]byte(docs["meta-data"]), &meta); err != nil {
			t.Errorf("%.40q: meta data: %v", text, err)
		}
		short, _, qualified := strings.Cut(text, ".")
		if vendor["hostname"] != short || qualified && vendor["fqdn"] != text || meta["local-hostname"] != text {
			t.Errorf("%.40q became the host names %q and %q", text, vendor["hostname"], meta["local-hostname"])
		}
		for name := range vendor {
			switch name {
			case "hostname", "fqdn", "manage_etc_hosts", "ssh_authorized_keys", "apt":
			default:
				t.Errorf("%.40q brought %q into the vendor data", text, name)
			}
		}
		for name := range meta {
			switch name {
			case "instance-id", "local-hostname", "hostname", "public-keys", "lpmos":
			default:
				t.Errorf("%.40q brought %q into the meta data", text, name)
			}
		}
	}
}

// The largest allowed input fits. Anything larger gives no seed, not a truncated one.
func TestTheSeedHasABound(t *testing.T) {
	g := grantFor(wire.Manifest{SizeBytes: 1}, 1, wire.Contents{})
	g.Plan.FirstBoot.UserData = strings.Repeat("a", 64<<10)
	g.Plan.FirstBoot.NetworkConfig = strings.Repeat("b", 64<<10)
	for range 100 {
		g.Plan.FirstBoot.SSHKeys = append(g.Plan.FirstBoot.SSHKeys, "ssh-rsa "+strings.Repeat("A", 8000))
	}
	for _, sector := range []int{512, 4096} {
		image, err := seedVolume(g, seedFilesFor(g, "52:54:00:00:00:01", hostKey{}), seedBytes, 1<<20, sector)
		if err != nil {
			t.Fatalf("the largest seed with sectors of %d: %v", sector, err)
		}
		if len(image) > seedBytes || !bytes.Contains(image, []byte(g.Plan.FirstBoot.UserData)) {
			t.Errorf("%d bytes", len(image))
		}
	}
	g.Plan.FirstBoot.UserData = strings.Repeat("a", seedBytes)
	if _, err := seedVolume(g, seedFilesFor(g, "", hostKey{}), seedBytes, 1<<20, 512); err == nil {
		t.Error("a seed that does not fit was made all the same")
	}
}
