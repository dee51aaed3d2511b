//go:build linux

package hostcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/doctor"
)

// warnOfHostNetwork prints what the administrator has to change on the host, because the service may not.
func warnOfHostNetwork(cmd *cobra.Command, cfg config.Config) {
	if found := doctor.CheckARPAndRoutes(cfg.Interfaces); found.Verdict == doctor.Warn {
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\nfix: %s\n\n", found.Reason, found.Fix)
	}
}
