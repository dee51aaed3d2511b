//go:build system

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// BenchmarkLists gives an empty node 2,000 and 20,000 machines with addresses and serial numbers, as a host list
// and as a site. Ten times the machines should take about ten times the node's time. A busy host distorts the
// ratio, so it is only reported.
func BenchmarkLists(b *testing.B) {
	const few, many, runs = 2000, 20_000, 5
	report := func(what string, got float64, unit string) { fmt.Printf("%-58s %9.1f %s\n", what, got, unit) }
	for _, way := range []struct{ command, head, row string }{
		{"machine import", "name,mac,serial,address\n", "web-%[1]d,02:00:00:00:%02[2]x:%02[3]x,SN%08[1]d,10.1.%[2]d.%[3]d/16\n"},
		{"apply -f", "machines:\n", "  - {name: web-%[1]d, macs: [\"02:00:00:00:%02[2]x:%02[3]x\"], serial: SN%08[1]d, address: 10.1.%[2]d.%[3]d/16}\n"},
	} {
		mean := map[int]float64{}
		for _, size := range []int{few, many} {
			text := []byte(way.head)
			for i := range size {
				text = fmt.Appendf(text, way.row, i, i/250, i%250+1)
			}
			file := filepath.Join(b.TempDir(), "machines")
			if err := os.WriteFile(file, text, 0o600); err != nil {
				b.Fatal(err)
			}
			for range runs {
				n := start(b, filepath.Join(b.TempDir(), "data"))
				n.lpmos("machine", "list")
				before := n.cores()
				n.lpmos(append(strings.Fields(way.command), file)...)
				mean[size] += (n.cores() - before) / runs
				n.kill()
			}
			report(fmt.Sprintf("%s, %d machines: the node's CPU time", way.command, size), mean[size]*1000, "ms")
		}
		report("    for ten times the machines", mean[many]/mean[few], "x")
	}
}
