//go:build linux

package labcmd

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/scenario"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/hostcmd"
	"github.com/lpmos/lpmos/images/bootimage"
)

func LabCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "lab", Short: "Try LPMOS without hardware, on a virtual rack",
		Long: "Runs nodes and machines on a private network inside this host. Your real network and your real nodes\n" +
			"are not affected.\n\n" +
			"There are two kinds of machines. lpmos lab up starts virtual machines with real firmware, which require\n" +
			"QEMU. lpmos lab sim starts simulated machines, which have no dependencies and boot in seconds, but do\n" +
			"not run the installed OS.",
		Example: "  # 1. Start a rack with one node, and leave it running.\n" +
			"  lpmos lab up --fleet\n" +
			"  # 2. In a second terminal, add three simulated machines, and leave them running.\n" +
			"  lpmos lab sim --bmc --machines 3\n" +
			"  # 3. In a third terminal, point the CLI at the rack. Use the same directory in all terminals.\n" +
			"  export LPMOS_NODE= LPMOS_DATA_DIR=$PWD/rack/node-n1/data\n" +
			"  # 4. Build a sample image (works offline) and import it. You can also use any other disk image.\n" +
			"  lpmos image build sample\n" +
			"  lpmos image import sample.raw\n" +
			"  # 5. Install a machine.\n" +
			"  lpmos machine list\n" +
			"  lpmos install sim00000 --image sample --wait"}
	dir := cmd.PersistentFlags().String("dir", "rack", "`directory` for the rack's disks and logs")
	cmd.AddCommand(labUp(dir), labStatus(node, dir),
		labDo(dir, "on MACHINE", "Power a machine on", (*lab.Client).PowerOn),
		labDo(dir, "off MACHINE", "Power a machine off", (*lab.Client).PowerOff),
		labDo(dir, "reset MACHINE", "Press a machine's reset button", (*lab.Client).Reset),
		labSSH(dir), labConnect(dir), labBMC(node, dir), labKill(dir), labSim(node, dir), labFleet(),
		labDo(dir, "pause NODE", "Pause a node until you run lpmos lab heal", (*lab.Client).PauseNode),
		labCut(dir), labLimit(dir),
		labDo(dir, "heal NODE", "Undo kill, pause and cut: restart, resume and reconnect a node", (*lab.Client).HealNode),
		&cobra.Command{Use: "inner", Hidden: true, Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return lab.Inner(cmd.Context()) }})
	return cmd
}

func labUp(dir *string) *cobra.Command {
	var o lab.Options
	var images []string
	var diskGB int64
	var autoApprove, untilUp, demo bool
	cmd := &cobra.Command{Use: "up", Short: "Start a virtual rack and run it until Ctrl-C",
		Long: "Creates a private network with one or more nodes, and virtual machines with real firmware, BMCs and\n" +
			"blank disks, then prints a dashboard link. Virtual machines require QEMU. With --fleet, no virtual\n" +
			"machines are started; add simulated machines with lpmos lab sim.\n\n" +
			"With --sites, each node has its own region, and a boot network and a BMC network that no other node\n" +
			"can reach. Machines are spread across the sites. A WAN connects the nodes; see lpmos lab cut and limit.\n\n" +
			"This host's network is not affected. Ctrl-C removes everything except the files in --dir, which remain\n" +
			"until the next start.", Args: cobra.NoArgs,
		Example: "  # A rack for simulated machines\n" +
			"  lpmos lab up --fleet\n" +
			"  # Three nodes and two virtual machines, with an image to install\n" +
			"  lpmos lab up --nodes 3 --machines 2 --image tiny=tiny.raw\n" +
			"  # Three sites, with one virtual machine each\n" +
			"  lpmos lab up --sites 3 --machines 3",
		RunE: func(cmd *cobra.Command, _ []string) error {
			s := scenario.Options{Out: cmd.OutOrStdout(), AutoApprove: autoApprove, UntilUp: untilUp, Demo: demo, Commands: labCommands{}}
			for _, i := range images {
				name, file, ok := strings.Cut(i, "=")
				if !ok {
					return &cli.UsageError{Err: fmt.Errorf("--image %q: expected NAME=FILE", i)}
				}
				if _, err := os.Stat(file); err != nil {
					return &cli.Hinted{Err: fmt.Errorf("image %s: %w", name, err), Hint: "to build an image, run lpmos image build debian-12 --output FILE"}
				}
				s.Images = append(s.Images, scenario.Image{Name: name, File: file})
			}
			if autoApprove && len(s.Images) == 0 {
				return &cli.UsageError{Err: fmt.Errorf("--auto-approve needs an image to install: --image NAME=FILE")}
			}
			if demo && len(s.Images) == 0 {
				return &cli.UsageError{Err: fmt.Errorf("--demo needs an image to install: --image NAME=FILE")}
			}
			if err := applySites(cmd, &o); err != nil {
				return err
			}
			o.Dir, o.Out, o.DiskBytes, o.Reset = *dir, cmd.OutOrStdout(), diskGB<<30, true
			if o.Simulated {
				if cmd.Flags().Changed("machines") {
					return &cli.UsageError{Err: fmt.Errorf("--fleet builds a rack for lpmos lab sim and cannot be combined with --machines")}
				}
				o.Machines = 0
				s.Next = simulateNext(cmd)
			}
			// Whoever comes from lpmos up has a node on the default port. A person follows the printed link.
			if !cmd.Flags().Changed("listen") && cli.IsTerminal(cmd.OutOrStdout()) {
				o.Listen = orAnyPort(o.Listen)
			}
			if err := o.Check(); err != nil {
				return err
			}
			files, err := hostcmd.RackBootImage(cmd.Context(), cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			o.Kernel, _ = fs.ReadFile(files, bootimage.Kernel)
			return runScenario(cmd.Context(), o, s)
		}}
	f := cmd.Flags()
	f.IntVar(&o.Nodes, "nodes", 1, "number of nodes, 1 to 5")
	f.StringSliceVar(&o.Regions, "regions", []string{"dc1"}, "`regions` to assign to the nodes, round-robin")
	f.IntVar(&o.Sites, "sites", 0, "number of sites, 1 to 5, each with one node and its own networks; set their names with --regions")
	f.IntVar(&o.Machines, "machines", 1, "number of machines")
	f.StringSliceVar(&o.Firmware, "firmware", []string{"bios", "uefi"}, "`firmware` types to assign to the machines, round-robin")
	f.IntVar(&o.Disks, "disks", 1, "number of disks per machine")
	f.Int64Var(&diskGB, "disk-size", 8, "size of each disk in `GiB`; disks are stored as sparse files")
	f.StringVar(&o.DiskBus, "disk-bus", "virtio", "how the disks are attached: virtio, nvme, ahci, scsi or megaraid")
	f.StringVar(&o.NIC, "nic", "virtio", "NIC `model`: virtio, e1000 or e1000e")
	f.StringVar(&o.CPUModel, "cpu", "max", "CPU `model` to emulate without KVM: max runs any OS, "+lab.QuickCPU+" is much faster")
	f.IntVar(&o.MemoryMB, "memory", 1024, "memory per machine in `MB`")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:8080", "local `address` of the first node's dashboard; other nodes use consecutive ports. In a terminal, a free port is chosen if the default is in use")
	f.BoolVar(&o.Simulated, "fleet", false, "set up the rack for simulated machines (lpmos lab sim) instead of virtual machines")
	f.BoolVar(&o.ExternalDHCP, "external-dhcp", false, "use dnsmasq as the DHCP server, and run the nodes in proxy mode")
	f.BoolVar(&o.NativePXE, "native-pxe", false, "boot UEFI machines with the firmware's PXE client (TFTP) instead of the NIC's iPXE")
	f.StringVar(&o.RTC, "rtc", "", "set the machines' hardware clocks to this `date` at power-on, for example 1970-01-01")
	f.BoolVar(&o.IPv6, "ipv6", false, "with --fleet, give the boot network IPv6 and no IPv4")
	f.IntVar(&o.SelfTestSeconds, "self-test", 0, "simulated POST delay on every boot, in `seconds`")
	f.StringArrayVar(&images, "image", nil, "import this image, as `NAME=FILE`; may be repeated")
	f.BoolVar(&autoApprove, "auto-approve", false, "install the first image on every machine without confirmation (affects only the rack's virtual disks)")
	f.BoolVar(&untilUp, "until-up", false, "exit when every machine has booted from its local disk")
	f.BoolVar(&demo, "demo", false, "install the first image on powered-off machines, reinstall them once they are running, and exit")
	cli.ListFlagsUnder(cmd, cli.MachineFlagsTitle, "firmware", "disks", "disk-size", "disk-bus", "nic", "cpu", "memory", "native-pxe", "rtc", "self-test")
	for _, other := range []string{"auto-approve", "until-up", "fleet"} {
		cmd.MarkFlagsMutuallyExclusive("demo", other)
	}
	return cmd
}

// orAnyPort returns the address if it is free, and otherwise one that lets the kernel choose the port.
func orAnyPort(address string) string {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return "127.0.0.1:0"
	}
	_ = l.Close() // it was only a probe
	return address
}

// simulateNext tells a person how a rack without machines gets some. It is empty for a script.
func simulateNext(cmd *cobra.Command) string {
	if !cli.IsTerminal(cmd.OutOrStdout()) {
		return ""
	}
	next := "next, in a second terminal in this directory:\n          lpmos lab sim --bmc --machines 3"
	if dir := cmd.Flag("dir"); dir.Changed {
		next += " --dir " + cli.SingleQuoted(dir.Value.String())
	}
	return next
}

func labStatus(node *cli.Node, dir *string) *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show the status of the running rack", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := lab.NewClient(*dir).State(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), s, func(w io.Writer) {
				for _, n := range s.Nodes {
					cli.Row(w, n.Name, n.Region, n.URL, nodeState(n), n.Log)
				}
				for _, m := range s.Machines {
					cli.Row(w, m.Name, m.Firmware, m.MAC, "power "+labPower(m.Power), m.SerialLog)
				}
				printSites(w, s)
			})
		}}
}

// nodeState describes a node's state and its injected faults.
func nodeState(n lab.NodeState) string {
	text := n.State
	if n.PID != 0 {
		text += fmt.Sprintf(", pid %d", n.PID)
	}
	if n.Cut {
		text += ", disconnected"
	}
	if len(n.CutFrom) > 0 {
		text += ", disconnected from " + strings.Join(n.CutFrom, " and ")
	}
	return text
}

// labDo is a command for one node or one machine, as its usage line says.
func labDo(dir *string, use, short string, do func(*lab.Client, context.Context, string) error) *cobra.Command {
	verb, argument, _ := strings.Cut(use, " ")
	kind, name := "machine", "m1"
	if argument == "NODE" {
		kind, name = "node", "n1"
	}
	return &cobra.Command{Use: use, Short: short, Args: cli.Exactly(1, "a "+kind+" name, for example "+name),
		Example: "  lpmos lab " + verb + " " + name,
		RunE: func(cmd *cobra.Command, args []string) error {
			return do(lab.NewClient(*dir), cmd.Context(), args[0])
		}}
}

func labKill(dir *string) *cobra.Command {
	var restart bool
	cmd := labDo(dir, "kill NODE", "Kill a node with SIGKILL; run lpmos lab heal to restart it", func(c *lab.Client, ctx context.Context, name string) error {
		return c.KillNode(ctx, name, restart)
	})
	cmd.Flags().BoolVar(&restart, "restart", false, "restart the node immediately")
	return cmd
}
