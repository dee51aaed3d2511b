package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
)

// The rows with a fault, which strikes the last machines. Other rows are named by their number of machines.
const (
	rowSlow   = "slow"
	rowLate   = "late"
	rowKilled = "killed"
	rowLoss   = "loss"
)

var faults = map[string]string{
	rowSlow:   ", one at a tenth of the speed (times of the others)",
	rowLate:   ", a tenth of them started half-way (each timed from its own start)",
	rowKilled: ", one unplugged and killed half-way (times of the others)",
	rowLoss:   ", 1 % of packets lost",
}

type row struct {
	name     string
	machines int
	mbit     float64
}

// newRow reads a row's name. Without a rate, it takes one that two processors can keep up with.
func newRow(name string, machines int, mbit float64) (row, error) {
	least := 2
	if faults[name] == "" {
		n, err := strconv.Atoi(name)
		if err != nil {
			return row{}, fmt.Errorf("row %q: want a number of machines, slow, late, killed or loss", name)
		}
		least, machines = 1, n
	}
	if machines < least || machines > maxMachines {
		return row{}, fmt.Errorf("row %s: want %d to %d machines", name, least, maxMachines)
	}
	rate := min(40, 384/float64(machines))
	if machines == 1 {
		rate = 200
	}
	return row{name, machines, cmp.Or(mbit, rate)}, nil
}

// timed lists the machines that are waited for.
func (r row) timed() []int {
	if r.name == rowSlow || r.name == rowKilled {
		return upTo(r.machines - 1)
	}
	return upTo(r.machines)
}

// late is how many machines start half-way.
func (r row) late() int {
	if r.name != rowLate {
		return 0
	}
	return max(1, r.machines/10)
}

func (r row) String() string {
	if r.machines == 1 {
		return "1 machine"
	}
	return fmt.Sprint(r.machines, " machines", faults[r.name])
}

type tool struct {
	name    string
	prepare func(*bench, context.Context, *rack) (transfer, error)
	steady  bool   // its first seconds predict the rest; a swarm's do not
	edge    string // what it is spared, for rows in which it is ahead
}

const ours = "lpmos"

var tools = []tool{
	{name: ours, prepare: (*bench).lpmos},
	{"nginx", (*bench).nginx, true, "one TCP stream fills one link"},
	{"udpcast", (*bench).udpcast, true, "multicast reaches all machines at once, with shorter headers and hardly any acknowledgements"},
	{"bittorrent", (*bench).bittorrent, false, "each machine fetches from all the others at once, and asks no node"},
}

const method = `Times are multiples of the wire's limit for one: packed bytes × 8 / link rate. TCP's headers alone make it 1.046.
lpmos is timed from the approval to the task's completion. It unpacks, hashes, writes and reads back; its disks are
in memory and store only blocks that differ from the image. The others only copy the packed bytes to tmpfs.
Every finished copy is compared with the original. ~ marks a run that was cut off, projected from the bytes received.
`

// table measures and prints each row, and ends with our result for the largest rack without a fault.
func (b *bench) table(ctx context.Context, rows []row, tools []tool) error {
	fmt.Print("\n", method)
	results := map[string]map[string]result{} // by row and tool
	var largest row
	for _, row := range rows {
		fmt.Printf("\n%s; %.0f Mbit/s, limit %.1f s\n", row, row.mbit, b.wireLimit(row.mbit).Seconds())
		fmt.Printf("  %-10s %7s %7s %12s %9s\n", "", "last", "median", "server sent", "CPU busy")
		cells := map[string]result{}
		results[row.name] = cells
		for _, tool := range tools {
			res, err := b.measure(ctx, row, tool)
			if err != nil && (tool.name == ours || ctx.Err() != nil) {
				return fmt.Errorf("%s, row %s: %w", tool.name, row.name, err)
			}
			if err != nil {
				fmt.Printf("  %-10s failed: %v\n", tool.name, err)
				continue
			}
			cells[tool.name] = res
			fmt.Printf("  %-10s %s", tool.name, res)
			if plain, ok := results[strconv.Itoa(row.machines)][tool.name]; ok && faults[row.name] != "" {
				fmt.Printf("   %+.1f %% against the same rack without", 100*(res.last/plain.last-1))
			}
			fmt.Println()
		}
		fmt.Print(verdict(cells))
		if faults[row.name] == "" && row.machines > largest.machines {
			largest = row
		}
	}
	if res, ok := results[largest.name][ours]; ok {
		fmt.Printf("\n%s: the last one took %s × the wire's limit for one\n", largest, res.figure(2))
	}
	return nil
}

// verdict names the tools that ours is not ahead of.
func verdict(cells map[string]result) (text string) {
	for _, tool := range tools[1:] {
		if other, ok := cells[tool.name]; ok && other.last <= cells[ours].last {
			text += fmt.Sprintf("  lpmos is %.1f %% behind %s, which installs nothing: %s\n", 100*(cells[ours].last/other.last-1), tool.name, tool.edge)
		}
	}
	if text != "" && cells[ours].busy > 0.9 {
		text += "  this host's processors were the limit for lpmos; try a lower -rate\n"
	}
	return text
}

func (r result) figure(decimals int) string {
	if r.projected {
		return fmt.Sprintf("~%.1f", r.last)
	}
	return fmt.Sprintf("%.*f", decimals, r.last)
}

func (r result) String() string {
	if r.projected {
		return fmt.Sprintf("%7s %7s %12s %7.0f %%", r.figure(3), "-", "-", 100*r.busy)
	}
	return fmt.Sprintf("%7s %7.3f %10.2f × %7.0f %%", r.figure(3), r.median, r.sent, 100*r.busy)
}
