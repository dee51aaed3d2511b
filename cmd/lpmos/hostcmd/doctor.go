//go:build linux

package hostcmd

import (
	"context"
	"io"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// SelfTestArgs run this program as a process of the self-test.
var SelfTestArgs = []string{"doctor", "self-test"}

func DoctorCommand(node *cli.Node) *cobra.Command {
	var host func() *doctor.Host
	cmd := &cobra.Command{Use: "doctor", Short: "Diagnose problems that prevent machines from booting from this host",
		Long: "Checks a node's requirements in dependency order and suggests a fix for each problem.\n" +
			"Checks that depend on a failed check are skipped, so the first ✘ is the root cause. The node\n" +
			"does not have to be running.\n\n" +
			"The command makes no changes. It sends packets only on interfaces set in the configuration or with\n" +
			"--interface, where it requests an address to detect other DHCP servers. As root, it also boots two\n" +
			"simulated machines on an isolated network.\n\n" +
			"The exit code is 0 if all checks pass, 1 for warnings, and 2 for a failed check or a usage error.",
		Args: cobra.NoArgs,
		Example: "  sudo lpmos doctor\n" +
			"  # Check an interface before a node serves it\n" +
			"  sudo lpmos doctor --interface eth1,mode=proxy",
		RunE: func(cmd *cobra.Command, _ []string) error {
			p := doctor.Printer{Out: cli.Folded(cmd.OutOrStdout()), Colour: cli.Colourful(cmd.OutOrStdout())}
			onResult := p.Line
			if node.JSON {
				onResult = nil
			}
			r := doctor.Examine(cmd.Context(), doctor.Checks(host()), onResult)
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			if err := node.Print(cmd.OutOrStdout(), r, func(io.Writer) { p.End(r) }); err != nil {
				return err
			}
			if r.Exit() != 0 {
				node.PointTo(cmd, pageOfReport(r))
				return &cli.ExitStatus{Code: r.Exit()}
			}
			return nil
		}}
	host = doctorFlags(cmd)
	cmd.AddCommand(&cobra.Command{Use: "self-test", Hidden: true, Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			files, err := inheritedBootImage()
			if err != nil {
				return err
			}
			return doctor.SelfTest(cmd.Context(), SelfTestArgs, args, files, cmd.InOrStdin(), cmd.OutOrStdout())
		}})
	return cmd
}

// doctorFlags adds the flags of a command that examines this host, and returns a function that
// describes the host by them.
func doctorFlags(cmd *cobra.Command) func() *doctor.Host {
	listen := cmd.Flags().Duration("listen-for", 5*time.Second, "how long to listen for other DHCP servers on each interface")
	load := configFlags(cmd)
	return func() *doctor.Host {
		cfg, _, err := load()
		h := &doctor.Host{Config: cfg, ConfigErr: err, File: cli.ConfigFile(cmd), Version: cli.Version,
			Now: time.Now, Inner: SelfTestArgs, Listen: *listen, CheckDir: datadir.Check}
		h.BootFiles, h.BootWarning, h.BootErr = doctorBootImage(cfg.DataDir)
		return h
	}
}

// examine runs the checks of lpmos doctor inside the node. A node cannot run programs and is not
// root, so some checks are skipped.
func examine(ctx context.Context, cfg config.Config, bootFiles fs.FS) types.DoctorReport {
	var e types.DoctorReport
	h := &doctor.Host{Config: cfg, Version: cli.Version, Inside: true, BootFiles: bootFiles, Now: time.Now, CheckDir: datadir.Check}
	r := doctor.Examine(ctx, doctor.Checks(h), func(depth int, r doctor.Result) {
		e.Checks = append(e.Checks, types.Check{ID: r.ID, Of: r.Of, Depth: depth, Verdict: string(r.Verdict), Reason: r.Reason, Fix: r.Fix})
	})
	e.Verdict = string(r.Verdict)
	return e
}

// pageOfReport returns the part of the manual about the check that doctor has found to be the cause.
func pageOfReport(r doctor.Report) string {
	if r.Cause == nil {
		return "docs/troubleshooting.md#check-the-node"
	}
	return "docs/reference/doctor.md#" + r.Cause.ID
}
