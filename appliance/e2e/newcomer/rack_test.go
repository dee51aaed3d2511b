//go:build system

package newcomer

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// rack is the virtual rack that make run has started on a host.
type rack struct {
	*host
	hands *lab.Client // does what a person does at the machines
}

func (h *host) rack() rack {
	return rack{h, lab.NewClient(filepath.Join("/proc", h.init, "root/home/newcomer/lpmos/build/rack"))}
}

func (r rack) do(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r rack) lpmos(args string) string {
	r.Helper()
	return r.run("newcomer", "cd lpmos; LPMOS_DATA_DIR=build/rack/node-n1/data bin/lpmos "+args)
}

func (r rack) machine(name string) lab.MachineState {
	r.Helper()
	m, err := r.hands.Machine(r.Context(), name)
	r.do(err)
	return m
}

// makePC takes the BMC from a BIOS machine, and puts its disk first. A blank disk still lets it reach the agent.
func (r rack) makePC(name string) {
	r.Helper()
	before := r.machine(name)
	r.lpmos("machine bmc " + before.MAC + " --delete")
	reported := func() string { return r.lpmos("machine show " + before.MAC + " --jq .reported_at") }
	firstBoot := reported()
	r.do(r.hands.PowerOff(r.Context(), name))
	r.do(r.hands.PutDiskFirst(r.Context(), name))
	r.do(r.hands.PowerOn(r.Context(), name))
	wait := testkit.Wait{Patience: 10 * time.Minute, Every: 2 * time.Second}
	wait.Until(r, "the agent has reported again", func() bool { return reported() != firstBoot })
}

// bootFromNetworkOnce restarts a BIOS machine as its boot menu would.
func (r rack) bootFromNetworkOnce(name string) {
	r.Helper()
	setBootOrder := func(order string) {
		_, err := r.hands.QMP(r.Context(), name, "human-monitor-command", map[string]string{"command-line": "boot_set " + order})
		r.do(err)
	}
	line := r.machine(name).Lines
	setBootOrder("nc")
	r.do(r.hands.Reset(r.Context(), name))
	_, err := r.hands.WaitSerial(r.Context(), name, "Booting from ROM", line)
	r.do(err)
	setBootOrder("cn")
}

// installInDashboard installs Debian with the user's SSH key. Each argument is MAC=HOSTNAME.
func (r rack) installInDashboard(machines ...string) {
	r.Helper()
	link := regexp.MustCompile(`http://\S+`).FindString(r.lpmos("login-link"))
	key := r.run("newcomer", "cat .ssh/id_ed25519.pub")
	script := exec.CommandContext(r.Context(), "node", append([]string{"first_install.mjs", link, key}, machines...)...)
	script.Dir = filepath.Join(testkit.Repository(r), "ui/e2e")
	r.must(script)
}

// awaitLogin waits until the user's key logs in to an OS with that hostname.
func (r rack) awaitLogin(mac, hostname string) {
	r.Helper()
	var said []byte
	wait := testkit.Wait{Patience: 15 * time.Minute, Every: 5 * time.Second, Explain: func() string { return string(said) }}
	wait.Until(r, hostname+" accepts the SSH key", func() bool {
		login := regexp.MustCompile(`debian@[\d.]+`).FindString(r.lpmos("machine show " + mac))
		ssh := "lpmos/bin/lpmos lab ssh --dir lpmos/build/rack " + login + " -o BatchMode=yes hostname"
		said, _ = r.command("newcomer", ssh).CombinedOutput()
		return strings.TrimSpace(string(said)) == hostname
	})
}
