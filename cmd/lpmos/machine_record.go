package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// recordFlags are the flags that fill in a machine's record.
type recordFlags struct {
	macs, labels, dns, dhcp []string
	serial                  string
	inService               bool
}

func (r *recordFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&r.macs, "mac", nil, "MAC `address`; repeat it for more cards, the one that gets --address first")
	f.StringVar(&r.serial, "serial", "", "serial number of the machine")
	f.StringArrayVar(&r.labels, "label", nil, "a label as `KEY=VALUE`; may be repeated")
	f.String("note", "", "free text")
	f.String("out-of-service", "", "block installs on it, for this `reason`")
	f.String("address", "", "fixed address, such as 10.0.0.5 or 10.0.0.5/24")
	f.String("gateway", "", "default gateway, for presets with --static")
	f.StringSliceVar(&r.dns, "dns", nil, "`addresses` of name servers, for presets with --static")
	f.StringArrayVar(&r.dhcp, "dhcp", nil, "a DHCP option for this machine as `KEY=VALUE`, or KEY= to remove it; may be repeated. The keys are "+
		"domain, search, ntp, routes, mtu, lease_time, and for admins next_server, boot_file, option.NUMBER. A comma or a plus separates several values")
	f.String("disk", "", "disk to install on: a serial number, WWN, path or `rule`; overrides a preset's")
	f.String("preset", "", "`name` of the preset that lpmos reinstall uses for it")
	f.String("bmc", "", "`address` of its BMC (admins only)")
	f.String("bmc-user", "", "user `name` at its BMC")
}

// record has only the fields whose flags were given, so the others keep their values.
func (r *recordFlags) record(cmd *cobra.Command) (types.MachineRecord, error) {
	given := func(name string) *string {
		if !cmd.Flags().Changed(name) {
			return nil
		}
		value := cmd.Flag(name).Value.String()
		return &value
	}
	rec := types.MachineRecord{Serial: r.serial, Note: given("note"), OutOfService: given("out-of-service"),
		Address: given("address"), Gateway: given("gateway"), Disk: given("disk"), Preset: given("preset"), BMC: given("bmc"), BMCUser: given("bmc-user")}
	for _, typed := range r.macs {
		mac, err := wire.ParseMAC(typed)
		if err != nil {
			return rec, &usageError{err}
		}
		rec.MACs = append(rec.MACs, mac)
	}
	if cmd.Flags().Changed("dns") {
		rec.DNS = &r.dns
	}
	switch reason := rec.OutOfService; {
	case reason != nil && (r.inService || strings.TrimSpace(*reason) == ""):
		return rec, &usageError{errors.New("give either --out-of-service with a reason, or --in-service")}
	case r.inService:
		rec.OutOfService = new(string)
	}
	var err error
	rec.DHCP, err = parsePairs("DHCP option", r.dhcp)
	if err != nil {
		return rec, err
	}
	rec.Labels, err = parseLabels(r.labels)
	return rec, err
}

func parseLabels(words []string) (map[string]string, error) { return parsePairs("label", words) }

// parsePairs reads KEY=VALUE words. A word may hold several, as machine list prints them; a comma
// that is not followed by another KEY= is part of the value.
func parsePairs(what string, words []string) (map[string]string, error) {
	if len(words) == 0 {
		return nil, nil
	}
	pairs := map[string]string{}
	for _, word := range words {
		last := ""
		for part := range strings.SplitSeq(word, ",") {
			key, value, isPair := strings.Cut(part, "=")
			switch key = strings.TrimSpace(key); {
			case isPair && key != "":
				pairs[key], last = value, key
			case last != "":
				pairs[last] += "," + part
			default:
				return nil, &usageError{fmt.Errorf("%s %q: write it as KEY=VALUE, or KEY= to remove it", what, word)}
			}
		}
	}
	return pairs, nil
}

func labelText(labels map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, key+"="+labels[key])
	}
	return strings.Join(pairs, ",")
}

func machineAdd(node *nodeFlags) *cobra.Command {
	var flags recordFlags
	cmd := &cobra.Command{Use: "add NAME --mac MAC|--serial SERIAL", Short: "Declare a machine before it arrives", Args: exactly(1, "a name for the machine"),
		Long: "Declares a machine. It is listed as expected until it netboots. If a machine with this MAC or serial number is already " +
			"known, its name and record are updated.",
		Example: "  lpmos machine add web-01 --mac 52:54:00:12:34:56 --address 10.0.0.51/24 --label role=web,rack=r7",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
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
				return &usageError{errors.New("say how to recognise the machine: --mac or --serial")}
			}
			m, err := c.PutMachine(cmd.Context(), key, rec)
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), m, func(w io.Writer) {
				row(w, "declared", m.ID, m.Name, m.PhaseText)
				for _, warning := range m.Warnings {
					row(w, "WARNING: "+warning)
				}
			})
		})}
	flags.add(cmd)
	return cmd
}

func machineSet(node *nodeFlags) *cobra.Command {
	var flags recordFlags
	var filter string
	cmd := &cobra.Command{Use: "set MACHINE…|--select FILTER", Short: "Change machines' records, or take them out of service",
		Long:    "Changes the fields that are given and keeps the others. An empty value, as in --note '', clears a field.",
		Example: "  lpmos machine set web-17 --out-of-service 'fan 2 is broken'\n  lpmos machine set --select rack=r7 --gateway 10.0.7.1",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			rec, err := flags.record(cmd)
			if err != nil {
				return err
			}
			if reflect.ValueOf(rec).IsZero() {
				return &usageError{errors.New("say what to change, for example --note or --address")}
			}
			return node.editMachines(cmd, c, args, filter, rec)
		})}
	flags.add(cmd)
	cmd.Flags().BoolVar(&flags.inService, "in-service", false, "undo --out-of-service")
	selectFlag(cmd, &filter)
	return cmd
}

func machineRename(node *nodeFlags) *cobra.Command {
	return &cobra.Command{Use: "rename MACHINE NAME", Short: "Rename a machine; an installed system keeps its host name", Args: exactly(2, "a machine and its new name"),
		Example: `  lpmos machine rename web-01 web-51
  # Name a machine that is only known by its MAC
  lpmos machine rename 52:54:00:12:34:56 db-1`,
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if args[1] == "" {
				return &usageError{errors.New("the new name is empty")}
			}
			id, err := machineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			m, err := c.PutMachine(cmd.Context(), id, types.MachineRecord{Name: args[1]})
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), m, func(w io.Writer) { row(w, "renamed", m.ID, m.Name) })
		})}
}

func machineLabel(node *nodeFlags) *cobra.Command {
	var filter string
	cmd := &cobra.Command{Use: "label MACHINE…|--select FILTER KEY=VALUE…", Short: "Set labels on machines; KEY= removes one",
		Example: "  lpmos machine label web-01 rack=r7 unit=12\n  lpmos machine label --select rack=r7 role=worker spare=",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			i := slices.IndexFunc(args, func(arg string) bool { return strings.Contains(arg, "=") })
			if i < 0 {
				return &usageError{errors.New("give a label as KEY=VALUE, or KEY= to remove it")}
			}
			labels, err := parseLabels(args[i:])
			if err != nil {
				return err
			}
			return node.editMachines(cmd, c, args[:i], filter, types.MachineRecord{Labels: labels})
		})}
	selectFlag(cmd, &filter)
	return cmd
}

func (n *nodeFlags) editMachines(cmd *cobra.Command, c *client.Client, names []string, filter string, rec types.MachineRecord) error {
	sel, err := namedOrSelected(cmd.Context(), c, names, filter)
	if err != nil {
		return err
	}
	return n.actOnMachines(cmd, c, types.MachinesAction{Selection: sel, Action: "edit", Record: &rec})
}

func showRecord(w io.Writer, r types.Machine) {
	optionalRows(w, "labels", labelText(r.Labels))
	optionalRows(w, "note", r.Note)
	optionalRows(w, "fixed address", r.Address)
	optionalRows(w, "gateway", r.Gateway)
	optionalRows(w, "dns", strings.Join(r.DNS, ", "))
	optionalRows(w, "dhcp options", labelText(r.DHCP))
	for _, mac := range slices.Sorted(maps.Keys(r.Reserved)) {
		reserved := r.Reserved[mac]
		if given := joinWords(reserved.Address, labelText(reserved.DHCP)); given != "" {
			row(w, "reserved", given+" ("+mac+"), in the configuration of node "+reserved.NodeID)
		}
	}
	optionalRows(w, "install on", r.Disk)
	optionalRows(w, "preset", r.Preset)
	if with := r.InstalledWith; with != nil {
		optionalRows(w, "installed from preset", with.Preset)
		row(w, "installed network", with.NetworkText)
	}
	optionalRows(w, "bmc", r.BMC)
	optionalRows(w, "bmc user", r.BMCUser)
}
