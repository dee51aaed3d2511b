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
	for _, found := range append(doctor.CheckFirewall(cmd.Context(), cfg), doctor.CheckARPAndRoutes(cfg.Interfaces)) {
		if found.Verdict == doctor.Warn || found.Verdict == doctor.Fail {
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\nfix: %s\n\n", found.Reason, found.Fix)
		}
	}
}
