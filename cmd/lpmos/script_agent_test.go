package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/wire"
)

// agentCommand is "agent report FLAGS": it tells the node what the agent of a
// small machine would tell it, and prints the machine's id.
func agentCommand() {
	var err error
	if len(os.Args) == 5 && os.Args[1] == "simulate" {
		err = simulateMachine(os.Args[2], os.Args[3], os.Args[4])
	} else if len(os.Args) > 2 && os.Args[1] == "ssh" {
		err = playHost(os.Args[len(os.Args)-2])
	} else if len(os.Args) == 3 && os.Args[1] == "server" {
		err = playServer(os.Args[2])
	} else {
		err = sendReport(os.Args[1:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "agent:", err)
		os.Exit(1)
	}
}

func sendReport(args []string) error {
	if len(args) == 0 || args[0] != "report" {
		return fmt.Errorf("usage: agent report FLAGS")
	}
	f := flag.NewFlagSet("report", flag.ContinueOnError)
	node := f.String("node", "http://127.0.0.1:80", "provisioning side of the node")
	mac := f.String("mac", "52:54:00:aa:bb:01", "MAC address")
	serial := f.String("serial", "SN1", "serial of the machine")
	uuid := f.String("uuid", "8f4d6d1e-1111-4222-8333-000000000001", "UUID of the machine")
	disk := f.String("disk", "DISK1", "serial of its disk")
	wwn := f.String("wwn", "", "WWN of its disk")
	system := f.String("os", "", "what lies on the disk")
	firmware := f.String("firmware", "uefi", "boot mode of its firmware")
	undriven := f.Bool("undriven", false, "it also has a storage controller without a driver, and an empty RAID controller")
	if err := f.Parse(args[1:]); err != nil {
		return err
	}
	on := wire.Contents{}
	if *system != "" {
		on = wire.Contents{Table: "gpt", OS: *system,
			Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 4 << 30, Type: "Linux", Filesystem: "ext4"}}}
	}
	report := wire.ReportRequest{BootID: "boot-0001", MAC: *mac, IP: "10.77.0.101", Version: "test", Inventory: wire.Inventory{
		Version:  wire.InventoryVersion,
		System:   wire.System{Vendor: "ACME", Product: "Box", Serial: *serial, UUID: *uuid},
		Firmware: wire.Firmware{Mode: *firmware},
		CPU:      wire.CPU{Model: "Fast", Arch: "amd64", Sockets: 1, Cores: 2, Threads: 4},
		Memory:   wire.Memory{TotalBytes: 2 << 30},
		NICs:     []wire.NIC{{Name: "eth0", MAC: *mac, Driver: "e1000e", Link: true, Boot: true}},
		Disks: []wire.Disk{{Name: "sda", Model: "SPIN", Serial: *disk, WWN: *wwn, SizeBytes: 8 << 30,
			LogicalSector: 512, PhysicalSector: 512, Contents: on}},
	}}
	if *undriven {
		report.Inventory.PCI = []wire.PCIDevice{{Address: "0000:00:03.0", Vendor: "1000", Device: "0012", Class: "010000"}}
		report.Inventory.Hidden = []wire.HiddenStorage{{Kind: wire.HiddenRAID, Name: "storage controller 1000:10e2 at 0000:18:00.0", Driver: "mpi3mr"}}
		report.Inventory.Disks[0].Transport = "sata"
	}
	cmd, err := bootOf(*node, *mac)
	if err != nil {
		return err
	}
	report.Claim = cmd.Claim
	var is wire.ReportResponse
	if err := postReport(cmd, report, &is); err != nil {
		return err
	}
	fmt.Println(is.MachineID)
	return nil
}

var (
	chained = regexp.MustCompile(`(?m)^chain --replace (\S+)\?mac=`)
	kernel  = regexp.MustCompile(`(?m)^kernel \S+ (.*) \|\| goto local$`)
)

// bootOf requests a machine's script as firmware does, and returns the agent's parameters.
func bootOf(node, mac string) (boot.Cmdline, error) {
	stub, err := getText(node + "/boot/script")
	if err != nil {
		return boot.Cmdline{}, err
	}
	to := chained.FindStringSubmatch(stub)
	if to == nil {
		return boot.Cmdline{}, fmt.Errorf("the stub does not chain: %s", stub)
	}
	script, err := getText(to[1] + "?mac=" + mac + "&platform=efi")
	if err != nil {
		return boot.Cmdline{}, err
	}
	words := kernel.FindStringSubmatch(script)
	if words == nil {
		return boot.Cmdline{}, fmt.Errorf("the machine is not told to start the agent: %s", script)
	}
	cmd := boot.ParseCmdline(words[1])
	return cmd, cmd.Check()
}

func getText(url string) (string, error) {
	res, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, res.Status)
	}
	return string(b), err
}

// postReport sends a report as the agent does.
func postReport(cmd boot.Cmdline, report wire.ReportRequest, is *wire.ReportResponse) error {
	body, err := json.Marshal(report)
	if err != nil {
		return err
	}
	req, err := http.NewRequest(http.MethodPost, cmd.Nodes[0]+"/api/v1/agent/report", bytes.NewReader(body))
	if err != nil {
		return err
	}
	// The signature is bound to the connection.
	conn, err := tls.Dial("tcp", req.URL.Host, pin.NewVerifier(cmd.Pin, time.Now).Config())
	if err != nil {
		return err
	}
	defer conn.Close()
	state := conn.ConnectionState()
	exported, err := state.ExportKeyingMaterial(wire.ExporterLabel, nil, wire.ExporterBytes)
	if err != nil {
		return err
	}
	public, signature := wire.SignRequest(agent.NewKey(), exported, req.Method, req.URL.RequestURI(), body)
	req.Header.Set(wire.HeaderKey, public)
	req.Header.Set(wire.HeaderSignature, signature)
	if err := req.Write(conn); err != nil {
		return err
	}
	res, err := http.ReadResponse(bufio.NewReader(conn), req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%d: %s", res.StatusCode, text)
	}
	return json.Unmarshal(text, is)
}
