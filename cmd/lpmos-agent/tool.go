package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/survey"
	"github.com/lpmos/lpmos/agent/takeover"
)

const usage = `lpmos-agent installs bare-metal machines; an LPMOS node boots it over the network.
On a running Linux host, these commands are read-only and do not require a node:

  lpmos-agent --record [FILE]   show detected hardware, disk selection and missing drivers, and
                                save an anonymized recording to FILE (` + defaultFile + `)
              --no-lldp         with --record: skip LLDP switch discovery (up to 35 seconds)
  lpmos-agent --inventory       print this machine's hardware as JSON
  lpmos-agent --version         print the version

Run as root for complete results. --takeover is used internally by lpmos install --ssh.

When running as PID 1, the agent reads these kernel parameters:
  lpmos.node=URL    HTTPS URL of a node to report to (up to three)
  lpmos.pin=HEX     SHA-256 hash of the cluster CA's public key
  lpmos.claim=CODE  claim code that starts the session for this boot
  lpmos.mac=MAC     MAC address of the boot NIC
  lpmos.time=N      current time on the node, as a Unix timestamp
  lpmos.door=WAY    boot method, if not PXE; see docs/without-pxe.md for network parameters
  lpmos.relay_key=SECRET, lpmos.relay_port=N
                    listen on this port for lpmos install --relay instead of connecting to a node
`

const defaultFile = "lpmos-recording.json"

// tool is what the program does on a running system.
func tool(args []string) int {
	var err error
	switch strings.Join(args, " ") {
	case "--version":
		fmt.Println("lpmos-agent", version)
	case "--inventory":
		err = printInventory()
	case "--takeover":
		err = takeover.Serve(takeover.ThisSystem(survey.ThisMachine(version).Probe, questions()), os.Stdin, os.Stdout)
	case "", "-h", "--help":
		fmt.Print(usage)
	default:
		asked, valid := parseRecord(args)
		if !valid {
			fmt.Fprintf(os.Stderr, "error: unknown argument %q\nhint: see lpmos-agent --help\n", strings.Join(args, " "))
			return 2
		}
		err = record(asked)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		return 1
	}
	return 0
}

// isTool tells the first process of a container from that of a machine, which gets no such argument.
func isTool(args []string) bool {
	return len(args) > 0 && strings.HasPrefix(args[0], "--") && args[0] != "--"
}

// questions reaches the disks with commands that change nothing.
func questions() *inventory.Drives {
	open := recording.ThisMachine(version).Open
	return &inventory.Drives{Open: func(device string) (inventory.Port, error) { return open(path.Base(device)) }}
}

func printInventory() error {
	b, err := json.MarshalIndent(inventory.Collect(inventory.Options{Drives: questions()}), "", "  ")
	if err != nil {
		return err
	}
	fmt.Println(string(b))
	return nil
}

// recordArgs are those of --record.
type recordArgs struct {
	file   string
	noLLDP bool
}

func parseRecord(args []string) (asked recordArgs, valid bool) {
	asked.file = defaultFile
	files := 0
	for _, arg := range args {
		switch {
		case arg == "--record":
			valid = true
		case arg == "--no-lldp":
			asked.noLLDP = true
		case arg == "" || arg[0] == '-':
			return asked, false
		default:
			asked.file = arg
			files++
		}
	}
	return asked, valid && files <= 1
}

func record(asked recordArgs) error {
	if err := survey.CheckFile(asked.file); err != nil {
		return err
	}
	ctx := context.Background()
	s := survey.Survey{Machine: survey.ThisMachine(version), IsRoot: os.Geteuid() == 0, Preview: printPreview}
	if s.IsRoot && !asked.noLLDP {
		if listener := survey.Listen(ctx, s.Machine.Probe, os.Stderr); listener != nil {
			defer listener.Close()
			s.Machine.Cables = listener
		}
	}
	return s.Run(ctx, os.Stdout, asked.file)
}
