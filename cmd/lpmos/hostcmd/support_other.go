//go:build !linux

package hostcmd

import (
	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/support"
)

// hostCollector has nothing to report on a host that cannot be a node.
func hostCollector(*cobra.Command) func(*support.Report) { return nil }
