package hostcmd

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strings"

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
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	r.Add("host", map[string]any{"kernel": strings.TrimSpace(string(kernel)), "arch": runtime.GOARCH, "cpus": runtime.NumCPU(), "uid": os.Geteuid()}, err)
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
		r.Add("health", nil, fmt.Errorf("no node answers in %s (%w), so cluster, machines and tasks are missing too", dir, cli.Cause(err)))
	}
	r.AddDataDir(dir)
	r.Add("doctor", doctor.Examine(ctx, doctor.Checks(h), nil), nil)
}
