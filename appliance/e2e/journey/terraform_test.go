//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const twelveMachines = `
terraform {
  required_providers {
    lpmos = { source = "lpmos.invalid/lpmos/lpmos" }
  }
}
provider "lpmos" {
  nodes = [%q, %q, %q]
}
variable "user_data" {
  default = "#cloud-config\n"
}
resource "lpmos_machine" "web" {
  count     = 12
  pool      = "lab"
  name      = "web-${count.index}"
  image     = "tiny"
  user_data = var.user_data
}
data "lpmos_machines" "lab" {
  select = "pool=lab"
}
output "members" {
  value = length(data.lpmos_machines.lab.machines)
}
output "address" {
  value = lpmos_machine.web[0].address
}
`

// openTofu returns what makes its commands. It finds the provider in a mirror, as the manual has it.
func openTofu(r *rack, token string) func(dir string, args ...string) *exec.Cmd {
	return openTofuWith(r, token, builtProvider(r, repository(r.t)))
}

// builtProvider builds the provider of a source tree.
func builtProvider(r *rack, source string) string {
	binary := filepath.Join(r.t.TempDir(), "provider")
	r.run(exec.CommandContext(r.ctx, "go", "build", "-C", filepath.Join(source, "cmd/terraform-provider-lpmos"),
		"-trimpath", "-ldflags=-s -w", "-buildvcs=false", "-o", binary, "."))
	return binary
}

func openTofuWith(r *rack, token, binary string) func(dir string, args ...string) *exec.Cmd {
	program, mirror := filepath.Join(repository(r.t), "build/tools/tofu"), r.t.TempDir()
	if _, err := os.Stat(program); err != nil {
		r.t.Fatal("this test needs OpenTofu: put tofu or micromamba on the PATH, and run make test-system again")
	}
	provider := filepath.Join(mirror, "lpmos.invalid/lpmos/lpmos/1.0.0/linux_"+runtime.GOARCH, "terraform-provider-lpmos_v1.0.0")
	r.do(os.MkdirAll(filepath.Dir(provider), 0o700))
	r.do(os.Link(binary, provider))
	config := filepath.Join(mirror, "tofurc")
	r.do(os.WriteFile(config, fmt.Appendf(nil, "provider_installation {\n filesystem_mirror {\n path = %q\n }\n}\n", mirror), 0o600))
	return func(dir string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(r.ctx, program, args...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
		cmd.Env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+config, "TF_CLI_ARGS=-no-color", "TF_INPUT=0", "LPMOS_TOKEN="+token, "LPMOS_NODE="+r.well().URL)
		return cmd
	}
}

func (r *rack) certificates() (sanitized int) {
	var all []struct{ Result fleet.EraseResult }
	r.list("/api/v1/certificates", "certificates", &all)
	for _, c := range all {
		if c.Result == fleet.ResultSanitized {
			sanitized++
		}
	}
	return sanitized
}

//tier:no-qemu
func TestOpenTofuUsesAPool(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNetwork, 14)
	r.addPool(14) // which uses up the cap
	token, dir, nodes := r.token("ci", "holder"), t.TempDir(), r.Nodes()
	in := openTofu(r, token)
	tofu := func(args ...string) *exec.Cmd { return in(dir, args...) }
	r.do(os.WriteFile(filepath.Join(dir, "main.tf"), fmt.Appendf(nil, twelveMachines, nodes[0].URL, nodes[1].URL, nodes[2].URL), 0o600))
	r.run(tofu("init"))

	killed := tofu("apply", "-auto-approve")
	r.do(killed.Start())
	r.await("the apply holds machines", func() bool { return len(r.matches("is:held")) >= 5 })
	r.do(syscall.Kill(-killed.Process.Pid, syscall.SIGKILL))
	_ = killed.Wait()
	r.expect(tofu("apply", "-auto-approve"), 0, "is adopted unchanged", "members = 14", `address = "10.`)
	if held, up := len(r.matches("is:held")), len(r.matches("name=web-* state=installed")); held != 12 || up != 12 {
		t.Fatalf("%d machines are held, and %d are installed", held, up)
	}
	r.expect(tofu("plan", "-detailed-exitcode"), 0)
	r.expect(tofu("plan", "-var", "user_data=#cloud-config\n{}"), 0, "12 to add, 0 to change, 12 to destroy", "will be erased")

	system := func(name string) string { return r.matches("name=" + name)[0].TaskID }
	replaced, imported := system("web-3"), system("web-5")
	r.expect(tofu("apply", "-auto-approve", "-replace", "lpmos_machine.web[3]"), 0, "1 added, 0 changed, 1 destroyed")
	r.run(tofu("state", "rm", "lpmos_machine.web[5]"))
	r.run(tofu("import", "lpmos_machine.web[5]", "web-5"))
	r.expect(tofu("apply", "-auto-approve"), 0, "0 added, 1 changed, 0 destroyed")
	r.expect(tofu("plan", "-detailed-exitcode"), 0)
	if system("web-3") == replaced || system("web-5") != imported {
		t.Error("the replaced machine has its old system, or the imported one has another")
	}

	r.run(r.lpmosAs(token, "machine", "return", "web-0", "--confirm", "1", "--wait"))
	r.expect(tofu("plan", "-detailed-exitcode"), 2, "has been deleted", "1 to add, 0 to change, 0 to destroy")
	r.run(tofu("apply", "-auto-approve"))

	before := r.certificates()
	r.expect(tofu("destroy", "-auto-approve"), 0, "12 destroyed")
	r.awaitMatches("is:free", 14)
	if n := r.certificates() - before; n != 12 {
		t.Errorf("the destroy has left %d certificates", n)
	}

	example := t.TempDir()
	r.do(os.CopyFS(example, os.DirFS(filepath.Join(repository(t), "docs/examples/k3s"))))
	r.run(in(example, "init"))
	r.expect(in(example, "apply", "-auto-approve", "-var", "image=tiny", "-var", "join_token=a: 'b'", "-var", "ssh_keys=[]"), 0, "3 added")
	var agent types.Task
	r.call("GET", "/api/v1/tasks/"+system("k3s-agent-1"), nil, &agent)
	if server := r.matches("name=k3s-server")[0].AgentIP; !strings.Contains(agent.UserData, "https://"+server+":6443") {
		t.Errorf("the agent's user data does not lead to %s:\n%s", server, agent.UserData)
	}
}
