package machinecmd

import (
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// recordFlags are the flags that fill in a machine's record.
type recordFlags struct {
	macs, labels, dns, dhcp []string
	otherAddresses          []string
	serial                  string
	inService               bool
}

func (r *recordFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&r.macs, "mac", nil, "MAC `address`; repeat it for more NICs, the one that gets --address first")
	f.StringVar(&r.serial, "serial", "", "serial number of the machine")
	f.StringArrayVar(&r.labels, "label", nil, "a label as `KEY=VALUE`; may be repeated")
	f.StringSliceVar(&r.dns, "dns", nil, "`addresses` of name servers, for presets with --static")
	f.StringArrayVar(&r.dhcp, "dhcp", nil, "a DHCP option for this machine as `KEY=VALUE`, or KEY= to remove it; may be repeated. The keys are "+
		"hostname, domain, search, ntp, routes, mtu, lease_time, and for admins router, dns, next_server, boot_file, option.NUMBER. "+
		"A comma or a plus separates several values. hostname={name}, router={gateway} and dns={dns} follow the record")
	f.StringArrayVar(&r.otherAddresses, "other-address", nil, "fixed address of a further NIC as `MAC=ADDRESS`, or MAC= to remove it; may be repeated")
	for _, field := range fleet.RecordFields {
		f.String(flagOf(field), "", field.Help)
	}
}

func flagOf(f fleet.RecordField) string { return strings.ReplaceAll(f.Key, "_", "-") }

// record has only the fields whose flags were given, so the others keep their values.
func (r *recordFlags) record(cmd *cobra.Command) (types.MachineRecord, error) {
	rec := types.MachineRecord{Serial: r.serial}
	for _, field := range fleet.RecordFields {
		if flag := cmd.Flag(flagOf(field)); flag.Changed {
			field.Give(&rec, new(flag.Value.String()))
		}
	}
	for _, typed := range r.macs {
		mac, err := wire.ParseMAC(typed)
		if err != nil {
			return rec, &cli.UsageError{Err: err}
		}
		rec.MACs = append(rec.MACs, mac)
	}
	if cmd.Flags().Changed("dns") {
		rec.DNS = &r.dns
	}
	switch reason := rec.OutOfService; {
	case reason != nil && (r.inService || strings.TrimSpace(*reason) == ""):
		return rec, &cli.UsageError{Err: errors.New("give either --out-of-service with a reason, or --in-service")}
	case r.inService:
		rec.OutOfService = new(string)
	}
	var err error
	rec.DHCP, err = cli.ParsePairs("DHCP option", r.dhcp)
	if err != nil {
		return rec, err
	}
	rec.OtherAddresses, err = cli.ParsePairs("--other-address", r.otherAddresses)
	if err != nil {
		return rec, err
	}
	rec.Labels, err = cli.ParseLabels(r.labels)
	return rec, err
}

func machineAdd(node *cli.Node) *cobra.Command {
	var flags recordFlags
	cmd := &cobra.Command{Use: "add NAME --mac MAC|--serial SERIAL", Short: "Declare a machine before it arrives", Args: cli.Exactly(1, "a name for the machine"),
		Long: "Declares a machine. It is listed as declared until it netboots. If a machine with this MAC or serial number is already " +
			"known, its name and record are updated.",
		Example: "  lpmos machine add web-01 --mac 52:54:00:12:34:56 --address 10.0.0.51/24 --label role=web,rack=r7",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			rec, err := flags.record(cmd)
			if err != nil {
				return err
			}
			rec.Name = args[0]
			key := rec.Serial
			if len(rec.MACs) > 0 {
				key = rec.MACs[0]
			}
			if key == "" {
				return &cli.UsageError{Err: errors.New("say how to recognise the machine: --mac or --serial")}
			}
			m, err := c.PutMachine(cmd.Context(), key, rec)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
				cli.Row(w, "declared", m.ID, m.Name, m.PhaseText)
				for _, warning := range m.Warnings {
					cli.Row(w, "WARNING: "+warning)
				}
			})
		})}
	flags.add(cmd)
	return cmd
}

func machineSet(node *cli.Node) *cobra.Command {
	var flags recordFlags
	var filter string
	cmd := &cobra.Command{Use: "set MACHINE…|--select FILTER", Short: "Change machines' labels, addresses and notes, or take them out of service",
		Long: "Changes the fields that are given and keeps the others. An empty value, as in --note '', clears a field, and --label KEY= removes a label. lpmos machine bmc sets how its BMC is reached.",
		Example: "  lpmos machine set web-01 --address 10.0.0.51 --label rack=r7,unit=12\n  lpmos machine set web-17 --out-of-service 'fan 2 is broken'\n  lpmos machine set --select rack=r7 --gateway 10.0.7.1\n" +
			"  # Have DHCP tell each machine its name\n  lpmos machine set --select rack=r7 --dhcp 'hostname={name}'\n" +
			"  # Give either port of a bond the machine's address\n  lpmos machine set web-01 --bond-macs 52:54:00:12:34:56,52:54:00:12:34:57",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			rec, err := flags.record(cmd)
			if err != nil {
				return err
			}
			if reflect.ValueOf(rec).IsZero() {
				return &cli.UsageError{Err: errors.New("say what to change, for example --note or --address")}
			}
			return editMachines(node, cmd, c, args, filter, rec)
		})}
	flags.add(cmd)
	cmd.Flags().BoolVar(&flags.inService, "in-service", false, "undo --out-of-service")
	confirm.ConfirmFlag(cmd, "machines that their pool erases after --in-service")
	confirm.SelectFlag(cmd, &filter)
	return cmd
}

func machineRename(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "rename MACHINE NAME", Short: "Rename a machine; an installed system keeps its host name", Args: cli.Exactly(2, "a machine and its new name"),
		Example: `  lpmos machine rename web-01 web-51
  # Name a machine that is only known by its MAC
  lpmos machine rename 52:54:00:12:34:56 db-1`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if args[1] == "" {
				return &cli.UsageError{Err: errors.New("the new name is empty")}
			}
			id, err := cli.MachineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			m, err := c.PutMachine(cmd.Context(), id, types.MachineRecord{Name: args[1]})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
				cli.Row(w, "renamed", m.ID, m.Name)
				for _, warning := range m.Warnings {
					cli.Row(w, "WARNING: "+warning)
				}
			})
		})}
}

func machineLabel(node *cli.Node) *cobra.Command {
	var filter string
	cmd := &cobra.Command{Use: "label MACHINE…|--select FILTER KEY=VALUE…", Short: "Set labels on machines; KEY= removes one",
		Example: "  lpmos machine label web-01 rack=r7 unit=12\n  lpmos machine label --select rack=r7 role=worker spare=",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			i := slices.IndexFunc(args, func(arg string) bool { return strings.Contains(arg, "=") })
			if i < 0 {
				return &cli.UsageError{Err: errors.New("give a label as KEY=VALUE, or KEY= to remove it")}
			}
			labels, err := cli.ParseLabels(args[i:])
			if err != nil {
				return err
			}
			return editMachines(node, cmd, c, args[:i], filter, types.MachineRecord{Labels: labels})
		})}
	confirm.SelectFlag(cmd, &filter)
	return cmd
}

func editMachines(n *cli.Node, cmd *cobra.Command, c *client.Client, names []string, filter string, rec types.MachineRecord) error {
	sel, err := cli.NamedOrSelected(cmd.Context(), c, names, filter)
	if err != nil {
		return err
	}
	if rec.OutOfService != nil && *rec.OutOfService == "" {
		if err := confirmInService(cmd, c, sel); err != nil {
			return err
		}
	}
	return confirm.ActOnMachines(n, cmd, c, types.MachinesAction{Selection: sel, Action: "edit", Record: &rec})
}

func showRecord(w io.Writer, r types.Machine) {
	cli.OptionalRows(w, "labels", cli.LabelText(r.Labels))
	cli.OptionalRows(w, "note", r.Note)
	cli.OptionalRows(w, "fixed address", r.Address)
	for _, mac := range slices.Sorted(maps.Keys(r.WaitingAddresses)) {
		cli.Row(w, "other address", r.WaitingAddresses[mac]+" ("+mac+"), not served yet")
	}
	if r.Address != "" && r.CurrentAddress != r.IP() {
		cli.OptionalRows(w, "current address", r.CurrentAddress)
	}
	cli.OptionalRows(w, "gateway", r.Gateway)
	cli.OptionalRows(w, "dns", strings.Join(r.DNS, ", "))
	cli.OptionalRows(w, "dhcp options", cli.LabelText(r.DHCP))
	for _, mac := range slices.Sorted(maps.Keys(r.Reserved)) {
		reserved := r.Reserved[mac]
		if given := cli.JoinWords(reserved.Address, cli.LabelText(reserved.DHCP)); given != "" {
			cli.Row(w, "reserved", given+" ("+mac+"), in the configuration of node "+reserved.NodeID)
		}
	}
	cli.OptionalRows(w, "install on", r.Disk)
	cli.OptionalRows(w, "preset", r.Preset)
	for _, f := range fleet.FurtherRecordFields() {
		cli.OptionalRows(w, strings.ToLower(f.Title), f.Get(&r.Record))
	}
	if with := r.InstalledWith; with != nil {
		cli.OptionalRows(w, "installed from preset", with.Preset)
		cli.Row(w, "installed network", with.NetworkText)
	}
	cli.OptionalRows(w, "bmc", r.BMC)
	cli.OptionalRows(w, "bmc user", r.BMCUser)
}
