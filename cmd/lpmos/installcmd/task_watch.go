package installcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// watch prints what happens to these tasks, or to all and to machines and images.
func watch(ctx context.Context, c *client.Client, asJSON bool, tasks []string, out io.Writer) error {
	enc := json.NewEncoder(out)
	printed, by := statuses{}, ""
	show := func(u client.Update) error {
		if u.Snapshot != nil {
			lines := printed.news(u.Snapshot, tasks)
			if asJSON {
				return enc.Encode(u.Snapshot)
			}
			return printLines(out, u.Snapshot.Time, lines)
		}
		if len(tasks) > 0 {
			u.Frame.Items = slices.DeleteFunc(u.Frame.Items, func(it types.ProgressItem) bool { return !slices.Contains(tasks, it.TaskID) })
			if len(u.Frame.Items) == 0 && !slices.Contains(tasks, u.Frame.TaskID) {
				return nil
			}
		}
		if u.Frame.Task != nil {
			printed[u.Frame.TaskID] = u.Frame.Task.Status
		}
		if asJSON {
			return enc.Encode(u.Frame)
		}
		lines := sentences(u.Frame)
		if u.Frame.Type == types.FrameHello {
			name := fmt.Sprint(u.Frame.Node)
			if by != "" && by != name {
				lines = append(lines, "node "+by+" is unreachable; switching to "+name)
			}
			by = name
		}
		return printLines(out, u.Frame.Time, lines)
	}
	if len(tasks) == 0 {
		return cli.FollowFleet(ctx, &cli.Ring{Named: c}, show)
	}
	return cli.Follow(ctx, &cli.Ring{Named: c}, tasks, show)
}

func printLines(out io.Writer, at time.Time, lines []string) error {
	for _, line := range lines {
		if _, err := fmt.Fprintf(cli.Folded(out), "%s  %s\n", at.Local().Format("15:04:05"), line); err != nil {
			return err
		}
	}
	return nil
}

// statuses holds the last printed status of each task.
type statuses map[string]wire.Status

// news returns what changed in a snapshot: for the named tasks, or for all after the first snapshot.
func (s statuses) news(snap *types.Snapshot, named []string) []string {
	var out []string
	if len(s) == 0 && len(named) == 0 {
		out = append(out, fmt.Sprintf("following %d machines and %d tasks", len(snap.Machines), len(snap.Tasks)))
		s[""] = "" // the first snapshot was seen, even if it is empty
		for _, t := range snap.Tasks {
			s[t.ID] = t.Status
		}
	}
	for _, t := range snap.Tasks {
		if s[t.ID] != t.Status && (len(named) == 0 || slices.Contains(named, t.ID)) {
			out = append(out, taskLine(&t))
		}
		s[t.ID] = t.Status
	}
	return out
}

func taskLine(t *types.Task) string {
	return fmt.Sprintf("task %s for %s: %s, %s", t.ID, cli.TaskMachine(*t), t.Status, t.PhaseText)
}

// sentences describes a frame, unless it is of no interest to the user.
func sentences(f *types.Frame) []string {
	switch f.Type {
	case "task_created", "status":
		if f.Task != nil {
			return []string{taskLine(f.Task)}
		}
	case "task_deleted":
		return []string{"task " + f.TaskID + " deleted"}
	case "progress":
		return []string{fmt.Sprintf("task %s: %s", f.TaskID, f.PhaseText)}
	case types.FrameProgressBatch:
		var out []string
		for _, it := range f.Items {
			out = append(out, fmt.Sprintf("task %s: %s", it.TaskID, it.PhaseText))
		}
		return out
	case "hardware":
		if f.Machine != nil {
			return []string{fmt.Sprintf("machine %s reported: %s, %s", f.Machine.Name, Hardware(f.Machine.Summary), f.Machine.PhaseText)}
		}
	case "image":
		return []string{"image " + f.Name + " is ready"}
	case "node_deleted":
		return []string{"node " + f.Name + " left the cluster"}
	case "audit":
		if f.Audit != nil {
			return []string{f.Audit.What}
		}
	case types.FrameSighting:
		if f.Hint != "" && f.Stall == "" { // a dropped request
			return []string{fmt.Sprintf("%s %s; next step: %s", f.MAC, f.Text, f.Hint)}
		}
		return []string{fmt.Sprintf("%s %s", f.MAC, f.Text)}
	}
	return nil
}

func Hardware(s types.Summary) string {
	text := fmt.Sprintf("%s, %d threads, %s memory", s.Firmware, s.Threads, cli.Size(s.MemoryBytes))
	for _, d := range s.Disks {
		if d.External == types.DiskVirtualMedia {
			continue
		}
		text += fmt.Sprintf(", disk %s %s (%s)", d.ID, cli.Size(d.SizeBytes), d.ContentsText)
	}
	return text
}
