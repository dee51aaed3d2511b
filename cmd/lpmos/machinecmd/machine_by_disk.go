package machinecmd

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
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
	disk, _ := c.FindDisk(ctx, word) // without it, the first error stands
	var owners []types.Machine
	for _, place := range disk.Places {
		if !place.Gone {
			owners = append(owners, types.Machine{ID: place.MachineID, Name: place.Name})
		}
	}
	switch {
	case len(disk.Places) == 0:
		return "", noMachine
	case len(owners) == 0:
		last := disk.Places[0]
		cli.Row(cmd.ErrOrStderr(), "disk "+word+" is not in any machine; it was last seen in "+last.Name+" and was found missing at "+cli.When(last.At))
		return last.MachineID, nil
	case len(owners) == 1:
		return owners[0].ID, nil
	}
	inCluster, err := c.LookUpMachines(ctx, types.MachineLookup{})
	if err != nil {
		return "", err
	}
	return "", &cli.ConflictError{Err: fmt.Errorf("%d machines reported disk %s; specify one of them (%s)",
		len(owners), word, strings.Join(MachineHandles(owners, inCluster.SharedNames), ", "))}
}
