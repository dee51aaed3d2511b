//go:build system

package journey

import (
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// simAddress exists only in the network namespace of the rack's node.
const simAddress = "10.80.0.1"

// The BMC has its address on channel 2, as an iLO does, and somebody's account called lpmos.
var simFiles = map[string]string{
	"lan.conf": `name "server"
set_working_mc 0x20
  startlan 2
    addr ` + simAddress + ` 623
    priv_limit admin
    allowed_auths_operator md5
    allowed_auths_admin md5
    guid GUID
    lan_config_program "./lan.sh"
  endlan
  serial 15 127.0.0.1 9002 codec VM
  chassis_control "./chassis.sh"
  startnow false
  user 2 true "admin" "secret" admin 10 md5
  user 3 true "lpmos" "by-hand" user 10 md5
`,
	"sim.emu": "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n",
	"lan.sh": `#!/bin/sh
case $2 in
ip_addr) echo ip_addr:` + simAddress + ` ;;
mac_addr) echo mac_addr:02:00:00:00:80:01 ;;
esac
`,
	"chassis.sh": "#!/bin/sh\n[ \"$1\" != get ] || echo \"$2:1\"\n",
}

// besideNode runs a program in the network namespace of the rack's node.
func (r *rack) besideNode(args ...string) *exec.Cmd {
	enter := []string{"-t", strconv.Itoa(r.state().Nodes[0].PID), "-n"}
	if os.Geteuid() != 0 {
		enter = append(enter, "--user", "--preserve-credentials")
	}
	return exec.CommandContext(r.t.Context(), "nsenter", append(enter, args...)...)
}

func (r *rack) ipmitool(user, password string, args ...string) *exec.Cmd {
	return r.besideNode(append([]string{"ipmitool", "-I", "lanplus", "-C", "3", "-H", simAddress, "-U", user, "-P", password}, args...)...)
}

func (r *rack) inBackground(cmd *exec.Cmd) {
	cmd.Stderr = testWriter{r.t}
	r.do(cmd.Start())
	r.t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
}

// startIPMISim runs OpenIPMI's simulator, which keeps its state in dir.
func (r *rack) startIPMISim(dir string) {
	guid := strings.ReplaceAll(r.state().Machines[0].UUID, "-", "")
	for name, content := range simFiles {
		r.do(os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(content, "GUID", guid)), 0o755))
	}
	r.run(r.besideNode("ip", "addr", "add", simAddress+"/32", "dev", "lo"))
	sim := r.besideNode("ipmi_sim", "-c", "lan.conf", "-f", "sim.emu", "-s", ".", "-n")
	sim.Dir = dir
	r.inBackground(sim)
	r.await("ipmi_sim answers", func() bool { return r.ipmitool("admin", "secret", "mc", "info").Run() == nil })
}

// listenForKCS returns a directory for the simulator, and the socket for a machine's KCS port.
func listenForKCS(t *testing.T) (string, *net.UnixListener) {
	testkit.Need(t, "ipmitool", "ipmi_sim", "busybox")
	dir, err := os.MkdirTemp("", "lpmos-bmc-") // short: a socket's name has a limit
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	kcs, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "kcs")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kcs.Close() })
	return dir, kcs
}

// plugKCS connects the machine's KCS port with the simulator, which listens in another namespace.
func (r *rack) plugKCS(l *net.UnixListener) {
	conn, err := l.AcceptUnix()
	r.do(err)
	socket, err := conn.File()
	r.do(err)
	relay := r.besideNode("busybox", "nc", "127.0.0.1", "9002")
	relay.Stdin, relay.Stdout = socket, socket
	r.inBackground(relay)
	r.do(socket.Close())
	r.do(conn.Close())
}

// simAccount waits until the simulator has saved slot 4 with a password that is not among the earlier ones.
func (r *rack) simAccount(dir string, earlier []string) (user, password string) {
	slot := regexp.MustCompile(`(?m)^4\.passwd:d:(\w+).*\n4\.username:d:(\w+).*\n`)
	r.await("ipmi_sim has saved the account", func() bool {
		state, _ := os.ReadFile(filepath.Join(dir, "ipmi_sim/server/users.mc20")) // it may not exist yet
		found := slot.FindSubmatch(state)
		if found == nil {
			return false
		}
		user, password = string(found[2]), string(found[1])
		return !slices.Contains(earlier, password)
	})
	return user, password
}

// wantNowhere searches the node's log and data, a support bundle, the machine's console, and the node's answers.
func (r *rack) wantNowhere(password, machine string) {
	bundle := r.t.TempDir()
	r.run(r.lpmos("support", filepath.Join(bundle, "support.json"), "--log", r.well().Log()))
	for _, files := range []fs.FS{os.DirFS(bundle), os.DirFS(r.well().Dir), os.DirFS(filepath.Join(r.dir, "machines"))} {
		r.do(fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() || strings.HasSuffix(name, ".raw") {
				return err
			}
			content, err := fs.ReadFile(files, name)
			if strings.Contains(string(content), password) {
				r.t.Errorf("%s holds the password", name)
			}
			return err
		}))
	}
	for _, path := range []string{"/audit", "/machines/" + machine, "/machines/" + machine + "/bmc"} {
		if code, text := r.call("GET", "/api/v1"+path, nil, nil); code != 200 || strings.Contains(text, password) {
			r.t.Errorf("%s answers %d %s", path, code, text)
		}
	}
}

func TestTheAgentCreatesAnAccountOnItsBMC(t *testing.T) {
	t.Parallel()
	dir, kcs := listenForKCS(t)
	r := emptyRack(t, lab.Options{BMCSocket: kcs.Addr().String()})
	r.startIPMISim(dir)
	users := func() []string {
		out, err := r.ipmitool("admin", "secret", "user", "list", "2").Output()
		r.do(err)
		return strings.Split(string(out), "\n") // after the heading, by slot
	}
	before := users()

	guest := r.state().Machines[0]
	r.powerOn(guest.Name)
	r.plugKCS(kcs)
	m := r.machineOf(guest.MAC)
	if b := m.Inventory.BMC; b == nil || b.Interface != "kcs" || b.IP != simAddress {
		t.Fatalf("the machine reports the BMC %+v", b)
	}
	r.run(r.lpmos("bmc-network", "add", simAddress))
	out, err := r.lpmos("machine", "bmc", m.ID, "--create-account").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "reports its BMC at "+simAddress) || !slices.Equal(users(), before) {
		t.Fatalf("without a confirmation: %v\n%s", err, out)
	}

	// The second time, the cluster has forgotten the account, and finds it again.
	var passwords []string
	for range 2 {
		r.run(r.lpmos("machine", "bmc", m.ID, "--delete"))
		if said := r.run(r.lpmos("machine", "bmc", m.ID, simAddress, "--create-account")); !strings.Contains(said, "verified; the power is on") {
			t.Fatalf("it says %q", said)
		}
		user, password := r.simAccount(dir, passwords)
		passwords = append(passwords, password)
		if said := r.run(r.ipmitool(user, password, "-L", "OPERATOR", "chassis", "power", "status")); !strings.Contains(said, "Chassis Power is on") {
			t.Errorf("ipmitool says %q", said)
		}
		after := users()
		if !strings.Contains(after[4], "OPERATOR") || !slices.Equal(after[:4], before[:4]) || !slices.Equal(after[5:], before[5:]) {
			t.Errorf("the users are\n%s", strings.Join(after, "\n"))
		}
		r.run(r.ipmitool("lpmos", "by-hand", "-L", "USER", "chassis", "power", "status"))
	}
	if said := r.run(r.lpmos("machine", "bmc", "--select", "*", "--create-account")); !strings.Contains(said, "unchanged") {
		t.Errorf("for a BMC that works it says %q", said)
	}
	if said := r.run(r.lpmos("machine", "power", m.ID, "status")); !strings.HasSuffix(said, " on\n") {
		t.Errorf("the power is %q", said)
	}
	r.run(r.lpmos("machine", "bmc", m.ID))
	for _, password := range passwords {
		r.wantNowhere(password, m.ID)
	}
}
