package machinecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/poolcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/powercmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

func MachineCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "machine", Short: "List and manage machines",
		Long: "A machine is a server that was discovered by PXE boot or that you declared. Specify a machine by name,\n" +
			"ID, MAC address or serial number. Many commands also accept a filter with --select; see lpmos machine list\n" +
			"--help for the syntax.\n\n" +
			"To install an OS, use lpmos install. To wipe disks, use lpmos erase."}
	show := &cobra.Command{Use: "show MACHINE", Short: "Show a machine's settings, hardware, disks and network activity", Args: cli.Exactly(1, "a machine ID, name, MAC address or serial number"),
		Example: `  lpmos machine show web-01
  # Find a machine by MAC address
  lpmos machine show 52:54:00:12:34:56
  # Find a machine by disk serial number or WWN
  lpmos machine show S4EVNX0R123456`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			id, err := machineOrOwnerOfDisk(cmd, c, args[0])
			if err != nil {
				return err
			}
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			defer node.PointTo(cmd, cli.PageOfMachine(m))
			return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { showMachine(w, m) })
		})}
	protect := machineVerb(node, "protect", "Protect a machine from installs and erases", "protected",
		func(c *client.Client, ctx context.Context, id string) (types.Machine, error) {
			return c.Protect(ctx, id, true)
		})
	unprotect := machineUnprotect(node)
	protect.Example = `  lpmos machine protect db-1
  lpmos machine protect db-1 db-2 'node[01-04]'
  lpmos machine protect --select role=db`
	unprotect.Example = "  lpmos machine unprotect db-1"
	cmd.AddCommand(machineList(node), show, machineBoot(node), powercmd.MachineConsole(node), machineAddress(node),
		machineAdd(node), machineSet(node), machineRename(node), machineImport(node), machineExport(node), machineKnownHosts(node),
		confirm.WithSelect(node, machineForget(node), "forget %s, including labels, IP addresses and BMC passwords"), confirm.WithSelect(node, protect, ""), confirm.WithSelect(node, unprotect, "unprotect %s"),
		machineResolve(node), powercmd.MachinePower(node), powercmd.MachineBMC(node), powercmd.MachineBIOS(node), powercmd.MachineRAID(node),
		powercmd.MachineCancelJob(node), powercmd.MachineFirmware(node), machineCheck(node))
	cmd.AddCommand(machineCertificate(node), machineRecording(node), machineMedium(node), machineHistory(node))
	cmd.AddCommand(machineRecoveryKey(node), machineSSH(node), machineReplace(node))
	cmd.AddCommand(poolcmd.MachineAllocate(node), poolcmd.MachineExtend(node), poolcmd.MachineReturn(node), poolcmd.MachineReassign(node))
	return cmd
}

func approvedText(install *types.ApprovedInstall) string {
	if install.Until.IsZero() {
		return "erase already started"
	}
	return "still approved until " + cli.When(install.Until)
}

func machineForget(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "forget MACHINE", Short: "Remove a machine from the inventory", Args: cli.Exactly(1, "a machine ID, name, MAC address or serial number"),
		Long: "Removes a machine's record, labels, hardware history, IP addresses and BMC password. The machine must have no open task. " +
			"Its disks are not changed; to wipe them, use lpmos erase. An address that its OS has leased stays blocked until the lease " +
			"expires or you run lpmos lease release. If " +
			"the machine PXE boots again, it appears as a new machine. A machine that runs the agent reappears at once. " +
			"The recovery keys of an encrypted machine are kept; see lpmos machine recovery-key.\n\n" +
			"--select leaves out protected and out-of-service machines. Confirmation is required for several machines or --select, " +
			"and at a terminal for a machine that is installed or runs the agent.",
		Example: `  lpmos machine forget web-01
  # Remove a whole rack, skipping the prompt if exactly 40 machines match
  lpmos machine forget --select rack=r7 --confirm 40`,
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			shown := id
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			warned := confirm.WarnBeforeForgetting(cmd, c, id)
			if cli.IsTerminal(cmd.OutOrStdout()) && !node.JSON {
				shown = fmt.Sprintf("%s (%s)", strings.Map(cli.Harmless, m.Name), id)
				isInstalled := m.Installed != nil || m.Phase == types.PhaseInstalled
				if isInstalled && cli.IsTerminal(cmd.InOrStdin()) {
					err = confirm.ConfirmCount(cmd, 1, "forget the installed machine "+shown+", including its IP addresses and BMC settings")
				} else if warned && cli.IsTerminal(cmd.InOrStdin()) {
					err = confirm.ConfirmCount(cmd, 1, "forget "+shown+", including its IP addresses and BMC settings")
				}
				if err != nil {
					return err
				}
			}
			if err := c.DeleteMachine(cmd.Context(), id); err != nil {
				return err
			}
			if m.RecoveryKeys > 0 {
				_, _ = fmt.Fprintln(cli.Notes(cmd), "its recovery key is kept until its disks are overwritten: lpmos machine recovery-key", id)
			}
			return node.Done(cmd.OutOrStdout(), "forgotten", shown)
		})}
}

// machineVerb is a command that does one thing to one machine, named by its id or
// its name.
func machineVerb(node *cli.Node, verb, short, done string, do func(*client.Client, context.Context, string) (types.Machine, error)) *cobra.Command {
	return &cobra.Command{Use: verb + " MACHINE", Short: short, Args: cli.Exactly(1, "a machine ID, name, MAC address or serial number"),
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := do(c, cmd.Context(), id)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, done, m.ID, m.Name) })
		})}
}

func upDown(link bool) string {
	if link {
		return "up"
	}
	return "down"
}

func showMachine(w io.Writer, m types.Machine) {
	if cli.ForPerson(w) {
		showAttention(w, m)
	}
	cli.Row(w, "machine", m.ID)
	cli.Row(w, "name", m.Name)
	cli.Row(w, "state", cli.JoinWords(cli.StateWord(m), "("+cli.MachineDetail(m, time.Now())+")"))
	if !cli.ForPerson(w) { // programs expect the id in the first line
		showTroubles(w, m)
	}
	cli.OptionalRows(w, "pool", cli.MemberText(m.Pool))
	powercmd.ShowPower(w, m.Power)
	cli.OptionalRows(w, "BMC", powercmd.IdentityText(m.Power))
	if job := m.BMCJob; job != nil && job.Open && !job.NeedsAttention {
		cli.Row(w, "BMC job", job.Subject+": "+job.Text)
	}
	if install := m.ApprovedInstall; install != nil {
		cli.Row(w, "APPROVED", approvedText(install)+": the next network boot will erase "+strings.Join(install.Disks, ", "))
	}
	showRecord(w, m)
	cli.Row(w, "serial", m.IDs.Serial)
	cli.Row(w, "uuid", m.IDs.UUID)
	cli.Row(w, "macs", strings.Join(m.IDs.MACs, ", "))
	for _, mac := range slices.Sorted(maps.Keys(m.Assigned)) {
		cli.Row(w, "address", m.Assigned[mac]+" ("+mac+"), assigned manually")
	}
	for _, mac := range slices.Sorted(maps.Keys(m.Addresses)) {
		if m.Assigned[mac] == "" {
			cli.Row(w, "address", m.Addresses[mac]+" ("+mac+")")
		}
	}
	if m.PairingCode != "" {
		cli.Row(w, "pairing", m.PairingCode)
	}
	if !m.Storage.Degraded() {
		showStorageHealth(w, m.Storage)
	}
	showHistory(w, m)
	if m.Protected {
		cli.Row(w, "protected", "installs and erases are blocked")
	}
	if n := m.NextBoot; n != nil {
		cli.Row(w, "next boot", fmt.Sprintf("profile %s, requested by %s, %s, until %s", n.Profile, n.By, n.Waits, cli.When(n.Expires)))
		if n.Erases {
			cli.Row(w, "may erase", fmt.Sprintf("disk %s, plan %s", n.Disk, n.PlanHash))
		}
	}
	if e := m.EveryBoot; e != nil {
		cli.Row(w, "every boot", fmt.Sprintf("profile %s, set by %s at %s", e.Profile, e.By, cli.When(e.At)))
	}
	if b := m.LastBoot; b != nil {
		cli.Row(w, "last boot", fmt.Sprintf("profile %s, requested by %s, at %s", b.Profile, b.By, cli.When(b.At)))
		if up := b.CameUp; up != nil {
			if m.Rescue != nil {
				cli.Row(w, "rescue", m.Rescue.Text)
				cli.Row(w, "rescue key", strings.Join(m.Rescue.Fingerprints, ", "))
			}
			cli.Row(w, "reported", cli.JoinWords(cli.When(up.At), "as", up.Hostname, up.IP))
		}
	}
	if i := m.Installed; i != nil {
		on := i.Disk.String()
		if i.Storage != nil && i.Storage.Planned.Mirror != nil {
			on = "a mirror" // its disks may have been replaced since
		}
		cli.Row(w, "installed", fmt.Sprintf("%s on %s at %s, first boot %s", i.Image, on, cli.When(i.At), cli.When(i.CameUp)))
	}
	cli.OptionalRows(w, "cloud-init", m.FirstBootText)
	showEncryption(w, m)
	cli.OptionalRows(w, "fast boot", m.FastBootText)
	if m.HungModel != "" {
		cli.Row(w, "no fast boot", "a fast boot hung on this machine, so it is disabled for all "+m.HungModel+" machines; to re-enable it, run lpmos machine resolve "+m.Name+" fast-boot")
	}
	confirm.ShowLayout(w, m.Layout)
	if e := m.Erased; e != nil {
		cli.Row(w, "erased", fmt.Sprintf("%s (method %s) at %s, task %s", plain.Count(e.Disks, "disk"), e.Method, cli.When(e.At), e.TaskID))
		showErasedDisks(w, m.ErasedDisks)
	}
	if m.Login != nil {
		cli.Row(w, "log in", m.Login.Text)
		for _, fingerprint := range m.Login.Fingerprints {
			if m.Login.KeysUnverified {
				fingerprint += " (read from its SSH port, not verified)"
			}
			cli.Row(w, "host key", fingerprint)
		}
	}
	cli.Row(w, "reported", cli.When(m.ReportedAt))
	if inv := m.Inventory; inv != nil {
		cli.Row(w, "system", cli.JoinWords(inv.System.Vendor, inv.System.Product))
		cli.Row(w, "firmware", cli.JoinWords(inv.Firmware.Mode, inv.Firmware.Vendor, inv.Firmware.Version))
		cli.Row(w, "cpu", fmt.Sprintf("%s, %s, %s, %s", cmp.Or(inv.CPU.Model, inv.CPU.Name),
			plain.Count(inv.CPU.Sockets, "socket"),
			plain.Count(inv.CPU.Cores, "core"),
			plain.Count(inv.CPU.Threads, "thread")))
		modules := plain.Count(len(quirks.Modules(inv.Memory)), "module")
		cli.Row(w, "memory", fmt.Sprintf("%s in %s", checkup.MemorySize(inv.Memory.TotalBytes), modules))
		cli.OptionalRows(w, "arch", inv.CPU.Arch)
		cli.Row(w, "tpm", tpmText(inv.TPM))
		if m.Hardware != nil {
			for _, g := range m.Hardware.GPUs {
				cli.Row(w, "gpu", fmt.Sprintf("%d x %s", g.Count, g.Name()))
			}
		}
		for _, n := range quirks.NICs(inv) {
			cli.Row(w, "nic", fmt.Sprintf("%s %s %s, link %s", n.Name, n.MAC, n.Driver, upDown(n.Link)))
		}
		for i, d := range inv.Disks {
			var role types.DiskRole
			label := "disk"
			if i < len(m.Summary.Disks) {
				role = m.Summary.Disks[i].Role
				if m.Summary.Disks[i].External == types.DiskVirtualMedia {
					label = "virtual media"
				}
			}
			cli.Row(w, label, fmt.Sprintf("%s %s, %s, serial %s%s, %s", d.Name, d.Model, cli.Size(d.SizeBytes), d.Serial, confirm.WWN(d.WWN), strings.Join(confirm.Contents(d.Contents, role), "; ")))
		}
		for _, d := range inv.WithoutDriver() {
			cli.Row(w, "NO DRIVER", d.Name()+": the agent cannot detect attached devices")
		}
		for _, warning := range m.DiskWarnings {
			cli.Row(w, "DISKS", warning)
		}
	}
	showCheckup(w, m.Checkup, m.DiskWarnings)
	showTimeline(w, m)
}

// showTimeline gives a terminal only the end, since a whole boot would push everything else off the screen.
func showTimeline(w io.Writer, m types.Machine) {
	const most = 2
	moments := m.Timeline
	if len(moments) == 0 {
		return
	}
	cli.Row(w)
	if cli.ForPerson(w) && len(moments) > most {
		cli.Row(w, plain.Count(len(moments)-most, "earlier step"), "lpmos watch "+cli.ShellQuoted(m.Name))
		moments = moments[len(moments)-most:]
	}
	for _, moment := range moments {
		cli.Row(w, cli.When(moment.At), moment.Text)
	}
}
