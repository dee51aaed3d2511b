//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// ansibleRecipe returns the shell commands of the manual's Ansible section.
func ansibleRecipe(t *testing.T) (setUp, install, ping string) {
	testkit.ReadsManual(t)
	page, err := os.ReadFile(filepath.Join(repository(t), "docs/inventory.md"))
	_, section, _ := strings.Cut(string(page), "\n## Ansible\n")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)
	if err != nil || len(blocks) != 2 {
		t.Fatalf("got %d shell blocks and error %v, want 2 blocks", len(blocks), err)
	}
	install, ping, _ = strings.Cut(blocks[1][1], "\n")
	return blocks[0][1], install, ping
}

const ansibleMachine = `terraform {
  required_providers {
    lpmos = { source = "lpmos.invalid/lpmos/lpmos" }
  }
}
resource "lpmos_machine" "web" {
  pool   = "lab"
  name   = "web-01"
  select = "serial=SIM00000"
  preset = "web"
}
`

//tier:no-qemu
func TestAnsibleLogsInByTheManualsRecipe(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "ansible", "ssh", "ssh-keygen", "busybox")
	setUp, install, ping := ansibleRecipe(t)
	r := newContainerRack(t)
	dir, token := t.TempDir(), r.token("ops", "operator")
	script := func(lines ...string) *exec.Cmd {
		cmd := exec.CommandContext(r.ctx, "sh", "-ec", strings.Join(lines, "\n"))
		cmd.Dir = dir
		cmd.Env = append(r.lpmosAs(token).Env, "PATH="+filepath.Dir(thisBuild(t))+":"+os.Getenv("PATH"),
			"ANSIBLE_HOME="+r.dir, "ANSIBLE_PRIVATE_KEY_FILE="+dir+"/id",
			// The host has no route into the rack.
			fmt.Sprintf("ANSIBLE_SSH_EXTRA_ARGS=-o 'ProxyCommand=nsenter -t %s -n busybox nc %%h %%p'", r.fleetPID))
		return cmd
	}
	// Ansible exits 0 if no host matches, and must not start before the slow user data has finished.
	const verify = `ansible -i inventory lpmos_booted -m raw -a 'cat /finished' | grep user-data-finished`
	const userData = "#cloud-config\nruncmd: [sleep 10, echo user-data-finished >/finished]\n"
	r.do(os.WriteFile(dir+"/user-data", []byte(userData), 0o600))
	r.run(script(setUp, "ssh-keygen -q -t ed25519 -N '' -f id", "lpmos preset add web --default --image cloud --ssh-keys id.pub --user-data user-data"))

	seenKeys := map[string]bool{}
	logInAfter := func(cmd *exec.Cmd) {
		t.Helper()
		r.installWith(cmd)
		r.expect(script(ping, verify), 0, "web-01 | SUCCESS")
		seenKeys[fmt.Sprint(r.machineNamed("web-01").Installed.HostKeys)] = true
	}
	logInAfter(script(install))
	logInAfter(script("lpmos reinstall web-01 --restart --erase-data --confirm 1 --wait"))
	r.expect(script("lpmos machine export --format ansible-yaml >hosts.yaml", "ansible -i hosts.yaml lpmos_booted -m ping"), 0, "web-01 | SUCCESS")

	r.run(r.lpmos("erase", "web-01", "--restart", "--erase-data", "--confirm", "1", "--wait"))
	r.addPool(1)
	r.awaitMatches("is:free", 1)
	token = r.token("ci", "holder")
	tofu := openTofu(r.rack, token)
	r.do(os.WriteFile(dir+"/main.tf", []byte(ansibleMachine), 0o600))
	r.run(tofu(dir, "init"))
	logInAfter(tofu(dir, "apply", "-auto-approve"))
	r.expect(script("ansible -i inventory 'lpmos_pool_lab:&lpmos_holder_ci' --list-hosts"), 0, "web-01")
	if len(seenKeys) != 3 {
		t.Errorf("got the host keys %v, want a new one for each of 3 installs", seenKeys)
	}
	if plan := r.run(tofu(dir, "plan", "-detailed-exitcode")); strings.Contains(plan, "Warning") {
		t.Error("the plan warns of an unchanged machine")
	}
	r.run(r.lpmos("machine", "rename", "web-01", "web-02"))
	r.expect(tofu(dir, "plan", "-detailed-exitcode"), 0, "was renamed to web-02")

	const changeHostKey = `ansible -i inventory lpmos -m raw -a 'echo y | sudo ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/ssh_host_ed25519_key &&
sudo systemctl restart ssh'`
	r.run(script(changeHostKey))
	r.expect(script("export ANSIBLE_SSH_ARGS=-oControlPath=none", ping), 4, "Host key verification failed")
	r.run(r.lpmos("token", "revoke", "ci"))
	r.expect(script(ping), 1)
}
