package webhook

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	checkEvery = 3 * time.Second
	// settleTime is how long a problem must last, or be gone. A node gets nodeSettleTime, so that it can restart.
	settleTime     = 12 * time.Second
	nodeSettleTime = 21 * time.Second
	// redetectTime is how long a node may need to find a problem again after a restart or a WAN outage.
	redetectTime = 2 * time.Minute
	// forgetTime is how long an item must be healthy, while others are not, before it is dropped.
	forgetTime = 5 * time.Minute
	// spreadDecay without an event takes one off ReportedProblem.Spread.
	spreadDecay = 2 * time.Minute
	// calmTime without an event resets the pauses.
	calmTime = 30 * time.Minute

	namesPerEvent = 5
)

// pause returns the extra wait for a value of ReportedProblem.Spread or Flaps.
func pause(score int) time.Duration {
	switch {
	case score < 3:
		return 0
	case score < 6:
		return 3 * time.Minute // long enough for every BMC of a rack to be polled and to time out
	}
	return 10 * time.Minute
}

// tracker decides when one kind of problem is worth an event. It counts checks instead of reading a clock, so that a
// stalled process or a clock change settles nothing.
type tracker struct {
	items map[string]itemAge // by keyOf
}

type itemAge struct {
	present  time.Duration // in total, so that a link that flaps quickly is reported too
	absent   time.Duration // negative while its absence proves nothing
	reported bool
}

func newTracker(last fleet.ReportedProblem, uptime time.Duration) *tracker {
	t := &tracker{items: map[string]itemAge{}}
	for _, key := range openKeys(last) {
		t.items[key] = itemAge{absent: min(0, uptime-redetectTime)}
	}
	return t
}

func openKeys(p fleet.ReportedProblem) []string {
	if p.Cleared {
		return nil
	}
	return p.Keys
}

// keyOf identifies an item, whatever its text says. The part before the slash is the ID of its machine or node.
func keyOf(e types.ProblemExample) string {
	return cmp.Or(e.MachineID, e.NodeID, e.TaskID, e.BatchID, e.Name) + "/" + e.Key
}

// observe ages the items by one check.
func (t *tracker) observe(last fleet.ReportedProblem, group types.ProblemGroup, unobserved map[string]bool) {
	items := map[string]itemAge{}
	for key, age := range t.items {
		if !age.reported && age.absent < settleTime {
			items[key] = itemAge{present: age.present, absent: age.absent + checkEvery}
		}
	}
	for _, key := range openKeys(last) {
		age := itemAge{absent: t.items[key].absent + checkEvery, reported: true}
		if id, _, _ := strings.Cut(key, "/"); unobserved[id] || unobserved[last.Summary.Kind+"/"+id] {
			age.absent = -redetectTime
		}
		items[key] = age
	}
	for _, e := range group.Examples {
		key := keyOf(e)
		if age := items[key]; age.reported || !e.NoEvent {
			items[key] = itemAge{present: age.present + checkEvery, reported: age.reported}
		}
	}
	t.items = items
}

// next returns the command that is due, or nil.
func (t *tracker) next(last fleet.ReportedProblem, group types.ProblemGroup, now time.Time) *fleet.ReportProblem {
	settle := settleTime
	if group.Kind == types.ProblemNode {
		settle = nodeSettleTime
	}
	var added, known []types.ProblemExample
	isSettled := false
	for _, e := range group.Examples {
		age := t.items[keyOf(e)]
		switch {
		case age.reported:
			known = append(known, e)
		case !e.NoEvent:
			added = append(added, e)
			isSettled = isSettled || age.present >= settle
		}
	}
	sinceEvent := now.Sub(last.SentAt).Abs()
	last.SentAt = time.Time{}
	isPaused := sinceEvent < pause(last.Spread)
	last.Spread = max(0, last.Spread-int(sinceEvent/spreadDecay))
	if isSettled && !isPaused {
		if sinceEvent > calmTime {
			last = fleet.ReportedProblem{Revision: last.Revision, Keys: openKeys(last)}
		}
		return t.raise(last, group, added, known)
	}

	open := openKeys(last)
	seenWithin := func(d time.Duration) []string {
		return slices.DeleteFunc(slices.Clone(open), func(key string) bool { return t.items[key].absent > d })
	}
	switch {
	case len(open) == 0:
	// Flapping delays the good news and never the bad, so that a problem is not left reported as resolved.
	case len(added) == 0 && len(seenWithin(settleTime+pause(last.Flaps))) == 0:
		last.Cleared = true
		last.Spread = 0
		return &fleet.ReportProblem{Problem: last, Text: "Cleared: " + last.Summary.Title + ": " + namesOf(last.Summary)}
	// One machine that stays down must not hide that the rest of its rack is back.
	case len(added) == 0 && len(known) > 0 && len(seenWithin(forgetTime)) < len(open):
		last.Keys = seenWithin(forgetTime / 2) // one event for the machines that returned together
		report := &fleet.ReportProblem{Problem: last}
		remaining := len(last.Keys) // includes the items that cannot be observed
		if fewer := last.Summary.Count - remaining; fewer > 0 {
			report.Problem.Summary = summaryOf(group, known)
			report.Problem.Summary.Count = remaining
			report.Text = fmt.Sprintf("%s: %d fewer, %d remaining: %s", group.Title, fewer, remaining, namesOf(report.Problem.Summary))
		}
		return report
	}
	return nil
}

// raise reports that a problem has appeared or spread. It names the added items first.
func (t *tracker) raise(last fleet.ReportedProblem, group types.ProblemGroup, added, known []types.ProblemExample) *fleet.ReportProblem {
	next := last
	next.Cleared = false
	next.Spread += min(len(added), 2) // several at once suggest that more will follow
	if last.Cleared {
		next.Flaps++
		if slices.Contains(last.Keys, keyOf(added[0])) {
			next.Flaps += 2
		}
	}
	// The event omits the items that have recovered, so a relapse has to be news again.
	next.Keys = slices.DeleteFunc(slices.Clone(openKeys(last)), func(key string) bool { return t.items[key].absent > 0 })
	for _, e := range added {
		next.Keys = append(next.Keys, keyOf(e))
	}
	all := slices.Concat(added, known)
	next.Summary = summaryOf(group, all)
	if all[0].MachineID != "" { // a machine that cannot be observed has not recovered; a node gets an event of its own
		next.Summary.Count = max(len(all), len(next.Keys))
	}
	text := group.Title + ": "
	if next.Summary.Count > 1 {
		text = fmt.Sprintf("%s (%d): %s. ", group.Title, next.Summary.Count, namesOf(next.Summary))
	}
	text += all[0].Name + ": " + strings.TrimSuffix(all[0].Text, ".")
	return &fleet.ReportProblem{Problem: next, Text: plain.Cut(text) + ". See lpmos status."}
}

func summaryOf(group types.ProblemGroup, items []types.ProblemExample) fleet.ProblemSummary {
	s := fleet.ProblemSummary{Kind: string(group.Kind), Severity: string(group.Severity), Title: group.Title, Count: len(items)}
	for _, e := range items[:min(len(items), namesPerEvent)] {
		s.Names = append(s.Names, e.Name)
	}
	return s
}

func namesOf(s fleet.ProblemSummary) string {
	names := strings.Join(slices.Compact(slices.Clone(s.Names)), ", ") // a node can have several alarms
	if more := s.Count - len(s.Names); more > 0 {
		return fmt.Sprintf("%s and %d more", names, more)
	}
	return names
}
