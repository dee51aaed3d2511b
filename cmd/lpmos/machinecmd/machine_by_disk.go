package machinecmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/wwn"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machineOrOwnerOfDisk is cli.MachineID that also takes the serial or WWN of a disk. It is for commands that only read:
// whoever names a disk does not mean to change its whole machine.
func machineOrOwnerOfDisk(cmd *cobra.Command, c *client.Client, word string) (string, error) {
	ctx := cmd.Context()
	id, noMachine := cli.MachineID(ctx, c, word)
	_, looksLikeMAC := errors.AsType[*cli.UsageError](noMachine)
	if client.StatusOf(noMachine) != http.StatusNotFound && !looksLikeMAC {
		return id, noMachine
	}
	all, err := c.Machines(ctx)
	if err != nil {
		return "", err
	}
	isMeant := func(d types.DiskSummary) bool {
		return d.ID != "" && strings.EqualFold(d.ID, word) || wwn.Same(d.WWN, word)
	}
	owners := slices.DeleteFunc(slices.Clone(all), func(m types.Machine) bool {
		return !slices.ContainsFunc(m.Summary.Disks, isMeant)
	})
	switch len(owners) {
	case 0:
		was, _ := c.FindDisk(ctx, word) // without it, the first error stands
		if len(was.Places) == 0 {
			return "", noMachine
		}
		last := was.Places[0]
		cli.Row(cmd.ErrOrStderr(), "disk "+word+" is not in any machine; it was last seen in "+last.Name+" and was found missing at "+cli.When(last.At))
		return last.MachineID, nil
	case 1:
		return owners[0].ID, nil
	}
	return "", &cli.ConflictError{Err: fmt.Errorf("%d machines reported disk %s; specify one of them (%s)",
		len(owners), word, strings.Join(MachineHandles(owners, all), ", "))}
}
