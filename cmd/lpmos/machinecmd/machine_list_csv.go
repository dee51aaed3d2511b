package machinecmd

import (
	"io"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// writeMachineCSV prints the named columns of the matched machines, or else their hardware.
func writeMachineCSV(w io.Writer, names []string, matched, all []types.Machine) error {
	if len(names) == 0 {
		_, err := w.Write(shared.HardwareCSV(matched))
		return err
	}
	columns, err := chosenMachineColumns(names, all)
	if err != nil {
		return err
	}
	var header []string
	for _, column := range columns {
		header = append(header, column.Name)
	}
	rows := [][]string{header}
	for _, m := range shared.SortedByName(matched) {
		var row []string
		for _, column := range columns {
			row = append(row, strings.Map(cli.Harmless, column.Value(m)))
		}
		rows = append(rows, row)
	}
	_, err = w.Write(hostlist.Sheet(rows))
	return err
}
