package clustercmd

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// nodeStatus is the output of lpmos status.
type nodeStatus struct {
	Health     types.Health      `json:"health"`
	Interfaces []types.Interface `json:"interfaces"`
	Stats      types.Stats       `json:"stats"`
	// ClusterSettings override the node's configuration, by subnet.
	ClusterSettings map[string]types.StoredSubnet `json:"cluster_settings,omitempty"`
	// Cluster is nil if the node is not in one.
	Cluster *types.ClusterView `json:"cluster"`
	Audit   fleet.AuditExtent  `json:"audit"`
	Backup  types.BackupStatus `json:"backup"`
	// UnregisteredImages are on this node, and unknown to the cluster's records.
	UnregisteredImages []types.UnregisteredImage `json:"unregistered_images,omitempty"`
	// Degraded are the machines that have lost a disk, or whose storage has a fault.
	Degraded []degradedMachine `json:"degraded,omitempty"`
	// Bad are the machines with a hardware fault other than a lost disk.
	Bad []badMachine `json:"bad,omitempty"`
	// Revoked are the machines with a bootloader that their SBAT level revokes.
	Revoked []revokedMachine `json:"revoked,omitempty"`
	// StoppedRollouts are paused or blocked.
	StoppedRollouts []types.Batch `json:"stopped_rollouts,omitempty"`
}

func StatusCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show the status of the cluster, networks, machines and tasks", Args: cobra.NoArgs,
		Long: "Shows the status of the cluster, networks, machines and tasks, as reported by a running node.\n\n" +
			"The exit code is 1 if the node does not respond, one of its services is down, or a line starts with\n" +
			"PROBLEM, and 0 otherwise. It reflects node health only. Alarms about a service that still works, machines\n" +
			"that need attention, failing webhooks and dropped audit records do not affect the exit code.",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var s nodeStatus
			var err error
			if s.Health, err = c.Health(cmd.Context()); err != nil {
				return err
			}
			network, err := c.Network(cmd.Context())
			if err != nil {
				return err
			}
			s.Interfaces = network.Interfaces
			s.ClusterSettings = network.ClusterSettings
			if s.Stats, err = c.Stats(cmd.Context()); err != nil {
				return err
			}
			switch cluster, err := c.Cluster(cmd.Context()); {
			case err == nil:
				s.Cluster = &cluster
			case client.StatusOf(err) != http.StatusNotImplemented:
				return err
			}
			audit, err := c.AuditSummary(cmd.Context())
			if err != nil {
				return err
			}
			s.Audit = audit.AuditExtent
			if s.Backup, err = c.BackupStatus(cmd.Context()); err != nil {
				return err
			}
			if s.UnregisteredImages, err = c.UnregisteredImages(cmd.Context()); err != nil {
				return err
			}
			if err := s.readProblems(cmd.Context(), c); err != nil {
				return err
			}
			health := s.Cluster.Assess()
			s.Health.Status = health.Status
			err = node.Print(cmd.OutOrStdout(), s, func(w io.Writer) { showStatus(w, s, health.Problems) })
			node.PointTo(cmd, cli.PageOfStatus(health.Problems, s.Cluster))
			if err == nil && (len(health.Problems) > 0 || s.hasServiceDown()) {
				return &cli.ExitStatus{Code: cli.ExitError}
			}
			return err
		})}
}

func (s *nodeStatus) hasServiceDown() bool {
	isDown := func(h types.ServiceHealth) bool { return h.State == service.Down }
	return s.Cluster != nil && slices.ContainsFunc(s.Cluster.Services, isDown)
}

func showStatus(w io.Writer, s nodeStatus, problems []string) {
	h, needsYou := s.Health, s.Stats.NeedsYou+otherProblems(s.Stats.Problems)
	cli.Row(w, "node", fmt.Sprintf("%s in region %s, %s, version %s", h.Node, h.Region, cli.Enum(h.Status), h.Version))
	cli.Row(w, "running for", time.Duration(h.UptimeSeconds)*time.Second)
	if s.Cluster != nil {
		cli.Row(w, "cluster", s.Cluster.Summary)
		for _, p := range problems {
			cli.Row(w, "PROBLEM", p)
		}
		for _, a := range s.Cluster.Alarms {
			cli.Row(w, "ALARM", a)
		}
	}
	const maxNetworks = 20 // thousands would push the problems off the screen
	for n, i := range s.Interfaces {
		if n == maxNetworks && cli.ForPerson(w) {
			cli.Row(w, "network", fmt.Sprintf("%d more; see lpmos network list", len(s.Interfaces)-n))
			break
		}
		cli.Row(w, "network", networkLine(i))
	}
	for _, line := range cli.NetworkOverrides(s.ClusterSettings) {
		cli.Row(w, "settings", line)
	}
	if len(s.Interfaces) == 0 {
		cli.Row(w, "network", "none configured (use --interface)")
	}
	cli.Row(w, "machines", phaseCounts(s.Stats.Machines))
	showVerdicts(w, s.Stats)
	showProblems(w, s.Stats.Problems)
	cli.Row(w, "tasks", Counts(s.Stats.Tasks))
	cli.Row(w, "images", s.Stats.Images)
	switch {
	case s.Backup.Last == nil:
		cli.Row(w, "last backup", "none; see lpmos backup --help")
	default:
		cli.Row(w, "last backup", plain.Roughly(h.Time.Sub(s.Backup.Last.At))+" ago")
	}
	if s.Backup.NewRecoveryKeys > 0 {
		cli.Row(w, "not backed up", plain.Count(s.Backup.NewRecoveryKeys, "recovery key")+"; run lpmos backup")
	}
	if s.Audit.Dropped > 0 {
		cli.Row(w, "audit", fmt.Sprintf("old records were dropped (%d); the log is complete since %s; run lpmos audit export to save the remaining records", s.Audit.Dropped, cli.When(s.Audit.CompleteSince)))
	}
	cli.Row(w, "needs attention", needsYou)
}

// networkLine describes a served network in one line.
func networkLine(i types.Interface) string {
	where := i.Address
	if i.BehindRelays != "" {
		where = i.BehindRelays + " behind relays"
	}
	return cli.JoinWords(i.Name, i.Mode, where, i.Range)
}

func phaseCounts(phases map[types.Phase]int) string {
	words := map[string]int{}
	for phase, n := range phases {
		words[cli.PhaseWord(phase)] = n
	}
	return Counts(words)
}

// Counts lists the counts that are not zero.
func Counts[K ~string](of map[K]int) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(of)) {
		if of[k] > 0 {
			out = append(out, fmt.Sprintf("%d %s", of[k], k))
		}
	}
	if len(out) == 0 {
		return "none"
	}
	return strings.Join(out, ", ")
}
