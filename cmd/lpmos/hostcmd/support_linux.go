package hostcmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/appliance/host/systemd/systemctl"
	"github.com/lpmos/lpmos/appliance/support"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// hostCollector adds the flags that describe this host, and returns a function that reports on it.
func hostCollector(cmd *cobra.Command) func(*support.Report) {
	host := doctorFlags(cmd)
	return func(r *support.Report) { collectHere(cmd, r, host()) }
}

// collectHere never fails: what cannot be collected is itself a finding.
func collectHere(cmd *cobra.Command, r *support.Report, h *doctor.Host) {
	ctx := cmd.Context()
	if cli.IsTerminal(cmd.ErrOrStderr()) {
		_, _ = fmt.Fprintln(cli.Notes(cmd), "Checking this host and its networks …")
	}
	addHost(r)
	values, err := configValues(h.Config)
	r.Add("configuration", values, cmp.Or(h.ConfigErr, err))
	if r.Sections["log"] == nil {
		log, err := systemctl.Journal(ctx, support.LogLines)
		if err != nil {
			err = fmt.Errorf("%w; use sudo, or --log FILE", err)
		}
		r.AddLog(log, err)
	}
	// An error in the file keeps the flag and the variable from being applied.
	dir := cmp.Or(cmd.Flag("data-dir").Value.String(), os.Getenv("LPMOS_DATA_DIR"), h.Config.DataDir, config.DefaultDataDir)
	if err := r.AddState(ctx, client.AtTheNode(dir)); err != nil {
		r.Add("health", nil, fmt.Errorf("no node is responding in %s (%w), so cluster, machine and task data is also missing", dir, cli.Cause(err)))
	}
	r.AddDataDir(dir)
	r.Add("doctor", doctor.Examine(ctx, doctor.Checks(h), nil), nil)
}

func addHost(r *support.Report) {
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	r.Add("host", map[string]any{"kernel": strings.TrimSpace(string(kernel)), "arch": runtime.GOARCH, "cpus": runtime.NumCPU(), "uid": os.Geteuid()}, err)
}

// supportBundler returns the function by which a running node reports on itself. It reads the node's own socket,
// so that the bundle has the same sections and filters as that of lpmos support.
func supportBundler(log *support.RecentLog) func(context.Context, config.Config) ([]byte, error) {
	return func(ctx context.Context, cfg config.Config) ([]byte, error) {
		r := support.New(cli.Version, time.Now())
		addHost(r)
		values, err := configValues(cfg)
		r.Add("configuration", values, err)
		r.AddLog(log.Bytes(), nil)

		self := client.AtTheNode(cfg.DataDir)
		_ = r.AddState(ctx, self) // the report lists what is missing
		findings, err := self.Examine(ctx)
		r.Add("doctor", findings, err)
		r.AddDataDir(cfg.DataDir)

		var file bytes.Buffer
		err = cli.PrintJSON(&file, r)
		return file.Bytes(), err
	}
}
