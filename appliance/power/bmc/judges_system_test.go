//go:build system

package bmc

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

//go:generate env LPMOS_BMC_TABLE=../../../docs/development/coverage.md go test -count=1 -tags system -v -run TestJudges .

// checks has a test for each action that a client and a BMC have in common. Each begins with a machine that is off.
type checks map[string]func()

// TestJudges tries our client and our servers with other people's programs.
// It rewrites the table in the file that LPMOS_BMC_TABLE names.
//
//tier:no-qemu
func TestJudges(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "ipmitool", "ipmi_sim", "redfishtool", "/usr/lib/python3/dist-packages/sushy")
	actions := []string{"state", "on", "soft off", "off", "cycle", "netboot once", "identify", "console", "serial number"}
	table := "| driver | client | BMC | " + strings.Join(actions, " | ") + " |\n" + strings.Repeat("|---", len(actions)+3) + "|\n"
	for _, row := range []struct {
		driver, client, bmc string
		setUp               func(*testing.T) checks
	}{
		{"IPMI", "LPMOS", "ipmi_sim " + version(t, "openipmi"), againstIPMISim},
		{"IPMI", "LPMOS", "simulated", ourClient(IPMI)},
		{"IPMI", "ipmitool " + version(t, "ipmitool") + ", suite 3", "simulated", ipmitool(3)},
		{"IPMI", "ipmitool " + version(t, "ipmitool") + ", suite 17", "simulated", ipmitool(17)},
		{"Redfish", "LPMOS", "simulated", ourClient(Redfish)},
		{"Redfish", "redfishtool " + version(t, "redfishtool"), "simulated", redfishtool},
		{"Redfish", "sushy " + version(t, "python3-sushy"), "simulated", sushy},
	} {
		cells := []string{row.driver, row.client, row.bmc}
		for _, action := range actions {
			result := "–"
			passed := t.Run(strings.Join(cells[:3], " ")+" "+action, func(t *testing.T) {
				if check := row.setUp(t)[action]; check != nil {
					check()
					result = "✔"
				}
			})
			if !passed {
				result = "✘"
			}
			cells = append(cells, result)
		}
		table += "| " + strings.Join(cells, " | ") + " |\n"
	}
	t.Log("\n" + table)

	if path := os.Getenv("LPMOS_BMC_TABLE"); path != "" {
		page, err := os.ReadFile(path)
		must(t, err)
		old := regexp.MustCompile(`\| driver \| client .*\n(\|.*\n)*`)
		if !old.Match(page) {
			t.Fatalf("%s has no table to replace", path)
		}
		must(t, os.WriteFile(path, old.ReplaceAllLiteral(page, []byte(table)), 0o644))
	}
}

// version returns the upstream version of a Debian package.
func version(t *testing.T, name string) string {
	out, err := exec.Command("dpkg-query", "-W", "-f", "${source:Upstream-Version}", name).Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("%s is not installed; run make bmc-table", name)
	}
	return string(out)
}

func command(t *testing.T, line string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
	t.Cleanup(cancel)
	words := strings.Fields(line)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env = []string{"PATH=/usr/bin:/bin"} // the caller's proxy and certificate settings are not for loopback
	return cmd
}

func start(t *testing.T, cmd *exec.Cmd) {
	must(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
}

// judge checks what a client's actions do to the simulated machine. For the action "state", do
// returns a text that contains isOn if the machine is on.
func (r *rig) judge(t *testing.T, isOn string, do func(action string) string) checks {
	causes := func(events string, actions ...string) func() {
		return func() {
			for _, action := range actions {
				do(action)
			}
			r.expect(t, events)
		}
	}
	return checks{
		"state": func() {
			before := do("state")
			r.PowerOn(false)
			if after := do("state"); strings.Contains(before, isOn) || !strings.Contains(after, isOn) {
				t.Errorf("off: %s\non: %s", before, after)
			}
		},
		"on":           causes("disk", "on"),
		"soft off":     causes("disk button", "on", "soft-off"),
		"off":          causes("disk off", "on", "off"),
		"cycle":        causes("disk off disk", "on", "cycle"),
		"netboot once": causes("netboot off disk", "netboot", "on", "cycle"),
		"identify": func() {
			if do("identify"); !r.State().Light {
				t.Error("the light is off")
			}
		},
	}
}

// program runs a command line with the program's own words for an action.
func program(t *testing.T, line string, words map[string]string) func(string) string {
	return func(action string) string {
		out, err := command(t, line+" "+cmp.Or(words[action], action)).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", action, err, out)
		}
		return string(out)
	}
}

func ipmitool(suite int) func(*testing.T) checks {
	return func(t *testing.T) checks {
		r := newRig(t, IPMI, "")
		line := fmt.Sprintf("ipmitool -I lanplus -C %d -H %s -p %d -U admin -P %s", suite, r.target.Addr, r.target.Port, testPassword)
		c := r.judge(t, "is on", program(t, line+" chassis", map[string]string{
			"state": "power status", "on": "power on", "soft-off": "power soft", "off": "power off", "cycle": "power cycle",
			"netboot": "bootdev pxe options=efiboot",
		}))
		c["serial number"] = func() {
			got := strings.Join(strings.Fields(program(t, line, nil)("fru print 0")), " ")
			for _, want := range []string{"Chassis Serial : SN-7", "Board Serial : BOARD-SN-7", "Product Serial : SN-7"} {
				if !strings.Contains(got, want) {
					t.Errorf("%q is missing from %s", want, got)
				}
			}
		}
		c["console"] = func() {
			cmd := command(t, line+" sol activate")
			keys, err := cmd.StdinPipe()
			must(t, err)
			screen, err := cmd.StdoutPipe()
			must(t, err)
			start(t, cmd)
			io.WriteString(keys, "hello!")
			if got, err := bufio.NewReader(screen).ReadString('!'); !strings.HasSuffix(got, "hello!") {
				t.Errorf("read %q, %v", got, err)
			}
		}
		return c
	}
}

func redfishtool(t *testing.T) checks {
	r := newRig(t, Redfish, "")
	line := fmt.Sprintf("redfishtool -r %s -u admin -p %s -S Always Systems -F", r.target.addrPort(Redfish), testPassword)
	return r.judge(t, `"PowerState": "On"`, program(t, line, map[string]string{
		"state": "get", "on": "reset On", "soft-off": "reset GracefulShutdown", "off": "reset ForceOff", "cycle": "reset ForceRestart",
		"netboot": "setBootOverride Once Pxe", "identify": "setIndicatorLed Blinking",
	}))
}

func sushy(t *testing.T) checks {
	r := newRig(t, Redfish, "")
	line := fmt.Sprintf("/usr/bin/python3 testdata/sushy_client.py https://%s admin %s", r.target.addrPort(Redfish), testPassword)
	return r.judge(t, "PowerState.ON", program(t, line, map[string]string{
		"on": "On", "soft-off": "GracefulShutdown", "off": "ForceOff", "cycle": "ForceRestart",
	}))
}

// drive does an action with our client, and returns the status after it.
func drive(t *testing.T, d Driver, action string) string {
	switch action {
	case "on", "soft-off", "off":
		must(t, d.Power(t.Context(), Action(action)))
	case "cycle":
		must(t, d.Power(t.Context(), Off))
		expectPower(t, d, false)
		must(t, d.Power(t.Context(), On))
	case "netboot":
		must(t, d.NetbootOnce(t.Context(), ModeUEFI))
	case "identify":
		must(t, d.Identify(t.Context(), true))
	}
	status, err := d.Status(t.Context())
	must(t, err)
	return fmt.Sprintf("%+v", status)
}

func checkConsole(t *testing.T, target Target) {
	for range 2 { // the second opens only if the first was closed
		console, err := OpenConsole(t.Context(), target, anyMachine)
		must(t, err)
		for i := range 20 {
			expectEcho(t, console, strings.Repeat(fmt.Sprintf("\x1b[B%d\r", i), 1+i))
		}
		must(t, console.Close())
	}
	if target.Protocol == IPMI {
		checkStaleConsole(t, target)
	}
}

func ourClient(protocol string) func(*testing.T) checks {
	return func(t *testing.T) checks {
		r := newRig(t, protocol, "")
		d := r.open(t)
		c := r.judge(t, "On:true", func(action string) string { return drive(t, d, action) })
		c["console"] = func() { checkConsole(t, r.target) }
		c["serial number"] = func() {
			if got := expectPower(t, d, false).Serials; len(got) == 0 || got[0] != "SN-7" {
				t.Errorf("the serials are %q", got)
			}
		}
		return c
	}
}

func againstIPMISim(t *testing.T) checks {
	dir := t.TempDir()
	target := startIPMISim(t, dir)
	var d Driver
	var err error
	testkit.Until(t, "ipmi_sim listens", func() bool {
		d, err = Open(t.Context(), target)
		return KindOf(err) != KindUnreachable
	})
	must(t, err)
	t.Cleanup(func() { d.Close() })

	sets := func(name, want string, actions ...string) func() {
		return func() {
			for _, action := range actions {
				drive(t, d, action)
			}
			if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want+"\n" {
				t.Errorf("%s is %q (%v), want %s", name, got, err, want)
			}
		}
	}
	return checks{
		"state": func() {
			expectPower(t, d, false)
			must(t, os.WriteFile(filepath.Join(dir, "power"), []byte("1"), 0o644))
			expectPower(t, d, true)
		},
		"on":           sets("power", "1", "on"),
		"soft off":     sets("shutdown", "1", "on", "soft-off"),
		"off":          sets("power", "0", "on", "off"),
		"cycle":        sets("power", "1", "on", "cycle"),
		"netboot once": sets("boot", "pxe", "netboot"),
		"identify":     sets("identify", "255 1", "identify"),
		"console":      func() { checkConsole(t, target) },
		"serial number": func() {
			line := fmt.Sprintf("ipmitool -I lanplus -C 3 -H %s -p %d -U admin -P secret", target.Addr, target.Port)
			theirs := strings.Join(strings.Fields(program(t, line, nil)("fru print 0")), " ")
			ours := expectPower(t, d, false)
			if len(ours.Serials) != 3 || ours.Model != "Acme Rack 9" {
				t.Fatalf("got %+v, and ipmitool %s", ours, theirs)
			}
			for i, area := range []string{"Product", "Chassis", "Board"} {
				if !strings.Contains(theirs+" ", area+" Serial : "+ours.Serials[i]+" ") {
					t.Errorf("the %s's serial is %q, but ipmitool says %s", area, ours.Serials[i], theirs)
				}
			}
		},
	}
}

const ipmiSimConfig = `name "judge"
set_working_mc 0x20
  startlan 1
    addr 127.0.0.1 %[1]d
    priv_limit admin
    allowed_auths_operator md5
    allowed_auths_admin md5
    guid a123456789abcdefa123456789abcdef
  endlan
  chassis_control "./chassis.sh"
  sol "tcp:127.0.0.1:%[1]d" 115200
  startnow false
  user 2 true "admin" "secret" admin 10 md5
`

func startIPMISim(t *testing.T, dir string) Target {
	serial, udp := listenOnBoth(t)
	udp.Close() // for ipmi_sim
	t.Cleanup(func() { serial.Close() })
	go func() {
		for conn, err := serial.Accept(); err == nil; conn, err = serial.Accept() {
			io.Copy(conn, conn)
			conn.Close()
		}
	}()

	port := serial.Addr().(*net.TCPAddr).Port
	fruCommand := fmt.Sprintf("mc_add_fru_data 0x20 0 %d data % #x", len(sampleFRU()), sampleFRU())
	must(t, os.CopyFS(dir, os.DirFS("testdata")))
	for name, content := range map[string]string{
		"lan.conf": fmt.Sprintf(ipmiSimConfig, port),
		"sim.emu":  "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\n" + fruCommand + "\nmc_enable 0x20\n",
		"power":    "0",
		"boot":     "none",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	cmd := command(t, "ipmi_sim -c lan.conf -f sim.emu -s . -n")
	cmd.Dir, cmd.Stderr = dir, t.Output()
	start(t, cmd)
	return Target{Protocol: IPMI, Addr: netip.MustParseAddr("127.0.0.1"), Port: port, User: "admin", Password: "secret"}
}
