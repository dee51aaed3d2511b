//go:build system

package installer

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Each built-in file passes the validators of its format, for each network, with keys and without.
//
//tier:no-qemu
func TestValidatorsAcceptTheBuiltInAnswers(t *testing.T) {
	testkit.Need(t, "cloud-init", "/lib/netplan/generate", "/usr/bin/python3", "shellcheck")
	otherVariable := regexp.MustCompile(`\{\{[\w:.]+\}\}`)
	values := strings.NewReplacer("{{mac}}", bootMAC, "{{up}}", "http://192.0.2.1/up/token", "{{disk_bytes}}", "512")
	for name, layout := range layouts {
		found, err := Recognise(burn(t, "X", layout.files))
		if err != nil {
			t.Fatal(err)
		}
		for network, link := range links {
			t.Run(name+"/"+network, func(t *testing.T) {
				options := Options{RootPassword: "$6$salt$hash"}
				var keys []string
				if !link.DHCP {
					keys = installKeys
				}
				if link.MTU != 0 {
					options.Keys = []string{"ssh-ed25519 AAAAbuiltin"}
				}
				files, err := found.Answers(options)
				if err != nil {
					t.Fatal(err)
				}
				fill := func(template string) string {
					return otherVariable.ReplaceAllString(values.Replace(withSettings(t, template, link, keys)), "x")
				}
				if _, err := fleet.KernelLine(fill(found.Args)); err != nil {
					t.Error(err)
				}
				for _, file := range files {
					validate(t, file.Name, fill(file.Text))
				}
			})
		}
	}
}

func validate(t *testing.T, name, text string) {
	check(t, name, text)
	dir := t.TempDir()
	run := func(file, content string, command ...string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(dir+"/"+file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(dir+"/"+file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s\n%s", command, err, out, content)
		}
	}
	switch name {
	case "answer.toml":
		run(name, text, "/usr/bin/python3", "-Bc", "import tomllib; tomllib.load(open('answer.toml', 'rb'))")
	case "proxmox-first-boot":
		run(name, text, "shellcheck", "--severity=warning", name)
	case "preseed.cfg":
		late := regexp.MustCompile(`late_command string ((?:.*\\\n)*.*)`).FindStringSubmatch(text)[1]
		run("late.sh", late, "sh", "-n", "late.sh")
	case "ks.cfg":
		if _, err := exec.LookPath("ksvalidator"); err != nil {
			t.Log("only LPMOS's own checks ran, because Debian does not package pykickstart's ksvalidator")
			return
		}
		for _, version := range []string{"RHEL8", "RHEL9", "RHEL10", "F42"} {
			run(name, text, "ksvalidator", "--version", version, name)
		}
	case "user-data":
		var parsed struct{ Autoinstall map[string]any }
		if err := yaml.Unmarshal([]byte(text), &parsed); err != nil {
			t.Fatal(err)
		}
		asYAML := func(value any) string {
			out, err := yaml.Marshal(value)
			if err != nil {
				t.Fatal(err)
			}
			return string(out)
		}
		run("first-boot", "#cloud-config\n"+asYAML(parsed.Autoinstall["user-data"]),
			"cloud-init", "schema", "--config-file", "first-boot")
		run("etc/netplan/lpmos.yaml", asYAML(map[string]any{"network": parsed.Autoinstall["network"]}),
			"/lib/netplan/generate", "--root-dir", dir)
	}
}
