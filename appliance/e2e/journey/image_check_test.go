//go:build system

package journey

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// imageCheck takes an image from its import to a login after a reboot, and writes a report for its user.
type imageCheck struct {
	image   string // a catalog name, URL or file
	options lab.Options
	dial    dialFunc // for the node's downloads; nil allows none
	caFile  string
	report  io.Writer

	*rack
	machine         lab.MachineState
	machineID, name string // name is that of the imported image
	key             sshKey
	installLog      string
	installEnded    chan error
	loginArgs       []string
	bootID          string
}

// reportPrefix lets make test-image pick the report out of the test's log.
const reportPrefix = "test-image| "

// deadConsole matches the last words of firmware, bootloaders and kernels. Without it, only a timeout would
// end the wait.
var deadConsole = regexp.MustCompile(
	`(Kernel panic - not syncing|No bootable (device|option)|grub rescue>|grub> |\(initramfs\) |You are in emergency mode).*`)

// run returns the name of the step that failed, or "" if all have passed.
func (c *imageCheck) run(t *testing.T) (failedStep string) {
	c.start(t)
	steps := []struct {
		name string
		run  func()
	}{
		{"import", c.importIt},
		{"network boot", c.bootAgent},
		{"install", c.writeDisk},
		{"first boot", c.awaitFirstBoot},
		{"login", c.logIn},
		{"reboot and login", c.rebootAndLogIn},
	}
	for _, step := range steps {
		began := time.Now()
		problem := attempt(c.rack, step.run)
		if problem != "" {
			c.print("FAILED  %s (%.0f s)\n%s", step.name, time.Since(began).Seconds(), indent(problem))
			c.printEvidence()
			c.print("Result: FAILED at the step %q", step.name)
			return step.name
		}
		c.print("ok      %s (%.0f s)", step.name, time.Since(began).Seconds())
	}
	c.print("Result: PASSED")
	return ""
}

func (c *imageCheck) start(t *testing.T) {
	o := c.options
	o.Binary, o.MemoryMB, o.DiskBytes = proxiedBuild(t, c.caFile), 2048, 32<<30
	if len(o.Firmware) == 0 {
		o.Firmware = []string{"uefi"}
	}
	c.rack = emptyRack(t, o)
	c.silence = 5 * time.Minute // an official image is not tuned for an emulator
	if c.dial != nil {
		c.startDownloadProxy(c.dial)
	}
	c.machine, c.key = c.state().Machines[0], newKey(t)
	c.installLog = filepath.Join(t.TempDir(), "install.log")
	version, _, _ := strings.Cut(c.output(c.lpmos("--version")), "\n")
	qemu, _, _ := strings.Cut(c.output(exec.Command("qemu-system-x86_64", "--version")), "\n")
	c.print("Image:   %s\nLPMOS:   %s\nMachine: %s, %s, %s", c.image, version, c.machine.Firmware, c.state().Accel, qemu)
}

func (c *imageCheck) importIt() {
	c.output(c.lpmos("image", "import", c.image))
	var images []types.Image
	c.list("/api/v1/images", "images", &images)
	if len(images) != 1 {
		c.t.Fatalf("the node has %d images after the import, want 1", len(images))
	}
	c.name = images[0].Name
	c.print("%s", indent(c.output(c.lpmos("image", "show", c.name))))
}

func (c *imageCheck) bootAgent() {
	c.powerOn(c.machine.Name)
	c.machineID = c.machineOf(c.machine.MAC).ID
}

// writeDisk starts the manual's install command, in which --confirm answers the prompt.
func (c *imageCheck) writeDisk() {
	log, err := os.Create(c.installLog)
	c.do(err)
	defer func() { _ = log.Close() }()
	install := c.lpmos("install", c.machineID, "--image", c.name, "--ssh-keys", c.key.file+".pub", "--wait", "--confirm", "1")
	install.Stdout, install.Stderr = log, log
	c.do(install.Start())
	c.installEnded = make(chan error, 1)
	go func() { c.installEnded <- install.Wait() }() // the rack's end kills it

	c.awaitAlive("the image is written", func() bool {
		ended := len(c.installEnded) > 0
		var tasks []task
		c.list("/api/v1/tasks", "tasks", &tasks)
		written := len(tasks) == 1 && completed(tasks[0])
		if ended && !written {
			c.t.Fatalf("lpmos install ended without installing the image: %v", <-c.installEnded)
		}
		return written
	})
}

func (c *imageCheck) awaitFirstBoot() {
	c.awaitAlive("the OS reports its first boot", func() bool { return len(c.installEnded) > 0 })
	err := <-c.installEnded
	if err != nil {
		c.t.Fatalf("lpmos install: %v", err)
	}
}

// logIn uses the username, address and host keys that LPMOS gives its user.
func (c *imageCheck) logIn() {
	var m types.Machine
	c.mustCall("GET", "/api/v1/machines/"+c.machineID, nil, &m)
	if m.Login == nil || m.Login.User == "" {
		c.t.Fatalf("LPMOS knows no SSH login for this image: %+v", m.Login)
	}
	knownHosts := filepath.Join(c.t.TempDir(), "known_hosts")
	c.do(os.WriteFile(knownHosts, []byte(c.output(c.lpmos("machine", "known-hosts"))), 0o600))
	c.loginArgs = []string{"-o", "StrictHostKeyChecking=yes", "-o", "UserKnownHostsFile=" + knownHosts, m.Login.User + "@" + m.Login.Address}
	c.awaitNewBootID()
	c.print("%s", indent(m.Login.Text+"\n"+c.output(c.inGuest(`. /etc/os-release; echo "$PRETTY_NAME, Linux $(uname -r)"`))))
}

func (c *imageCheck) rebootAndLogIn() {
	// The delay lets ssh return the command's own exit code.
	c.output(c.inGuest("sudo -n systemd-run --quiet --on-active=2 --timer-property=AccuracySec=1s systemctl reboot"))
	c.awaitNewBootID()
}

// awaitNewBootID waits for a login to another boot than that of the previous login.
func (c *imageCheck) awaitNewBootID() {
	var last string
	wait := c.waitEvery(2 * time.Second)
	wait.Explain = func() string { return "the last attempt printed: " + last }
	wait.Until(c.t, "an SSH login", func() bool {
		c.failIfDead()
		out, err := c.inGuest("cat /proc/sys/kernel/random/boot_id").CombinedOutput()
		last = string(out)
		if strings.Contains(last, "Host key verification failed") {
			c.t.Fatalf("the OS does not have the host key that it reported:\n%s", last)
		}
		// Warnings come first, and may differ between two logins to the same boot.
		words := strings.Fields(last)
		if err != nil || len(words) == 0 || words[len(words)-1] == c.bootID {
			return false
		}
		c.bootID = words[len(words)-1]
		return true
	})
}

func (c *imageCheck) inGuest(command string) *exec.Cmd {
	return c.ssh(c.key, append(c.loginArgs, command)...)
}

func (c *imageCheck) awaitAlive(what string, holds func() bool) {
	wait := c.waitEvery(time.Second)
	wait.Explain = nil // the report has the console
	wait.Until(c.t, what, func() bool {
		c.failIfDead()
		return holds()
	})
}

func (c *imageCheck) failIfDead() {
	lastWords := deadConsole.FindString(c.plainConsole())
	if lastWords != "" {
		c.t.Fatalf("the machine cannot boot: %s", lastWords)
	}
}

// output returns what a command prints on standard output. If it fails, so does the step.
func (c *imageCheck) output(cmd *exec.Cmd) string {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s%s", strings.Join(cmd.Args, " "), err, out, stderr.String())
	}
	return string(out)
}

var escapeSequence = regexp.MustCompile(`\x1b\[[0-9;?=]*[A-Za-z]`)

func (c *imageCheck) plainConsole() string {
	return printable(escapeSequence.ReplaceAll(c.console(c.machine.Name), nil))
}

func (c *imageCheck) printEvidence() {
	installLog, _ := os.ReadFile(c.installLog) // an earlier step may have failed
	if len(installLog) > 0 {
		c.print("The output of lpmos install:\n%s", indent(string(installLog)))
	}
	console := strings.FieldsFunc(c.plainConsole(), func(r rune) bool { return r == '\n' })
	if len(console) > 0 {
		c.print("The end of the console:\n%s", indent(strings.Join(console[max(0, len(console)-50):], "\n")))
	}
}

func (c *imageCheck) print(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	_, _ = fmt.Fprintln(c.report, reportPrefix+strings.ReplaceAll(text, "\n", "\n"+reportPrefix))
}

func indent(text string) string {
	const margin = "        "
	return margin + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n"+margin)
}

// attempt runs a step, and returns the message with which the rack would otherwise have ended the test.
func attempt(r *rack, step func()) string {
	test := r.t
	catcher := &fatalCatcher{TB: test}
	r.t = catcher
	defer func() { r.t = test }()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		step()
	}()
	<-ended
	return catcher.message
}

// fatalCatcher ends the calling goroutine instead of the test.
type fatalCatcher struct {
	testing.TB
	message string
}

func (f *fatalCatcher) Fatal(args ...any) { f.Fatalf("%s", fmt.Sprint(args...)) }

func (f *fatalCatcher) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}
