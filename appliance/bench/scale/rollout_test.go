//go:build system

package scale

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

var (
	onlyRequests = flag.String("requests", "", "a regular expression for the requests that BenchmarkRollout times (default: all)")
	requestTime  = flag.Duration("each", 200*time.Millisecond, "how long BenchmarkRollout repeats each request")
)

// subject is a node with a fleet in service.
type subject struct {
	*node
	api      *client.Client
	machines int

	smallBatch, aTask, aMAC string
	refused                 map[string]int // the status of requests that did not get 200
}

// BenchmarkRollout times requests with 500 and 5,000 machines, at rest and with nine tenths of them in rollouts.
// It fails only in the comparison with -old, because a garbage collection can move a ratio past its limit.
func BenchmarkRollout(b *testing.B) {
	wanted, err := regexp.Compile(*onlyRequests)
	if err != nil {
		b.Fatalf("-requests: %v", err)
	}
	binaries, level := binariesAndLevel(b)
	var costs costTable
	var table comparison
	for _, size := range []int{smallFleet, bigFleet} {
		file := backupOf(b, fleetSize{machines: size, installs: 3, inService: true}, level)
		s := newSubject(b, binaries[0], file, size)
		reads := s.reads(wanted)
		for _, r := range append(reads, matching(s.writes(), wanted)...) {
			costs.of(r).atRest[size] = s.cost(r)
		}
		s.startRollouts()
		for _, r := range reads {
			costs.of(r).inRollout[size] = s.cost(r)
		}
		costs.refused = s.refused
		s.kill()
		if size == bigFleet && len(binaries) > 1 {
			for column, binary := range binaries {
				newSubject(b, binary, file, size).compare(&table, column, wanted)
			}
		}
	}
	costs.report()
	table.report(b)
}

// compare fills a column. It needs a new node, so that both binaries have served the same requests.
func (s *subject) compare(table *comparison, column int, wanted *regexp.Regexp) {
	s.startRollouts()
	for _, r := range s.reads(wanted) {
		if r.compared {
			table.add(column, "rollout: "+r.name, s.cost(r), "ms", cpuTolerance)
		}
	}
	table.add(column, "rollout: memory after these requests", s.settledMemory(), "MB", notJudged) // depends on the last collection
	s.kill()
}

func (s *subject) reads(wanted *regexp.Regexp) []request {
	return matching(slices.Concat(s.routes(), s.queries(), s.commands()), wanted)
}

func matching(all []request, wanted *regexp.Regexp) []request {
	return slices.DeleteFunc(all, func(r request) bool { return !wanted.MatchString(r.name) })
}

func newSubject(t testing.TB, binary, backup string, machines int) *subject {
	data := filepath.Join(t.TempDir(), "data")
	runBinary(t, binary, "restore", backup, "--unencrypted", "--data-dir", data)
	s := &subject{node: startBinary(t, binary, data), api: client.AtTheNode(data), machines: machines, refused: map[string]int{}}
	m, err := s.api.Machine(t.Context(), aMachine)
	if err != nil {
		t.Fatal(err)
	}
	s.aTask, s.aMAC = m.TaskID, m.IDs.MACs[0]
	s.importImageData()
	s.lpmos("preset", "add", aPreset, "--image", anImage)
	s.lpmos("pool", "add", aPool, consensustest.MachineID(machines-3))
	s.smallBatch = s.startRollout(machines-2, machines)
	return s
}

func (s *subject) startRollouts() {
	for first := 0; first < s.machines*9/10; first += rolloutSize {
		s.startRollout(first, first+rolloutSize)
	}
}

// startRollout approves the reinstall of the machines with these numbers, one at a time. Nothing reboots them, so they
// all keep waiting.
func (s *subject) startRollout(first, end int) (id string) {
	asked := types.BatchRequest{Reinstall: true, Restart: true, Roll: &types.Roll{AtATime: 1}}
	for n := first; n < end; n++ {
		asked.Machines = append(asked.Machines, consensustest.MachineID(n))
	}
	review, err := s.api.PlanBatch(s.t.Context(), asked)
	if err != nil {
		s.t.Fatal(err)
	}
	approval := types.NewBatch{Reinstall: true, Roll: review.Roll, AllowLockout: true}
	approval.Restart, approval.OverCap = true, true
	for _, row := range review.Machines {
		if row.Problem != "" {
			s.t.Fatalf("machine %s cannot be reinstalled: %s", row.Name, row.Problem)
		}
		approval.Plans = append(approval.Plans, types.ApprovedPlan{MachineID: row.MachineID, Hostname: row.Hostname,
			SettingsHash: row.SettingsHash, PlanHash: row.PlanHash, HasData: row.HasData, Disks: row.Disks})
		approval.Confirm += max(1, row.Disks)
	}
	batch, err := s.api.CreateBatch(s.t.Context(), approval)
	if err != nil {
		s.t.Fatal(err)
	}
	if batch.Failed > 0 || batch.Waiting > 0 {
		s.t.Fatalf("the rollout is not approved: %s; %+v", batch.Text, batch.Machines[0])
	}
	return batch.ID
}

// cost returns the node's CPU time for a request in ms, including its background work meanwhile.
func (s *subject) cost(r request) float64 {
	s.awaitQuiet()
	switch {
	case r.isStream:
		return s.meanCost(r, 1, 0) / watchTime.Seconds()
	case r.isWrite: // often enough that the small fleet collects garbage too
		return s.meanCost(r, 10, 0)
	}
	// A cheap request is hundreds of times cheaper than one collection, which the median leaves out.
	var rounds [5]float64
	for i := range rounds {
		rounds[i] = s.meanCost(r, 1, *requestTime/time.Duration(len(rounds)))
		if rounds[i] > 1000 { // that includes its share of collections
			return rounds[i]
		}
	}
	slices.Sort(rounds[:])
	return rounds[len(rounds)/2]
}

// awaitQuiet gives the node a few seconds to finish what earlier requests have caused, such as a snapshot.
func (s *subject) awaitQuiet() {
	const period = 25 * time.Millisecond
	for range 100 {
		before := s.cores()
		time.Sleep(period)
		if s.cores()-before < period.Seconds()/10 {
			return
		}
	}
}

// meanCost repeats a request at least so often and for so long.
func (s *subject) meanCost(r request, times int, period time.Duration) float64 {
	before, began, count := s.cores(), time.Now(), 0
	for ; count < times || time.Since(began) < period; count++ {
		r.do()
	}
	return 1000 * (s.cores() - before) / float64(count)
}

// The limits of the ratios between the costs of one request.
const (
	rolloutLimit = 2.5 // of any read, to the same at rest
	smallLimit   = 2   // of a request about one thing, to the same in the small fleet
	writeLimit   = 12  // of a write to all machines, to the same in the small fleet
)

type costTable struct {
	rows    []*costRow
	refused map[string]int
}

type costRow struct {
	request
	atRest, inRollout map[int]float64 // in ms, by the size of the fleet
}

func (c *costTable) of(r request) *costRow {
	for _, row := range c.rows {
		if row.name == r.name {
			return row
		}
	}
	row := &costRow{r, map[int]float64{}, map[int]float64{}}
	c.rows = append(c.rows, row)
	return row
}

func (r *costRow) highest() float64 { return max(r.atRest[bigFleet], r.inRollout[bigFleet]) }

// notes names the limits that a request misses.
func (r *costRow) notes() (text string) {
	check := func(what string, ratio, limit float64) {
		if ratio > limit {
			text += fmt.Sprintf("  MISS: %.1f times %s", ratio, what)
		}
	}
	growth := r.atRest[bigFleet] / r.atRest[smallFleet]
	if r.isWrite {
		check("the small fleet", growth, writeLimit)
		return text
	}
	check("at rest", r.inRollout[bigFleet]/r.atRest[bigFleet], rolloutLimit)
	if r.isSmall {
		check("the small fleet", max(growth, r.inRollout[bigFleet]/r.inRollout[smallFleet]), smallLimit)
	}
	return text
}

// report prints the most expensive request first.
func (c *costTable) report() {
	slices.SortFunc(c.rows, func(a, b *costRow) int { return cmp.Compare(b.highest(), a.highest()) })
	fmt.Printf("%-48s %19s %19s\n", "The node's CPU time in ms", "at rest", "in a rollout")
	fmt.Printf("%-48s %9d %9d %9[2]d %9[3]d\n", "machines", smallFleet, bigFleet)
	for _, r := range c.rows {
		line := fmt.Sprintf("%-48s %9.2f %9.2f", r.name, r.atRest[smallFleet], r.atRest[bigFleet])
		if !r.isWrite {
			line += fmt.Sprintf(" %9.2f %9.2f", r.inRollout[smallFleet], r.inRollout[bigFleet])
		}
		if status := c.refused[r.name]; status != 0 {
			line += fmt.Sprintf("  (status %d)", status)
		}
		fmt.Println(line + r.notes())
	}
}
