package view

import (
	"bufio"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// newestTasks limits the past tasks in a snapshot, of which there can be very many.
const newestTasks = 200

// WriteArray adds a field to an open JSON object.
func WriteArray[T any](w *bufio.Writer, name string, items []T, view func(T) any) error {
	_, _ = w.WriteString(`,"` + name + `":[`)
	for i, item := range items {
		b, err := json.Marshal(view(item))
		if err != nil {
			return err
		}
		if i > 0 {
			_ = w.WriteByte(',')
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return w.WriteByte(']')
}

// SnapshotTasks are the open tasks, the latest of each machine, and the newest, in the order made.
func (p *Picture) SnapshotTasks() (out []*fleet.Task) {
	byID := func(a, b *fleet.Task) int { return strings.Compare(a.ID, b.ID) }
	for i, t := range slices.SortedFunc(slices.Values(p.Tasks), byID) {
		if t.Open() || p.IsLatest(t) || i >= len(p.Tasks)-newestTasks {
			out = append(out, t)
		}
	}
	return out
}

func (p *Picture) IsLatest(t *fleet.Task) bool {
	m := p.Machine(t.MachineID)
	return m != nil && m.TaskID == t.ID
}
