//go:build system

package journey

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/images/imagetest"
	"github.com/lpmos/lpmos/ui/api/types"
)

const requiredProvider = `terraform {
  required_providers {
    lpmos = { source = "lpmos.invalid/lpmos/lpmos" }
  }
}
`

// tofuRack has the pool lab, whose machines have two disks, and the preset raid, with a mirror and user data.
func tofuRack(t *testing.T, layout lab.Options, machines int) (r *rack, token string) {
	r = lendingRack(t, layout, machines, "--disks", "ssd:99M,ssd:99M")
	r.addPool(2 * machines)
	image := filepath.Join(t.TempDir(), "ready.raw")
	r.do(os.WriteFile(image, imagetest.Ready(t, nil), 0o600))
	r.importImage("ready", image)
	userData := filepath.Join(t.TempDir(), "user-data")
	r.do(os.WriteFile(userData, []byte("#cloud-config\ntimezone: UTC\n"), 0o600))
	r.run(r.lpmos("preset", "add", "plain", "--image", "tiny")) // the first preset is the default
	r.run(r.lpmos("preset", "add", "raid", "--image", "ready", "--mirror", "--user-data", userData, "--ssh-keys", newKey(t).file+".pub"))
	return r, r.token("ci", "holder")
}

// tofuConfig is a directory with its own state.
type tofuConfig struct {
	r    *rack
	dir  string
	tofu func(dir string, args ...string) *exec.Cmd
}

func (r *rack) newTofuConfig(tofu func(string, ...string) *exec.Cmd, text string) *tofuConfig {
	c := &tofuConfig{r: r, dir: r.t.TempDir()}
	c.write(text)
	c.use(tofu)
	return c
}

// use installs another build of the provider, and keeps the state.
func (c *tofuConfig) use(tofu func(string, ...string) *exec.Cmd) {
	c.tofu = tofu
	c.r.do(os.RemoveAll(filepath.Join(c.dir, ".terraform")))
	c.r.do(os.RemoveAll(filepath.Join(c.dir, ".terraform.lock.hcl")))
	c.expect("init", 0)
}

func (c *tofuConfig) write(text string) *tofuConfig {
	c.r.do(os.WriteFile(filepath.Join(c.dir, "main.tf"), []byte(requiredProvider+text), 0o600))
	return c
}

// The commands that the tests run most.
const (
	tofuPlan    = "plan -detailed-exitcode"
	tofuApply   = "apply -auto-approve"
	tofuDestroy = "destroy -auto-approve"
)

// expect ignores where OpenTofu wraps its lines.
func (c *tofuConfig) expect(command string, code int, texts ...string) {
	c.r.t.Helper()
	cmd := c.tofu(c.dir, strings.Fields(command)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		c.r.t.Fatalf("tofu %s: %v, want exit code %d\n%s", command, err, code, out)
	}
	unwrapped := strings.Join(strings.Fields(string(out)), " ")
	for _, text := range texts {
		if !strings.Contains(unwrapped, text) {
			c.r.t.Errorf("tofu %s did not say %q:\n%s", command, text, out)
		}
	}
}

// killApply kills an apply while it waits for its machine, and returns when that has booted anyway.
func (c *tofuConfig) killApply(name string) {
	cmd := c.tofu(c.dir, strings.Fields(tofuApply)...)
	c.r.do(cmd.Start())
	c.r.awaitMatches("name="+name, 1)
	c.r.do(syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
	_ = cmd.Wait() // it was killed
	c.r.await(name+" boots", func() bool { return c.r.machineNamed(name).Installed.HasBooted() })
}

// tofuMachine returns a resource in the pool lab.
func tofuMachine(name string, arguments ...string) string {
	return fmt.Sprintf("resource \"lpmos_machine\" %q {\npool = \"lab\"\nname = %[1]q\n%s\n}\n", name, strings.Join(arguments, "\n"))
}

func (r *rack) machineNamed(name string) (m types.Machine) {
	r.t.Helper()
	r.mustCall("GET", "/api/v1/machines/"+name, nil, &m)
	return m
}

func (r *rack) wantInstalledWith(name string, mirror, userData bool) {
	r.t.Helper()
	installed := r.machineNamed(name).Installed
	var task types.Task
	r.mustCall("GET", "/api/v1/tasks/"+installed.TaskID, nil, &task)
	if (installed.Storage != nil) != mirror || (task.UserData != "") != userData {
		r.t.Errorf("%s has storage %+v and user data %q; want a mirror: %v, user data: %v",
			name, installed.Storage, task.UserData, mirror, userData)
	}
}

// wantUntouched checks that the machine still has the same allocation and OS.
func (r *rack) wantUntouched(before types.Machine) {
	r.t.Helper()
	now := r.machineNamed(before.ID)
	if now.Pool.Held() == nil || now.Pool.Held().ID != before.Pool.Held().ID || now.TaskID != before.TaskID {
		r.t.Fatalf("%s has allocation %+v and task %s, want %+v and %s",
			before.Name, now.Pool.Held(), now.TaskID, before.Pool.Held(), before.TaskID)
	}
}

// quotedPublicKey ends with a newline, as a key file does.
func (r *rack) quotedPublicKey() string {
	public, _, err := ed25519.GenerateKey(nil)
	r.do(err)
	key, err := ssh.NewPublicKey(public)
	r.do(err)
	return fmt.Sprintf("%q", ssh.MarshalAuthorizedKey(key))
}
