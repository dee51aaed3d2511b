package powercmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// MachineRAID is "machine raid".
func MachineRAID(node *cli.Node) *cobra.Command {
	var query types.RAIDQuery
	var filter string
	cmd := &cobra.Command{Use: "raid MACHINE…|--select FILTER", Short: "Show RAID controllers, volumes and drives",
		Long: "Reads the storage controllers of running machines from their Redfish BMCs. If a BMC cannot be read, the output says why, " +
			"and shows the stored reading. Viewers and holders always get the stored reading.\n\n" +
			"The exit code is 1 if a BMC could not be read.\n\n" + confirm.FilterHelp,
		Example: "  lpmos machine raid db-1\n  lpmos machine raid --select rack=r7\n  # Do not contact the BMCs\n  lpmos machine raid --select health:bad --stored",
		Args:    cobra.ArbitraryArgs,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			query.Selection, err = cli.NamedOrSelected(cmd.Context(), c, args, filter)
			if err != nil {
				return err
			}
			found, err := c.ReadRAID(cmd.Context(), query)
			if err != nil {
				return err
			}
			if len(found.Machines) == 0 {
				return confirm.NoMatch(cmd.Context(), c, filter)
			}
			err = node.Print(cmd.OutOrStdout(), found, func(w io.Writer) {
				for i, r := range found.Machines {
					if i > 0 {
						printLine(w, "")
					}
					showRAID(w, r)
				}
			})
			return cmp.Or(err, unreadRAID(found.Machines))
		})}
	confirm.SelectFlag(cmd, &filter)
	cmd.Flags().BoolVar(&query.Stored, "stored", false, "show the stored readings without contacting the BMCs")
	cmd.AddCommand(raidCreate(node), raidDelete(node))
	return cmd
}

func unreadRAID(all []types.RAID) error {
	unread := slices.DeleteFunc(slices.Clone(all), func(r types.RAID) bool { return r.Problem == "" })
	if len(unread) == 0 {
		return nil
	}
	return fmt.Errorf("failed to read %d of %s", len(unread), plain.Count(len(all), "machine"))
}

func showRAID(w io.Writer, r types.RAID) {
	if r.Problem != "" {
		printLine(w, r.Name+": NOT READ: "+r.Problem)
	}
	switch {
	case !r.Fresh && r.ChangedAt.IsZero():
		printLine(w, r.Name+": no reading is stored")
	case r.Incomplete:
		printLine(w, r.Name+": stored reading, which lacks parts; last changed "+cli.When(r.ChangedAt))
	case !r.Fresh:
		printLine(w, r.Name+": stored reading, which may be out of date; last changed "+cli.When(r.ChangedAt))
	case len(r.Controllers) == 0:
		printLine(w, r.Name+": the BMC lists no storage controller")
	}
	for _, c := range r.Controllers {
		title := r.Name + ": " + c.Title() + " (" + c.ID + ")"
		if c.Health == hwraid.Warning || c.Health == hwraid.Failed {
			title += ", health " + healthCell(c.Health)
		}
		printLine(w, title)
		showVolumes(w, r, c)
		showDrives(w, r, c)
	}
	for _, fault := range r.Faults {
		printLine(w, r.Name+": FAULT: "+fault)
	}
}

func showVolumes(w io.Writer, r types.RAID, c hwraid.Controller) {
	if len(c.Volumes) == 0 {
		return
	}
	cli.Header(w, "VOLUME", "LEVEL", "SIZE", "HEALTH", "DRIVES", "DISK")
	for _, v := range c.Volumes {
		var members []string
		for _, id := range v.Drives {
			members = append(members, bayOf(r, c, c.DriveByID(id)))
		}
		disk := ""
		for _, d := range r.Disks {
			if d.Controller == c.ID && d.Volume == v.ID {
				disk = d.Name
			}
		}
		cli.Row(w, v.ID, cli.JoinWords("RAID", v.Level), sizeCell(v.SizeBytes), healthCell(v.Health), strings.Join(members, ", "), disk)
	}
	printLine(w, "")
}

func showDrives(w io.Writer, r types.RAID, c hwraid.Controller) {
	if len(c.Drives) == 0 {
		printLine(w, "no drives")
		return
	}
	cli.Header(w, "DRIVE", "SERIAL", "SIZE", "TYPE", "HEALTH", "USE", "MODEL")
	for _, d := range c.Drives {
		serial := d.Serial
		if lost := lostDrive(r, c, d); lost.Serial != "" {
			serial = lost.Serial + " (last seen)"
		}
		use := strings.ReplaceAll(string(d.Use), "non_raid", "non-RAID")
		if v := c.VolumeOf(d.ID); v.ID != "" {
			use = "volume " + v.ID
		}
		kind := strings.ToUpper(cli.JoinWords(d.Protocol, d.Media))
		cli.Row(w, bayOf(r, c, d), serial, sizeCell(d.SizeBytes), strings.ReplaceAll(kind, "NVME", "NVMe"), healthCell(d.Health), use, d.Model)
	}
}

func lostDrive(r types.RAID, c hwraid.Controller, d hwraid.Drive) hwraid.LostDrive {
	for _, lost := range r.Lost {
		if lost.Controller == c.ID && lost.ID == d.ID {
			return lost
		}
	}
	return hwraid.LostDrive{}
}

func bayOf(r types.RAID, c hwraid.Controller, d hwraid.Drive) string {
	return cmp.Or(d.Bay, lostDrive(r, c, d).Bay, "drive "+d.ID)
}

func sizeCell(bytes uint64) string {
	if bytes == 0 {
		return ""
	}
	return cli.Size(bytes)
}

func healthCell(h hwraid.Health) string {
	if h.IsFault() {
		return strings.ToUpper(string(h))
	}
	return cmp.Or(string(h), "unknown")
}
