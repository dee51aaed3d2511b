//go:build linux

package hostcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus"
)

// showDamage shows what a recovery from a damaged log keeps and loses.
func showDamage(w io.Writer, d *consensus.Damaged) {
	cli.Row(w, "damaged", strings.Join(d.Files, ", ")+"; moved aside, not deleted")
	cli.Row(w, "kept", fmt.Sprintf("everything up to entry %d, from %s", d.Kept, cli.When(d.KeptAt)))
	cli.Row(w, "lost", d.Describe()+"; repeat those changes, or restore a backup instead if it is newer")
	showRevoked(w)
}
