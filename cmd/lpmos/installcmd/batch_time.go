package installcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showTimeSpent has a row for each part of a batch's time. A part that only some of the finished machines
// have been through says how many.
func showTimeSpent(w io.Writer, parts []types.TimeSpent) {
	for _, p := range parts {
		text := tookText(p.MedianMS)
		total := parts[len(parts)-1]
		switch {
		case total.Machines == 1:
		case p.Machines == 1:
			text += ", only " + p.Slowest
		case p.Machines < total.Machines:
			text = fmt.Sprintf("median %s across %d machines, slowest %s (%s)", text, p.Machines, p.Slowest, tookText(p.SlowestMS))
		default:
			text = fmt.Sprintf("median %s, slowest %s (%s)", text, p.Slowest, tookText(p.SlowestMS))
		}
		cli.Row(w, strings.ReplaceAll(string(p.Part), "_", " ")+" time", text)
	}
}

// isFleetTime reports whether a part is of interest only to someone who compares machines.
func isFleetTime(p types.TimeSpent) bool {
	return p.Part == fleet.TimeOther || p.Part == fleet.TimeAgent
}

func tookText(ms int64) string {
	s := (ms + 500) / 1000
	switch {
	case ms < 9950:
		return fmt.Sprintf("%.1f s", float64(ms)/1000)
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return fmt.Sprintf("%d min %d s", s/60, s%60)
	}
	return fmt.Sprintf("%d h %d min", s/3600, s/60%60)
}
