package machinecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machineWatch prints each moment of a machine's timeline once.
type machineWatch struct {
	cmd   *cobra.Command
	out   io.Writer
	json  bool
	nodes *cli.Ring

	id      string // of the machine, if it is known
	macs    []string
	printed map[momentKey]bool
}

// momentKey identifies a moment, since every request returns the whole timeline.
type momentKey struct {
	at           time.Time
	source, text string
}

// watchedMoment is a line of --json.
type watchedMoment struct {
	MAC       string `json:"mac"`
	MachineID string `json:"machine_id,omitempty"`
	types.Moment
}

func (w *machineWatch) run(ctx context.Context, name string) error {
	if mac, err := wire.ParseMAC(name); err == nil {
		w.macs = []string{mac}
	} else {
		id, err := cli.MachineID(ctx, w.nodes.Named, name)
		if err != nil {
			return err
		}
		m, err := w.nodes.Named.Machine(ctx, id)
		if err != nil {
			return err
		}
		if len(m.IDs.MACs) == 0 {
			return fmt.Errorf("machine %s has no MAC address to watch", id)
		}
		w.id, w.macs = m.ID, m.IDs.MACs
	}
	if seen, err := w.catchUp(ctx); err != nil {
		return err
	} else if !seen && !w.json {
		_, _ = fmt.Fprintf(cli.Folded(w.out), "%s has not been seen yet; waiting for its first request (Ctrl-C to stop)\n", w.macs[0])
	}
	return cli.Follow(ctx, w.nodes, nil, func(u client.Update) error {
		if u.Snapshot == nil && !w.concerns(u.Frame) {
			return nil
		}
		_, err := w.catchUp(ctx)
		var refused *client.Error
		if err != nil && (ctx.Err() != nil || !errors.As(err, &refused)) {
			return nil // the node is unreachable; the next one will have it
		}
		return err
	})
}

// concerns reports whether a frame may be about the machine.
func (w *machineWatch) concerns(f *types.Frame) bool {
	switch {
	case f.Type == types.FrameSighting:
		return slices.Contains(w.macs, f.MAC)
	case f.Machine != nil && slices.ContainsFunc(f.Machine.IDs.MACs, func(mac string) bool { return slices.Contains(w.macs, mac) }):
		return true
	case f.Task != nil && slices.Contains(w.macs, f.Task.TargetMAC):
		return true
	}
	return w.id != "" && f.MachineID == w.id && len(f.Items) == 0 && f.Progress == nil
}

// catchUp prints the moments that have not been printed yet.
func (w *machineWatch) catchUp(ctx context.Context) (seen bool, err error) {
	got, err := w.nodes.Asked().Wire(ctx, w.macs[0])
	var refused *client.Error
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if got.MachineID != "" && w.id == "" { // it was an unknown client until now, and may have more cards
		w.id = got.MachineID
		if m, err := w.nodes.Asked().Machine(ctx, w.id); err == nil && len(m.IDs.MACs) > 0 {
			w.macs = append(w.macs, slices.DeleteFunc(m.IDs.MACs, func(mac string) bool { return slices.Contains(w.macs, mac) })...)
		}
	}
	for _, m := range got.Timeline {
		key := momentKey{m.At, m.Source, m.Text}
		if w.printed[key] {
			continue
		}
		w.printed[key] = true
		if err := w.print(m); err != nil {
			return true, err
		}
	}
	return true, nil
}

func (w *machineWatch) print(m types.Moment) error {
	if w.json {
		return json.NewEncoder(w.out).Encode(watchedMoment{MAC: w.macs[0], MachineID: w.id, Moment: m})
	}
	took := ""
	if m.TookMS >= 100 {
		took = fmt.Sprintf("+%.1f s", float64(m.TookMS)/1000)
	}
	text := m.Text
	switch {
	case m.Stall != "" && m.Hint != "":
		text = "STALLED: " + text
	case m.Milestone == "up":
		text = "DONE: " + text
	case m.Milestone == "failed":
		text = "FAILED: " + strings.TrimPrefix(text, "failed: ")
	}
	if m.Node != "" {
		text += " (on node " + m.Node + ")"
	}
	if _, err := fmt.Fprintf(cli.Folded(w.out), "%s %9s  %s\n", m.At.Local().Format("15:04:05"), took, text); err != nil {
		return err
	}
	if m.Hint != "" {
		if _, err := fmt.Fprintf(cli.Folded(w.out), "%18s  next step: %s\n", "", cli.StallHint(m.Stall, m.Hint, "MACHINE")); err != nil {
			return err
		}
	}
	if m.Stall != "" && m.Hint != "" {
		cli.PointToManual(w.cmd, w.out, cli.PageOfStall(m.Stall))
	}
	return nil
}
