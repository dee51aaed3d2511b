package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

func machineList(node *nodeFlags) *cobra.Command {
	var filter string
	cmd := &cobra.Command{Use: "list [FILTER…]", Short: "List machines, or those that match a filter",
		Long: "Lists machines. At a terminal, the less important columns are left out until the table fits.\n\n" +
			"--columns takes " + strings.Join(machineFieldNames(), ", ") + ", and the key of any label. " +
			"For a label that is called like one of these, write label:KEY.\n\n" + filterHelp,
		Example: `  lpmos machine list role=worker state=discovered
  # Choose the columns; rack is a label
  lpmos machine list --columns name,rack,memory,disks
  # Only the names, for another command
  lpmos machine list -q power=off
  # A filter that begins with a minus needs --select
  lpmos machine list --select '-rack=r7 note:"bad fan"'`,
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return listMachines(cmd, node, c, joinWords(append(args, filter)...))
		})}
	selectFlag(cmd, &filter)
	return cmd
}

func listMachines(cmd *cobra.Command, node *nodeFlags, c *client.Client, filter string) error {
	ctx, view := cmd.Context(), node.list
	matched, err := c.SelectMachines(ctx, filter)
	if err != nil {
		return err
	}
	if len(matched) == 0 && filter != "" {
		view.empty = ""
		row(cmd.ErrOrStderr(), "hint: "+cmp.Or(whyNoMatch(ctx, c, filter), "no machine matches this filter"))
	}
	// Whether a name is unique and whether a label exists does not depend on the filter.
	all := matched
	if filter != "" && (view.quiet || len(view.columns) > 0) {
		all, err = c.Machines(ctx)
		if err != nil {
			return err
		}
	}
	if view.quiet {
		return writeLines(cmd.OutOrStdout(), machineHandles(api.SortedByName(matched), all))
	}
	if len(view.columns) == 0 {
		return node.print(cmd.OutOrStdout(), matched, func(w io.Writer) { showMachines(w, matched) })
	}
	columns, err := chosenMachineColumns(view.columns, all)
	if err != nil {
		return err
	}
	return node.print(cmd.OutOrStdout(), matched, func(w io.Writer) { showMachineColumns(w, matched, columns) })
}

// whyNoMatch says why a filter matches no machine. It is empty if some do, or if the node cannot tell.
func whyNoMatch(ctx context.Context, c *client.Client, filter string) string {
	why, _ := c.WhyNoMachine(ctx, filter) // only a hint depends on it
	return strings.Map(harmless, why)
}

// machineHandles returns the name of each machine, or its id if a shell or another command could take the
// name for something else.
func machineHandles(chosen, all []types.Machine) (handles []string) {
	namesakes := map[string]int{}
	for _, m := range all {
		namesakes[strings.ToLower(m.Name)]++
	}
	for _, m := range chosen {
		_, notMAC := wire.ParseMAC(m.Name)
		isPlain := shellWord.MatchString(m.Name) && notMAC != nil && !isIDPrefix(m.Name, machineIDs)
		if isPlain && namesakes[strings.ToLower(m.Name)] == 1 {
			handles = append(handles, m.Name)
		} else {
			handles = append(handles, m.ID)
		}
	}
	return handles
}

// machineTable shows machines that a command is about to change.
func machineTable(w io.Writer, all []types.Machine) error {
	view := listView{listing: machineListing, notes: w}
	return view.write(w, func(w io.Writer) { showMachines(w, all) })
}

// showMachines has a column for labels only if there are any.
func showMachines(w io.Writer, all []types.Machine) {
	names := []string{"id", "name", "state", "serial", "mac", "address", "detail"}
	if isArranged(w) {
		names = append(names, "image", "power")
	}
	if slices.ContainsFunc(all, func(m types.Machine) bool { return len(m.Labels) > 0 }) {
		names = append(names, "labels")
	}
	var columns []machineColumn
	for _, name := range names {
		columns = append(columns, machineFields[machineFieldIndex(name)])
	}
	showMachineColumns(w, all, columns)
}

func showMachineColumns(w io.Writer, all []types.Machine, columns []machineColumn) {
	if isArranged(w) {
		all = api.SortedByName(all)
	}
	cells := make([]any, len(columns))
	for i, column := range columns {
		cells[i] = strings.ToUpper(column.name)
	}
	header(w, cells...)
	for _, m := range all {
		for i, column := range columns {
			cells[i] = column.value(m)
		}
		row(w, cells...)
	}
}

// machineColumn is a field or a label.
type machineColumn struct {
	name  string
	value func(types.Machine) string
}

var machineFields = []machineColumn{
	{"name", func(m types.Machine) string { return m.Name }},
	{"state", func(m types.Machine) string { return string(m.Phase) }},
	{"image", installedImage},
	{"power", func(m types.Machine) string { return m.Power.State }},
	{"address", func(m types.Machine) string {
		_, ip := first(m)
		return cmp.Or(ip, m.IP())
	}},
	{"serial", func(m types.Machine) string { return m.IDs.Serial }},
	{"mac", func(m types.Machine) string {
		mac, _ := first(m)
		return mac
	}},
	{"detail", func(m types.Machine) string { return machineDetail(m, time.Now()) }},
	{"labels", func(m types.Machine) string { return labelText(m.Labels) }},
	{"id", func(m types.Machine) string { return m.ID }},
	{"uuid", func(m types.Machine) string { return m.IDs.UUID }},
	{"vendor", func(m types.Machine) string { return m.Summary.Vendor }},
	{"product", func(m types.Machine) string { return m.Summary.Product }},
	{"firmware", func(m types.Machine) string { return m.Summary.Firmware }},
	{"cpu", func(m types.Machine) string { return m.Summary.CPU }},
	{"cores", coreCount},
	{"memory", memoryText},
	{"disks", diskSizes},
	{"health", func(m types.Machine) string { return string(m.Health) }},
	{"protected", func(m types.Machine) string { return yesOrNo(m.Protected) }},
	{"note", func(m types.Machine) string { return m.Note }},
	{"preset", func(m types.Machine) string { return m.Preset }},
	{"bmc", func(m types.Machine) string { return m.BMC }},
	{"region", func(m types.Machine) string { return m.RegionID }},
	{"task", func(m types.Machine) string { return m.TaskID }},
	{"reported", func(m types.Machine) string { return when(m.ReportedAt) }},
}

func machineFieldNames() (names []string) {
	for _, field := range machineFields {
		names = append(names, field.name)
	}
	return names
}

// machineFieldIndex returns -1 if there is no such field.
func machineFieldIndex(name string) int { return slices.Index(machineFieldNames(), columnName(name)) }

// chosenMachineColumns reads --columns. A bare label has to be on some machine, so that a misspelled field is
// not taken for one.
func chosenMachineColumns(names []string, all []types.Machine) (columns []machineColumn, err error) {
	labels := labelKeys(all)
	for _, name := range names {
		name = strings.ToLower(strings.TrimSpace(name))
		key, isLabel := strings.CutPrefix(name, "label:")
		field := machineFieldIndex(name)
		switch {
		case field >= 0:
			columns = append(columns, machineFields[field])
		case isLabel && key != "", slices.Contains(labels, key):
			columns = append(columns, machineColumn{name, func(m types.Machine) string { return labelValue(m, key) }})
		default:
			return nil, unknownColumn(name, machineColumnNames(all))
		}
	}
	return columns, nil
}

// machineColumnNames returns all that --columns takes for these machines.
func machineColumnNames(all []types.Machine) []string {
	names := machineFieldNames()
	for _, key := range labelKeys(all) {
		if machineFieldIndex(key) >= 0 {
			key = "label:" + key
		}
		names = append(names, key)
	}
	return names
}

// labelKeys are sorted and in lower case.
func labelKeys(all []types.Machine) []string {
	keys := map[string]bool{}
	for _, m := range all {
		for key := range m.Labels {
			keys[strings.ToLower(key)] = true
		}
	}
	return slices.Sorted(maps.Keys(keys))
}

func labelValue(m types.Machine, key string) string {
	for _, own := range slices.Sorted(maps.Keys(m.Labels)) {
		if strings.EqualFold(own, key) {
			return m.Labels[own]
		}
	}
	return ""
}

func installedImage(m types.Machine) string {
	if m.Installed == nil {
		return ""
	}
	return m.Installed.Image
}

func coreCount(m types.Machine) string {
	if m.Summary.Cores == 0 {
		return ""
	}
	return strconv.Itoa(m.Summary.Cores)
}

func memoryText(m types.Machine) string {
	bytes := m.Summary.MemoryBytes
	if m.Hardware != nil { // the sum of the modules, which is what filters compare
		bytes = cmp.Or(m.Hardware.MemoryBytes, bytes)
	}
	if bytes == 0 {
		return ""
	}
	return checkup.MemorySize(bytes)
}

// diskSizes reads "2 x 960 GB, 8.0 TB".
func diskSizes(m types.Machine) string {
	var sizes []string
	counts := map[string]int{}
	for _, d := range m.Summary.Disks {
		text := size(d.SizeBytes)
		if counts[text] == 0 {
			sizes = append(sizes, text)
		}
		counts[text]++
	}
	for i, text := range sizes {
		if counts[text] > 1 {
			sizes[i] = fmt.Sprintf("%d x %s", counts[text], text)
		}
	}
	return strings.Join(sizes, ", ")
}
