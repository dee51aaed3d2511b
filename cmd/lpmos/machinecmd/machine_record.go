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
	inService, dryRun, yes  bool
}

func (r *recordFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&r.macs, "mac", nil, "MAC `address`; repeat for multiple NICs (--address applies to the first)")
	f.StringVar(&r.serial, "serial", "", "serial number of the machine")
	f.StringArrayVar(&r.labels, "label", nil, "a label as `KEY=VALUE`; may be repeated")
	f.StringSliceVar(&r.dns, "dns", nil, "DNS server `addresses`, for presets with --static")
	f.StringArrayVar(&r.dhcp, "dhcp", nil, "DHCP option for this machine as `KEY=VALUE`, or KEY= to remove it; may be repeated. Keys: "+
		"hostname, domain, search, ntp, routes, mtu, lease_time. Admin-only keys: router, dns, next_server, boot_file, option.NUMBER. "+
		"Separate multiple values with a comma or plus sign. hostname={name}, router={gateway} and dns={dns} use values from the machine's record")
	f.StringArrayVar(&r.otherAddresses, "other-address", nil, "reservation for an additional NIC as `MAC=ADDRESS`, or MAC= to remove it; may be repeated")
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
		return rec, &cli.UsageError{Err: errors.New("specify either --out-of-service with a reason, or --in-service")}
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
	cmd := &cobra.Command{Use: "add NAME --mac MAC|--serial SERIAL", Short: "Add a machine to the inventory before its first PXE boot", Args: cli.Exactly(1, "a name for the machine"),
		Long: "Adds a machine, which is listed as declared until it PXE boots. If a machine with this MAC address or serial number already " +
			"exists, its record is updated, unless somebody has given it a different name.",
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
				return &cli.UsageError{Err: errors.New("specify --mac or --serial to identify the machine")}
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
		Long: "Changes only the fields you specify. An empty value, as in --note '', clears a field, and --label KEY= removes a label. For BMC settings, use lpmos machine bmc.\n\n" +
			"--address, --address6 and --label accept an address pattern, such as '10.0.7.{11..50}/24'. Machines get the free addresses in the " +
			"order of their names, and keep an address that fits. Protected machines are left out. If there are too few addresses, nothing changes.",
		Example: "  lpmos machine set web-01 --address 10.0.0.51 --label rack=r7,unit=12\n  lpmos machine set web-17 --out-of-service 'fan 2 is broken'\n  lpmos machine set --select rack=r7 --gateway 10.0.7.1\n" +
			"  # Give a rack static IP addresses\n  lpmos machine set --select rack=r7 --address '10.0.7.{11..50}/24'\n" +
			"  # Send each machine its hostname over DHCP\n  lpmos machine set --select rack=r7 --dhcp 'hostname={name}'\n" +
			"  # Serve the same IP address to both ports of a bond\n  lpmos machine set web-01 --bond-macs 52:54:00:12:34:56,52:54:00:12:34:57",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			rec, err := flags.record(cmd)
			if err != nil {
				return err
			}
			if reflect.ValueOf(rec).IsZero() {
				return &cli.UsageError{Err: errors.New("specify a field to change, such as --note or --address")}
			}
			return editMachines(node, cmd, c, args, filter, rec, flags)
		})}
	flags.add(cmd)
	cmd.Flags().BoolVar(&flags.inService, "in-service", false, "undo --out-of-service")
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "show the changes without applying them")
	cmd.Flags().BoolVar(&flags.yes, "yes", false, "let an address pattern replace existing addresses without asking")
	confirm.ConfirmFlag(cmd, "pool machines that will be erased as a result of --in-service")
	confirm.SelectFlag(cmd, &filter)
	return cmd
}

func machineRename(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "rename MACHINE NAME", Short: "Rename a machine; an installed OS keeps its hostname", Args: cli.Exactly(2, "a machine and its new name"),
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

func editMachines(n *cli.Node, cmd *cobra.Command, c *client.Client, names []string, filter string, rec types.MachineRecord, flags recordFlags) error {
	sel, err := cli.NamedOrSelected(cmd.Context(), c, names, filter)
	if err != nil {
		return err
	}
	edit := types.MachinesAction{Selection: sel, Action: "edit", Record: &rec, DryRun: flags.dryRun}
	if flags.dryRun {
		err := confirm.ActOnMachines(n, cmd, c, edit)
		if err == nil && !n.JSON {
			cli.Row(cmd.ErrOrStderr(), "dry run: nothing was saved")
		}
		return err
	}
	if rec.OutOfService != nil && *rec.OutOfService == "" {
		if err := confirmInService(cmd, c, sel); err != nil {
			return err
		}
	}
	return applyEdit(n, cmd, c, edit, flags.yes)
}

func showRecord(w io.Writer, r types.Machine) {
	cli.OptionalRows(w, "labels", cli.LabelText(r.Labels))
	cli.OptionalRows(w, "note", r.Note)
	cli.OptionalRows(w, "fixed address", r.Address)
	for _, mac := range slices.Sorted(maps.Keys(r.WaitingAddresses)) {
		cli.Row(w, "other address", r.WaitingAddresses[mac]+" ("+mac+"), not served yet")
	}
	isListed := slices.Contains(slices.Collect(maps.Values(r.Addresses)), r.CurrentAddress)
	hasMoved := r.Installed != nil && r.Installed.Address != "" && !isListed
	isIPv6 := strings.Contains(r.CurrentAddress, ":") // which no lease lists
	if (r.Address != "" || hasMoved || isIPv6) && r.CurrentAddress != r.IP() {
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
	cli.OptionalRows(w, "chosen bootloader", r.AutoBootloader)
	if with := r.InstalledWith; with != nil {
		cli.OptionalRows(w, "installed from preset", with.Preset)
		cli.Row(w, "installed network", with.NetworkText)
	}
	cli.OptionalRows(w, "drifted", r.Drift)
	cli.OptionalRows(w, "old image", r.OldImage)
	cli.OptionalRows(w, "bmc", r.BMC)
	cli.OptionalRows(w, "bmc user", r.BMCUser)
}
