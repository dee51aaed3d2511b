package machinecmd

import (
	"fmt"
	"io"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// showErasedDisks says how far each disk of an erased machine has got.
func showErasedDisks(w io.Writer, disks []fleet.ErasedDisk) {
	for _, d := range disks {
		switch d.Method {
		case "":
			cli.Row(w, "NOT ERASED", d.String())
		case wire.EraseQuick:
			cli.Row(w, "NOT SANITIZED", fmt.Sprintf("%s (method quick) at %s; the data is still recoverable", d, cli.When(d.At)))
		default:
			cli.Row(w, "sanitized", fmt.Sprintf("%s (method %s) at %s", d, d.Method, cli.When(d.At)))
		}
	}
}
