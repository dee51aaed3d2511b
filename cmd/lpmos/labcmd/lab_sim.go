//go:build linux

package labcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/scenario"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/hostcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/pxeclient"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// fleetPlan is what "lab sim" passes to "lab fleet", which runs inside the rack.
type fleetPlan struct {
	Dir      string            `json:"dir"`           // of the rack
	Site     lab.SiteState     `json:"site,omitzero"` // in a lab with sites
	Machines int               `json:"machines"`
	Install  int               `json:"install"`
	IDs      []fleet.IDs       `json:"ids"` // of declared machines, which a person approves
	Disks    []sim.Disk        `json:"disks"`
	GPUs     int               `json:"gpus"`
	Plants   []sim.Plant       `json:"plants"`
	OS       sim.OSBehavior    `json:"os"`
	Proxy    bool              `json:"proxy"` // the rack has an external DHCP server
	IPv6     bool              `json:"ipv6"`
	Models   []sim.Model       `json:"models"`
	Image    string            `json:"image"`
	Shapes   []pxeclient.Shape `json:"shapes"`
	Stagger  time.Duration     `json:"stagger"`
	Loss     float64           `json:"loss"`
	Short    int64             `json:"short"`
	Quick    bool              `json:"quick"`
	BMC      bool              `json:"bmc"`
	Unknown  bool              `json:"unknown"`
	Factory  bool              `json:"factory"`
	RAID     bool              `json:"raid"`
	SlowBIOS time.Duration     `json:"slow_bios"`
	Seed     uint64            `json:"seed"`
	Kill     string            `json:"kill"` // the node to kill, if any
	Part     float64           `json:"part"`
	After    time.Duration     `json:"after"`
	Limit    time.Duration     `json:"limit"`
}

// fleetLine is a line of what "lab fleet" prints.
type fleetLine struct {
	Say    string      `json:"say,omitempty"`
	Result *sim.Result `json:"result,omitempty"`
}

func labSim(node *cli.Node, dir *string) *cobra.Command {
	p := fleetPlan{}
	var nodes int
	var kill, image, disks, site, behavior string
	var shapes, plants, recordings []string
	var shortMB float64
	var expected bool
	cmd := &cobra.Command{Use: "sim", Short: "Add simulated machines to the rack, or benchmark a fleet boot",
		Long: "Powers on simulated machines. They PXE boot like real firmware, run the real agent code and use files\n" +
			"as disks. They join the rack started by lpmos lab up --fleet in --dir. If no rack is running,\n" +
			"a temporary rack is created.\n\n" +
			"With --bmc, the machines run until Ctrl-C, so that you can install, power cycle and erase them.\n\n" +
			"Otherwise, the command runs a benchmark. It prints how long each step took, and fails unless every\n" +
			"machine boots the agent and every installed machine boots from its local disk.",
		Args: cobra.NoArgs,
		Example: "  # Add three machines to experiment with\n" +
			"  lpmos lab sim --bmc --machines 3\n" +
			"  # Add machines to the second site created by lpmos lab up --fleet --sites 3\n" +
			"  lpmos lab sim --bmc --machines 3 --site dc2\n" +
			"  # Simulate the machines from a host list that you imported into the rack\n" +
			"  lpmos lab sim --expected\n" +
			"  # Simulate a real machine saved with lpmos machine record\n" +
			"  lpmos lab sim --from r640.json\n" +
			"  # Benchmark booting 100 machines and installing 10 of them\n" +
			"  lpmos image build sample\n" +
			"  lpmos lab sim --machines 100 --install 10 --image sample=sample.raw",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			p.Disks, err = sim.ParseDisks(disks)
			if err != nil {
				return &cli.UsageError{Err: fmt.Errorf("--disks %s: %w", disks, err)}
			}
			if p.RAID {
				p.Disks, p.BMC = nil, true
			}
			p.OS, err = sim.ParseOSBehavior(behavior)
			if err != nil {
				return &cli.UsageError{Err: fmt.Errorf("--first-boot: %w", err)}
			}
			for _, path := range recordings {
				model, err := sim.ReadModel(path)
				if err != nil {
					return &cli.UsageError{Err: fmt.Errorf("--from %s: %w", path, err)}
				}
				p.Models = append(p.Models, model)
			}
			if len(recordings) > 0 && !cmd.Flags().Changed("machines") {
				p.Machines = len(recordings)
			}
			if p.SlowBIOS < 0 || (p.SlowBIOS == 0 && cmd.Flags().Changed("slow-bios")) {
				return &cli.UsageError{Err: errors.New("--slow-bios must be positive, such as 90s")}
			}
			p.Factory = p.Factory || p.SlowBIOS > 0
			if p.Factory && !cmd.Flags().Changed("machines") {
				p.Machines = factoryMachines
			}
			p.Unknown = p.Unknown || p.Factory
			p.Short = int64(shortMB * 1e6)
			name, file, _ := strings.Cut(image, "=")
			p.Image, p.BMC = name, p.BMC || p.Unknown || len(plants) > 0 || len(recordings) > 0 && p.Install == 0
			running, err := lab.NewClient(*dir).State(cmd.Context())
			if err == nil {
				nodes = len(running.Nodes)
				p.Proxy = running.ExternalDHCP
				if p.IPv6 && !running.IPv6 {
					return &cli.UsageError{Err: errors.New("--ipv6: the running rack has no IPv6; start it with lpmos lab up --fleet --ipv6")}
				}
				p.IPv6 = running.IPv6
			} else if cmd.Flags().Changed("site") {
				return &cli.Hinted{Err: err, Hint: "--site needs a running rack: run lpmos lab up --fleet --sites 3 in another terminal, in this directory"}
			} else if len(recordings) > 0 && p.BMC {
				return &cli.Hinted{Err: err, Hint: "--from needs a running rack: run lpmos lab up --fleet in another terminal, in this directory"}
			} else if p.Factory {
				return &cli.Hinted{Err: err, Hint: "--factory needs a running rack: run lpmos lab up --fleet in another terminal, in this directory"}
			} else if p.RAID {
				return &cli.Hinted{Err: err, Hint: "--raid needs a running rack: run lpmos lab up --fleet in another terminal, in this directory"}
			} else if p.BMC {
				return &cli.Hinted{Err: err, Hint: "--bmc needs a running rack: run lpmos lab up --fleet in another terminal, in this directory"}
			} else if expected {
				return &cli.Hinted{Err: err, Hint: "--expected needs a running rack: run lpmos lab up --fleet in another terminal, in this directory"}
			}
			if p.IPv6 && !cmd.Flags().Changed("firmware") {
				shapes = []string{"uefi", "uefi-http"}
			}
			for _, s := range shapes {
				p.Shapes = append(p.Shapes, pxeclient.Shape(s))
			}
			if p.BMC && !cmd.Flags().Changed("limit") {
				p.Limit = math.MaxInt64
			}
			if err := p.check(file, nodes, kill); err != nil {
				return &cli.UsageError{Err: err}
			}
			if err := p.chooseSite(running, site); err != nil {
				return &cli.UsageError{Err: err}
			}
			if expected {
				if err := p.playExpected(cmd.Context(), p.localNode(running)); err != nil {
					return err
				}
			}
			p.Plants, err = sim.ParsePlants(plants, p.Machines)
			if err != nil {
				return &cli.UsageError{Err: fmt.Errorf("--plant: %w", err)}
			}
			if p.GPUs == 0 && slices.ContainsFunc(p.Plants, func(plant sim.Plant) bool { return plant.What == "no-gpu" }) {
				return &cli.UsageError{Err: errors.New("--plant: no-gpu removes one GPU, but the machines have no GPUs; add --gpus 8")}
			}
			if (p.BMC || expected) && !node.JSON && cli.IsTerminal(cmd.OutOrStdout()) {
				sayHowToReach(cmd.OutOrStdout(), p.localNode(running))
			}
			f := &fleetRun{plan: p, file: file, out: cmd.OutOrStdout(), json: node.JSON}
			return f.run(cmd.Context(), *dir, nodes)
		}}
	f := cmd.Flags()
	f.IntVar(&p.Machines, "machines", 100, "number of machines")
	f.IntVar(&p.Install, "install", 0, "number of machines to install, using sparse files as disks; requires --image")
	f.StringVar(&disks, "disks", "1", "`disks` per machine: a count, or a list such as nvme:480GB,ssd:64M:used,hdd:64M; with --bmc you can erase them")
	f.BoolVar(&p.RAID, "raid", false, "give each machine a Dell, HPE or Lenovo RAID controller with two SSDs, four HDDs and no volumes, instead of disks; implies --bmc")
	f.IntVar(&p.GPUs, "gpus", 0, "number of GPUs in each machine")
	f.StringSliceVar(&plants, "plant", nil, "inject a hardware fault into a machine, as `NUMBER=FAULT`; implies --bmc. Machines are numbered from 0. Available faults: "+strings.Join(sim.PlantNames(), ", "))
	f.StringVar(&behavior, "first-boot", "", "what each installed OS does in its first boot, as a comma-separated `list` of: "+sim.OSBehaviorNames)
	f.StringArrayVar(&recordings, "from", nil, "simulate the machine recorded in this `file` (use --machines for multiple copies); implies --bmc unless --install is set; may be repeated")
	f.BoolVar(&expected, "expected", false, "simulate the machines already declared in the running lab, and power them on for you to install")
	f.BoolVar(&p.BMC, "bmc", false, "give the simulated machines BMCs, and keep the machines in the running lab until you press Ctrl-C")
	f.BoolVar(&p.Unknown, "unknown", false, "like --bmc, but the machines start powered off and unregistered, for testing lpmos bmc discover")
	f.BoolVar(&p.Factory, "factory", false, "like --unknown, but with four vendors' BMCs, factory passwords in a delivery list, IPMI off, and PXE off for three vendors; 12 machines by default")
	f.DurationVar(&p.SlowBIOS, "slow-bios", 0, "like --factory, but each POST takes this long, such as 90s. A Dell's BIOS job takes as long again, and some Dells have pending settings without a job")
	f.StringVar(&image, "image", "", "image to import and install, as `NAME=FILE`")
	f.StringVar(&site, "site", "", "`name` of the site to add the machines to, on a multi-site rack (default: the first site)")
	f.IntVar(&nodes, "nodes", 1, "number of nodes, unless a rack is already running")
	f.StringSliceVar(&shapes, "firmware", []string{"bios", "uefi"}, "`firmware` types to assign to the machines, round-robin: bios, uefi, uefi-http, ipxe, ipxe-uefi")
	f.BoolVar(&p.IPv6, "ipv6", false, "boot on a network with IPv6 and no IPv4; the firmware types are uefi and uefi-http")
	f.DurationVar(&p.Stagger, "stagger", 0, "power on the machines gradually over this period")
	f.Float64Var(&p.Loss, "loss", 0, "drop this `fraction` of DHCP packets in each direction, for example 0.1")
	f.StringVar(&kill, "kill-node", "", "permanently kill a node, specified as `[NAME@]WHEN`. WHEN is a delay such as 20s, or the percentage of machines that have reported, such as 50%. NAME defaults to n1")
	f.Float64Var(&shortMB, "short", 0, "fetch only this many `MB` of the kernel and initramfs")
	f.BoolVar(&p.Quick, "quick", false, "make UEFI machines accept the first DHCP offer instead of waiting four seconds for more")
	f.Uint64Var(&p.Seed, "seed", 1, "random seed")
	f.DurationVar(&p.Limit, "limit", 10*time.Minute, "timeout for the run; with --bmc, there is no timeout unless you set this flag")
	cli.ListFlagsUnder(cmd, cli.MachineFlagsTitle, "from", "disks", "raid", "gpus", "firmware", "short", "quick")
	cli.ListFlagsUnder(cmd, cli.FaultFlagsTitle, "plant", "first-boot", "loss", "kill-node")
	cmd.MarkFlagsMutuallyExclusive("expected", "machines")
	cmd.MarkFlagsMutuallyExclusive("expected", "install", "unknown", "factory")
	for _, other := range []string{"expected", "install"} {
		cmd.MarkFlagsMutuallyExclusive("slow-bios", other)
	}
	for _, other := range []string{"disks", "from", "install", "expected", "factory", "slow-bios"} {
		cmd.MarkFlagsMutuallyExclusive("raid", other)
	}
	for _, invented := range []string{"disks", "gpus", "firmware", "plant"} {
		cmd.MarkFlagsMutuallyExclusive("from", invented)
	}
	return cmd
}

// sayHowToReach matters because commands would otherwise go to this host's real node, if it has one.
func sayHowToReach(w io.Writer, n lab.NodeState) {
	_, _ = fmt.Fprintf(w, "Leave this running. To work with these machines, in another terminal:\n\n"+
		"  export LPMOS_NODE= LPMOS_DATA_DIR=%s\n  lpmos machine list\n\nSee lpmos lab --help for how to install a machine.\n\n", cli.SingleQuoted(n.DataDir()))
}

// shapesOf are the kinds of firmware that can be simulated.
var shapesOf = []pxeclient.Shape{pxeclient.BIOS, pxeclient.UEFI, pxeclient.UEFIHTTP, pxeclient.IPXE, pxeclient.IPXEUEFI}

// check validates the flags before anything is built.
func (p *fleetPlan) check(file string, nodes int, kill string) error {
	for _, s := range p.Shapes {
		if !slices.Contains(shapesOf, s) {
			return fmt.Errorf("--firmware %s: must be bios, uefi, uefi-http, ipxe or ipxe-uefi", s)
		}
		if p.IPv6 && s != pxeclient.UEFI && s != pxeclient.UEFIHTTP {
			return fmt.Errorf("--firmware %s: only uefi and uefi-http boot over IPv6", s)
		}
	}
	switch {
	case p.Machines < 1 || p.Machines > 10000:
		return fmt.Errorf("--machines %d: must be 1 to 10000", p.Machines)
	case p.Install < 0 || p.Install > p.Machines:
		return fmt.Errorf("--install %d: must be 0 to %d, the number of machines", p.Install, p.Machines)
	case p.Install > 0 && file == "":
		return errors.New("--install needs an image: --image NAME=FILE")
	case p.GPUs < 0 || p.GPUs > sim.MaxGPUs:
		return fmt.Errorf("--gpus %d: must be 0 to %d", p.GPUs, sim.MaxGPUs)
	case p.Loss < 0 || p.Loss >= 1:
		return fmt.Errorf("--loss %v: must be at least 0 and less than 1", p.Loss)
	}
	if file != "" {
		if _, err := os.Stat(file); err != nil {
			return fmt.Errorf("--image: %w", err)
		}
	}
	if kill == "" {
		return nil
	}
	var err error
	p.Kill, p.Part, p.After, err = parseKill(kill)
	switch {
	case err != nil:
		return err
	case nodes < 3:
		return fmt.Errorf("--kill-node with %d node(s): a cluster needs three nodes to survive losing one (--nodes 3)", nodes)
	}
	return nil
}

// playExpected makes the fleet consist of the rack's machines that are declared and not seen yet. At a site,
// it takes only those of the site's region.
func (p *fleetPlan) playExpected(ctx context.Context, node lab.NodeState) error {
	machines, err := client.AtTheNode(node.DataDir()).Machines(ctx)
	if err != nil {
		return err
	}
	for _, m := range machines {
		here := p.Site.Number == 0 || m.RegionID == p.Site.Name
		if here && m.ReportedAt.IsZero() {
			p.IDs = append(p.IDs, m.IDs)
		}
	}
	if p.Machines, p.Install = len(p.IDs), len(p.IDs); p.Machines > 0 {
		return nil
	}
	none := errors.New("no machines have been added to the inventory")
	if p.Site.Number != 0 {
		none = fmt.Errorf("no machines have been added to the inventory in region %s", p.Site.Name)
	}
	return &cli.Hinted{Err: none, Hint: "add machines first with lpmos machine import FILE"}
}

// parseKill reads [NAME@]WHEN.
func parseKill(s string) (name string, part float64, after time.Duration, err error) {
	name, at, named := strings.Cut(s, "@")
	if !named {
		name, at = "n1", s
	}
	if percent, ok := strings.CutSuffix(at, "%"); ok {
		part, err = strconv.ParseFloat(percent, 64)
		part /= 100
		if err == nil && (part <= 0 || part >= 1) {
			err = errors.New("out of range")
		}
	} else if after, err = time.ParseDuration(at); err == nil && after <= 0 {
		err = errors.New("out of range")
	}
	if err != nil || name == "" {
		return "", 0, 0, fmt.Errorf("--kill-node %q: use a value such as 50%%, 20s or n2@50%%", s)
	}
	return name, part, after, nil
}

// fleetRun is the part of "lab sim" that runs outside the rack.
type fleetRun struct {
	plan   fleetPlan
	file   string
	out    io.Writer
	json   bool
	begun  time.Time
	result *sim.Result
	rest   []byte // an incomplete line
}

func (f *fleetRun) run(ctx context.Context, dir string, nodes int) error {
	f.begun = time.Now()
	abs, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	f.plan.Dir = abs
	rack := lab.NewClient(abs)
	if _, err := rack.State(ctx); err != nil {
		events := f.out
		if f.json {
			events = io.Discard
		}
		options := lab.Options{
			Dir: abs, Reset: true, Nodes: nodes, Simulated: true, IPv6: f.plan.IPv6, Listen: "127.0.0.1:0", Out: events, NoRestart: true,
		}
		if err := options.Check(); err != nil {
			return err
		}
		if _, err := hostcmd.RackBootImage(ctx, events); err != nil {
			return err
		}
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		made, err := lab.Start(ctx, options)
		if err != nil {
			return err
		}
		defer func() { stop(); _ = made.Wait() }()
	}
	if err := f.prepare(ctx, rack); err != nil {
		return err
	}
	plan, err := json.Marshal(f.plan)
	if err != nil {
		return err
	}
	err = rack.SimulateAt(ctx, f.plan.Site.Number, plan, f)
	if f.plan.BMC && ctx.Err() != nil {
		return nil // Ctrl-C is how such a fleet ends
	}
	if f.result != nil {
		if f.json {
			enc := json.NewEncoder(f.out)
			enc.SetIndent("", "  ")
			err = errors.Join(err, enc.Encode(f.result))
		} else {
			_, _ = fmt.Fprintln(f.out)
			f.result.Print(f.out)
		}
	}
	return err
}

// prepare imports the image and, for a fleet that approves itself, turns off the second approval.
func (f *fleetRun) prepare(ctx context.Context, rack *lab.Client) error {
	if f.plan.Install == 0 && !f.plan.BMC || f.file == "" {
		return nil
	}
	return scenario.NewFleetOperator(rack).Prefer(f.plan.Site.Node).Ask(ctx, func(ctx context.Context, c *client.Client, again bool) error {
		if f.plan.IDs == nil && f.plan.Install > 0 {
			if err := scenario.DropSecondApproval(ctx, c); err != nil {
				return err
			}
		}
		known, err := c.Images(ctx)
		if err != nil {
			return err
		}
		for _, i := range known {
			if i.Name == f.plan.Image {
				return nil
			}
		}
		if _, err := (&imagecmd.Importing{Order: types.ImageOrder{Name: f.plan.Image}}).Run(ctx, c, f.file); err != nil && !scenario.RefusedAgain(err, again) {
			return fmt.Errorf("failed to import image %s: %w", f.plan.Image, err)
		}
		return nil
	})
}

// Write takes the lines that the fleet prints.
func (f *fleetRun) Write(p []byte) (int, error) {
	f.rest = append(f.rest, p...)
	for {
		line, rest, whole := bytes.Cut(f.rest, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		f.rest = rest
		var l fleetLine
		if err := json.Unmarshal(line, &l); err != nil {
			return 0, fmt.Errorf("unexpected output from the fleet %.100q: %w", line, err)
		}
		if l.Result != nil {
			f.result = l.Result
		}
		if l.Say != "" && !f.json {
			_, _ = fmt.Fprintf(f.out, "%8.1fs  fleet %s\n", time.Since(f.begun).Seconds(), l.Say)
		}
	}
}

// labFleet is the fleet itself, in the rack.
func labFleet() *cobra.Command {
	return &cobra.Command{Use: "fleet", Hidden: true, Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		var p fleetPlan
		if err := json.NewDecoder(cmd.InOrStdin()).Decode(&p); err != nil {
			return fmt.Errorf("cannot read the simulation plan: %w; this command is internal to lab sim", err)
		}
		ctx, cancel := context.WithTimeoutCause(cmd.Context(), p.Limit, fmt.Errorf("timed out after %s", p.Limit))
		defer cancel()
		var printing sync.Mutex
		out := json.NewEncoder(cmd.OutOrStdout())
		emit := func(l fleetLine) {
			printing.Lock()
			defer printing.Unlock()
			_ = out.Encode(l) // the reader is gone, and ctx will end
		}
		rack := lab.NewClient(p.Dir)
		site := p.Site.Number
		o := scenario.NewFleetOperator(rack).Prefer(p.Site.Node)
		options := sim.Options{
			Device: "eth0", Dir: filepath.Join(p.Dir, "machines"), Machines: p.Machines, Install: p.Install, Disks: p.Disks, GPUs: p.GPUs, Plants: p.Plants, Models: p.Models, Shapes: p.Shapes, Stagger: p.Stagger,
			Loss: p.Loss, Short: p.Short, Quick: p.Quick, Seed: p.Seed, Servers: len(o.Processes(ctx)), Processes: o.Processes, Counters: o.Counters,
			Approve: func(ctx context.Context, mac, hostname string) error { return o.Approve(ctx, p.Image, mac, hostname) },
			Say:     func(format string, args ...any) { emit(fleetLine{Say: fmt.Sprintf(format, args...)}) },
			OS:      p.OS,
			RAID:    p.RAID,
		}
		if err := p.place(&options); err != nil {
			return err
		}
		if p.IPv6 {
			options.IPv6, options.Device = true, lab.IPv6Device
		}
		if p.Proxy {
			options.Servers = 1 // nodes in proxy mode answer only PXE firmware
		}
		if p.IDs != nil {
			options.IDs, options.Approve = p.IDs, nil
		}
		if p.BMC {
			bmcs, err := lab.OpenBMCs(p.Dir, site)
			if err != nil {
				return err
			}
			defer func() { _ = bmcs.Close() }()
			options.AddBMC, options.StartOff = bmcs.Add, p.Unknown
			if p.Factory {
				p.makeFactoryFresh(&options, bmcs)
			}
		}
		if p.Unknown && !p.Factory {
			options.Ready = func() {
				options.Say("%s", sim.PoweredOffLine)
				for _, network := range site.BMCNetworksOf(options.First, p.Machines) {
					options.Say("find them with: lpmos bmc discover %s --user %s (the password is %s)", network, lab.BMCUser, lab.BMCPassword)
				}
			}
		}
		if p.BMC && !p.Unknown {
			if err := o.AddBMCNetwork(ctx, site); err != nil {
				return err
			}
			options.Register = o.RegisterBMC
		}
		if p.Kill != "" {
			options.Fault = &sim.Fault{Part: p.Part, After: p.After, What: "killing " + p.Kill,
				Do: func(ctx context.Context) error { return rack.KillNode(ctx, p.Kill, false) }}
		}
		res, err := sim.Run(ctx, options)
		emit(fleetLine{Result: &res})
		return err
	}}
}
