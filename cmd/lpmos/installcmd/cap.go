package installcmd

import (
	"io"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showWaysPastCap says how somebody who works alone can go on.
func showWaysPastCap(w io.Writer, second types.Second) {
	if second.MayLift {
		cli.Row(w, "To skip the second approval, add --over-cap.")
	}
	if !second.Until.IsZero() {
		cli.Row(w, "After "+cli.When(second.Until)+", a single approval is sufficient again.")
	}
}
