package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

func machineCommand(node *nodeFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "machine", Short: "List and manage machines",
		Long: "A machine is a server that a node has seen netboot, or that you have declared. Name one by its name,\n" +
			"id, MAC or serial number. Many commands also take --select with a filter, which lpmos machine list\n" +
			"--help explains.\n\n" +
			"To put a system on a machine, use lpmos install."}
	show := &cobra.Command{Use: "show MACHINE", Short: "Show one machine: record, hardware, disks, network activity", Args: exactly(1, "a machine's id, name, MAC or serial"),
		Example: `  lpmos machine show web-01
  # Find the machine that has a network card
  lpmos machine show 52:54:00:12:34:56`,
		RunE: node.withMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			defer node.pointToManual(cmd, pageOfMachine(m))
			return node.print(cmd.OutOrStdout(), m, func(w io.Writer) { showMachine(w, m) })
		})}
	var accept bool
	settle := &cobra.Command{Use: "settle MACHINE", Short: "Resolve an id conflict: they are two machines, or with --accept the same one", Args: exactly(1, "a machine's id, name, MAC or serial"),
		Long: "A machine has an id conflict when hardware reports some of its ids (MACs, serial number, UUID) but differs in others. " +
			"lpmos machine show prints the question. This command answers that they are two machines or, with --accept, that it is " +
			"the same machine with parts replaced.",
		Example: `  # They are two machines
  lpmos machine settle web-01
  # It is the same machine with a new mainboard
  lpmos machine settle web-01 --accept`,
		RunE: node.withMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := c.Settle(cmd.Context(), id, accept)
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), m, func(w io.Writer) { row(w, "settled", m.ID, m.Name, m.PhaseText) })
		})}
	settle.Flags().BoolVar(&accept, "accept", false, "it is the same machine with parts replaced: store its new ids")
	protect := machineVerb(node, "protect", "Protect a machine: nothing can be installed or erased on it", "protected",
		func(c *client.Client, ctx context.Context, id string) (types.Machine, error) {
			return c.Protect(ctx, id, true)
		})
	unprotect := machineVerb(node, "unprotect", "Remove a machine's protection", "unprotected",
		func(c *client.Client, ctx context.Context, id string) (types.Machine, error) {
			return c.Protect(ctx, id, false)
		})
	release := machineVerb(node, "release", "Let a machine netboot again after it was held because its agent never reported", "released", (*client.Client).Release)
	protect.Example = `  lpmos machine protect db-1
  lpmos machine protect --select role=db`
	unprotect.Example = "  lpmos machine unprotect db-1"
	release.Long = "Lets a machine netboot again after it was held because its agent never reported. If a fast boot has hung on the machine, " +
		"its model may have fast boots again."
	release.Example = "  lpmos machine release web-01"
	cmd.AddCommand(machineList(node), show, machineBoot(node), machineConsole(node), settle, release, machineAddress(node),
		machineAdd(node), machineSet(node), machineRename(node), machineLabel(node), machineImport(node), machineExport(node),
		withSelect(node, machineForget(node), "forget %s"), withSelect(node, protect, ""), withSelect(node, unprotect, "unprotect %s"),
		machineErase(node), machinePower(node), machineBMC(node), machineCheck(node), machineAccept(node))
	cmd.AddCommand(machineCertificate(node), machineAcceptStorage(node))
	return cmd
}

func approvedText(install *types.ApprovedInstall) string {
	if install.Until.IsZero() {
		return "its erase has begun"
	}
	return "still approved until " + when(install.Until)
}

func machineForget(node *nodeFlags) *cobra.Command {
	return &cobra.Command{Use: "forget MACHINE", Short: "Forget a machine that has no open task", Args: exactly(1, "a machine's id, name, MAC or serial"),
		Long: "Forgets a machine's record, addresses and BMC settings. Its disks are not touched: lpmos machine erase empties them. If " +
			"the machine netboots again, it is listed as a new one.\n\n" +
			"The command asks for a confirmation only with --select.",
		Example: `  lpmos machine forget web-01
  # Forget a whole rack, provided that it has 40 machines
  lpmos machine forget --select rack=r7 --confirm 40`,
		RunE: node.withMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			shown := id
			if isTerminal(cmd.OutOrStdout()) && !node.json {
				m, err := c.Machine(cmd.Context(), id)
				if err != nil {
					return err
				}
				shown = fmt.Sprintf("%s (%s)", strings.Map(harmless, m.Name), id)
			}
			if err := c.DeleteMachine(cmd.Context(), id); err != nil {
				return err
			}
			return node.done(cmd.OutOrStdout(), "forgotten", shown)
		})}
}

// machineDetail is a machine's phase in words, with whatever is wrong with it.
func machineDetail(m types.Machine, now time.Time) string {
	text := m.PhaseText
	if m.OutOfService != "" && !strings.Contains(text, "out of service") {
		text += "; out of service: " + m.OutOfService
	}
	if m.Storage.Notable() {
		text += "; " + m.Storage.Text
	}
	if m.Power.Critical {
		text += "; health Critical"
	} else if m.Health == wire.GradeBad && !m.Storage.Degraded() {
		text += "; health bad"
	}
	switch unseen := now.Sub(m.UnseenSince); {
	case m.UnseenSince.IsZero():
	case unseen >= 48*time.Hour:
		text += fmt.Sprintf("; not seen for %d days", unseen/(24*time.Hour))
	case unseen >= 2*time.Hour:
		text += fmt.Sprintf("; not seen for %d h", unseen/time.Hour)
	default:
		text += fmt.Sprintf("; not seen for %d min", max(1, unseen/time.Minute))
	}
	return text
}

// machineVerb is a command that does one thing to one machine, named by its id or
// its name.
func machineVerb(node *nodeFlags, verb, short, done string, do func(*client.Client, context.Context, string) (types.Machine, error)) *cobra.Command {
	return &cobra.Command{Use: verb + " MACHINE", Short: short, Args: exactly(1, "a machine's id, name, MAC or serial"),
		RunE: node.withMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := do(c, cmd.Context(), id)
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), m, func(w io.Writer) { row(w, done, m.ID, m.Name) })
		})}
}

// withMachine is with for a command whose argument names a machine.
func (n *nodeFlags) withMachine(f func(cmd *cobra.Command, c *client.Client, id string) error) func(*cobra.Command, []string) error {
	return n.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
		id, err := machineID(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		return f(cmd, c, id)
	})
}

// machineID has the node resolve a name, MAC or serial to a machine's id.
func machineID(ctx context.Context, c *client.Client, name string) (string, error) {
	m, err := c.Machine(ctx, name)
	var away *url.Error
	if status := client.StatusOf(err); m.ID != "" || status == http.StatusConflict || status == http.StatusUnauthorized || errors.As(err, &away) {
		return m.ID, err
	}
	return searchMachines(ctx, c, name)
}

// searchMachines looks through the whole list. It serves shortened ids, older nodes, which only look up ids,
// and names that are also routes, such as "export".
func searchMachines(ctx context.Context, c *client.Client, name string) (string, error) {
	mac, notMAC := wire.ParseMAC(name)
	all, err := c.Machines(ctx)
	if err != nil {
		return "", err
	}
	var found []string
	for _, m := range all {
		if m.ID == name {
			return name, nil
		}
		if m.Name == name {
			found = append(found, m.ID)
		}
	}
	if len(found) > 1 {
		return "", &conflictError{fmt.Errorf("%d machines are named %s: give the id of one (%s)", len(found), name, strings.Join(found, ", "))}
	}
	if len(found) == 1 {
		return found[0], nil
	}
	for _, m := range all {
		if notMAC == nil && slices.Contains(m.IDs.MACs, mac) {
			return m.ID, nil
		}
	}
	if notMAC != nil && wire.MeansMAC(name) {
		return "", &usageError{notMAC}
	}
	id, err := machineByPrefix(name, all)
	if id != "" || err != nil {
		return id, err
	}
	return "", withPrefixHint(notFound("there is no machine %s", name), name, machineIDs)
}

func upDown(link bool) string {
	if link {
		return "up"
	}
	return "down"
}

func firstMAC(m *types.Machine) string {
	if len(m.IDs.MACs) == 0 {
		return ""
	}
	return m.IDs.MACs[0]
}

func first(m types.Machine) (mac, ip string) {
	for _, mac := range m.IDs.MACs {
		if ip := cmp.Or(m.Assigned[mac], m.Addresses[mac]); ip != "" {
			return mac, ip
		}
	}
	return firstMAC(&m), ""
}

func showMachine(w io.Writer, m types.Machine) {
	row(w, "machine", m.ID)
	row(w, "name", m.Name)
	row(w, "state", joinWords(string(m.Phase), "("+machineDetail(m, time.Now())+")"))
	showPower(w, m.Power)
	optionalRows(w, "BMC", identityText(m.Power))
	showPowerProblem(w, m.Power)
	if install := m.ApprovedInstall; install != nil {
		row(w, "APPROVED", approvedText(install)+": its next network boot erases "+strings.Join(install.Disks, ", "))
	}
	showRecord(w, m)
	row(w, "serial", m.IDs.Serial)
	row(w, "uuid", m.IDs.UUID)
	row(w, "macs", strings.Join(m.IDs.MACs, ", "))
	for _, mac := range slices.Sorted(maps.Keys(m.Assigned)) {
		row(w, "address", m.Assigned[mac]+" ("+mac+"), assigned manually")
	}
	for _, mac := range slices.Sorted(maps.Keys(m.Addresses)) {
		if m.Assigned[mac] == "" {
			row(w, "address", m.Addresses[mac]+" ("+mac+")")
		}
	}
	if m.IDConflict != "" {
		row(w, "QUESTION", m.IDConflict)
	}
	for _, t := range m.Troubles {
		row(w, "TROUBLE", t)
	}
	if m.PairingCode != "" {
		row(w, "pairing", m.PairingCode)
	}
	if m.Stall != nil {
		row(w, "STALLED", m.Stall.Text+", since "+when(m.Stall.Since))
		row(w, "what to do", m.Stall.Hint)
	}
	showStorageHealth(w, m.Storage)
	if m.Held != nil {
		row(w, "HELD", m.Held.Reason+", since "+when(m.Held.Since))
	}
	if m.Protected {
		row(w, "protected", "nothing can be installed on it")
	}
	if n := m.NextBoot; n != nil {
		row(w, "next boot", fmt.Sprintf("profile %s, requested by %s, %s, until %s", n.Profile, n.By, n.Waits, when(n.Expires)))
		if n.Erases {
			row(w, "may erase", fmt.Sprintf("disk %s, plan %s", n.Disk, n.PlanHash))
		}
	}
	if e := m.EveryBoot; e != nil {
		row(w, "every boot", fmt.Sprintf("profile %s, set by %s at %s", e.Profile, e.By, when(e.At)))
	}
	if n := m.NotBooted; n != nil {
		row(w, "NOT BOOTED", n.Reason)
	}
	if b := m.LastBoot; b != nil {
		row(w, "last boot", fmt.Sprintf("profile %s, requested by %s, at %s", b.Profile, b.By, when(b.At)))
		if up := b.CameUp; up != nil {
			row(w, "reported", joinWords(when(up.At), "as", up.Hostname, up.IP))
		}
	}
	if i := m.Installed; i != nil {
		on := i.Disk.String()
		if i.Storage != nil && i.Storage.Planned.Mirror != nil {
			on = "a mirror" // its disks may have been replaced since
		}
		row(w, "installed", fmt.Sprintf("%s on %s at %s, came up %s", i.Image, on, when(i.At), when(i.CameUp)))
	}
	optionalRows(w, "fast boot", m.FastBootText)
	if m.HungModel != "" {
		proseRow(w, "no fast boot", "one has hung on this machine, so no "+m.HungModel+" gets another; to try again: lpmos machine release "+m.Name)
	}
	showLayout(w, m.Layout)
	if e := m.Erased; e != nil {
		row(w, "erased", fmt.Sprintf("%s by method %s at %s, task %s", plain.Count(e.Disks, "disk"), e.Method, when(e.At), e.TaskID))
	}
	if m.Login != nil {
		row(w, "log in", m.Login.Text)
	}
	row(w, "reported", when(m.ReportedAt))
	if inv := m.Inventory; inv != nil {
		row(w, "system", joinWords(inv.System.Vendor, inv.System.Product))
		row(w, "firmware", joinWords(inv.Firmware.Mode, inv.Firmware.Vendor, inv.Firmware.Version))
		row(w, "cpu", fmt.Sprintf("%s, %d sockets, %d cores, %d threads", inv.CPU.Model, inv.CPU.Sockets, inv.CPU.Cores, inv.CPU.Threads))
		row(w, "memory", fmt.Sprintf("%s in %d modules", checkup.MemorySize(inv.Memory.TotalBytes), len(inv.Memory.DIMMs)))
		for _, n := range inv.NICs {
			row(w, "nic", fmt.Sprintf("%s %s %s, link %s", n.Name, n.MAC, n.Driver, upDown(n.Link)))
		}
		for _, d := range inv.Disks {
			row(w, "disk", fmt.Sprintf("%s %s, %s, serial %s%s, %s", d.Name, d.Model, size(d.SizeBytes), d.Serial, wwn(d.WWN), strings.Join(contents(d.Contents), "; ")))
		}
		for _, d := range inv.WithoutDriver() {
			row(w, "NO DRIVER", d.Name()+": the agent does not see what is attached to it")
		}
	}
	showCheckup(w, m.Checkup)
	if len(m.Timeline) > 0 {
		fmt.Fprintln(w)
		for _, mo := range m.Timeline {
			row(w, when(mo.At), mo.Text)
		}
	}
}
