package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
)

// The scripts in testdata run the real command line against a real node, each in
// a network of its own, so that all of them may use the same ports. Beside
// testscript's own commands they have:
//
//	up FLAGS…         start a node; go on when it is ready
//	up stop              stop it; it must exit cleanly, and its log is left in the file node-output
//	exits CODE PROG …    run a program that has to end with this code
//	carry-out CODE       give a shell the command that a dry run has ended with; it has to end with this code
//	disk FILE [SEED]     make a disk image with a partition table
//	backup FILE SECRET   make a backup of a cluster that is gone (backup_test.go)
//	member DIR ADDRESS   make the directory of one of two nodes (backup_test.go)
//	up log PATTERN NAME  put what the pattern's group found in the node's log into $NAME
//	certificate NAME IP  make a self-signed NAME.pem and NAME.key
//	keep NAME PATTERN    put what the pattern's group found in stdout into $NAME
//	watch NAME FLAGS…    let "lpmos watch --all FLAGS…" run, once it has printed a line
//	watch-machine NAME … let "lpmos watch" run, in the same way
//	watched NAME PATTERN wait until it has printed a line like this
//	terminal COLUMNS …   run lpmos on a terminal (script_terminal_test.go)
//	fleet …              a fleet in memory with a cluster of three (script_fleet_test.go)
//	facts …              compare the clients with the API (script_facts_test.go)
//	rack …               a node in memory whose machines install (script_rack_test.go)
//	bmc …                a simulated BMC (script_bmc_test.go)
//	dhcp …               a DHCP client behind the interface rack0 (script_dhcp_test.go)
//	publisher …          the publishers of the catalogue (script_catalog_test.go)
//	ready-image FILE     make a disk image that is ready for a mirror (script_storage_test.go)
//	encrypting-image FILE the same, but it asks for encryption (script_encryption_test.go)
//	netbox CA-FILE       serve a NetBox mock (script_netbox_test.go)
//	receiver FILE        take webhooks (script_storage_test.go)
//	simulate [DISKS [PLANT]] a simulated machine behind the interface rack0 (script_catalog_test.go)
//	agent ssh …          be ssh and the Linux behind it (script_ssh_test.go)
//	agent server NAME    be that Linux's SSH port, for --relay (script_relay_test.go)
//	agent report …       be the agent of a machine (script_agent_test.go)
func TestScripts(t *testing.T) { runScripts(t, "testdata") }

// The doctor's self-test has a time limit, so it does not share the CPU with the other scripts.
func TestDoctorScript(t *testing.T) { runScripts(t, "testdata/doctor") }

func runScripts(t *testing.T, dir string) {
	testscript.Run(t, testscript.Params{
		Dir:   dir,
		Setup: setUpOrSkip(dir),
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"up":          up,
			"exits":       exits,
			"disk":        disk,
			"keep":        keep,
			"carry-out":   carryOut,
			"fleet":       fleetCommand,
			"facts":       factsCommand,
			"rack":        rackCommand,
			"bmc":         bmcCommand,
			"bios-rack":   serveBIOSRack,
			"mirror-rack": serveMirrors,
			"dhcp":        dhcpCommand,

			"certificate": makeCertificate,
			"terminal":    terminalCommand,
			"publisher":   publisherCommand,
			"simulate":    simulateCommand,
			"netbox":      serveNetBox,
			"receiver":    receiver,
			"ready-image": readyImage,
			"bare-image":  bareImage,
			"cloud-image": cloudImage,

			"encrypting-image": encryptingImage,
			"unprepared-image": unpreparedImage,

			"backup-timer": backupTimer,

			"backup": makeBackup,
			"member": makeMember,

			"watch":         startWatch,
			"watch-machine": startWatchMachine,
			"watched":       watched,
		},
		Condition: func(c string) (bool, error) {
			if c == "bootimage" {
				return bootimage.Check() == nil, nil
			}
			if c == "hostnode" { // which a script without LPMOS_DATA_DIR would reach
				_, err := os.Stat(client.SocketIn(config.DefaultDataDir))
				return err == nil, nil
			}
			if c == "otherusers" { // a user namespace has only its root
				setgroups, err := os.ReadFile("/proc/self/setgroups")
				return string(setgroups) == "allow\n", err
			}
			return false, fmt.Errorf("there is no condition %q", c)
		},
	})
}

func setUp(e *testscript.Env) error {
	e.Values[nodeKey{}] = &testNode{}
	e.Values[fleetKey{}] = apitest.NewNode()
	e.Values[handlerKey{}] = new(http.Handler)
	e.Values[publisherKey{}] = &scriptPublisher{}
	e.Values[dhcpKey{}] = &scriptDHCP{}
	e.Values[bmcKey{}] = newScriptBMC()
	e.Values[watchersKey{}] = map[string]*watcher{}
	e.Setenv("LPMOS_USER", "root") // a script's directory is closed to others
	// Where the commands look for a node's own socket.
	e.Setenv("LPMOS_DATA_DIR", "data")
	e.Setenv("LPMOS_CONFIG", "")                                                    // and not the file of a node of this host
	e.Setenv("GORACE", strings.TrimSpace(os.Getenv("GORACE")+" atexit_sleep_ms=0")) // or each command takes a second under -race
	examples, err := filepath.Abs("../../docs/examples")
	if err != nil {
		return err
	}
	e.Setenv("EXAMPLES", examples)
	err = enterOwnNetwork()
	if errors.Is(err, syscall.EPERM) {
		e.T().Skip("needs root or a user namespace:", err)
	}
	return err
}

// enterOwnNetwork moves this thread, and with it every process it starts, into a new network
// that has only lo. The thread is never unlocked: it ends with the test.
func enterOwnNetwork() error {
	runtime.LockOSThread()
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		return fmt.Errorf("make a network for the script: %w", err)
	}
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	if err := netlink.LinkSetUp(lo); err != nil {
		return err
	}
	// A non-loopback address, where a node behaves differently.
	elsewhere, err := netlink.ParseAddr("10.9.0.1/32")
	if err != nil {
		return err
	}
	return netlink.AddrAdd(lo, elsewhere)
}

func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE PROGRAM [ARGS…]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	var ended *exec.ExitError
	if err := ts.Exec(args[1], args[2:]...); errors.As(err, &ended) {
		code = ended.ExitCode()
	} else {
		ts.Check(err)
	}
	if code != want {
		ts.Fatalf("it ended with %d, want %d", code, want)
	}
}

func carryOut(ts *testscript.TestScript, neg bool, args []string) {
	_, command, found := strings.Cut(ts.ReadFile("stderr"), "to apply these changes:\n")
	if !found {
		ts.Fatalf("the dry run has offered no command")
	}
	exits(ts, neg, append(args, "sh", "-c", command))
}

func keep(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) == 2 {
		args = append(args, "stdout")
	}
	if neg || len(args) != 3 {
		ts.Fatalf("usage: keep NAME PATTERN [FILE]")
	}
	found := regexp.MustCompile(`(?m)` + args[1]).FindStringSubmatch(ts.ReadFile(args[2]))
	if len(found) != 2 {
		ts.Fatalf("%s has nothing like %s", args[2], args[1])
	}
	ts.Setenv(args[0], found[1])
}
