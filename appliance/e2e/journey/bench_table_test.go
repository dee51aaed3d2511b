//go:build system

package journey

import (
	"fmt"
	"io"
	"slices"
	"time"
)

const loginColumns = "runs\tseconds\tto the agent\twrite\tMB sent\tloader\tfirst boot\ttimes the limit\twith the quickest first boot"

// loginRow is one way to install. It has no runs if it has failed, or was not asked for.
type loginRow struct {
	text string
	runs []login
}

// limitOf takes the quickest of the first boots, so that a slow moment of the host cannot raise the limit.
func limitOf(bitsPerSecond float64, imageBytes int64, runs []login) login {
	wire := time.Duration(float64(imageBytes) * 8 / bitsPerSecond * float64(time.Second))
	firstBoot := runs[0].firstBoot
	for _, l := range runs {
		firstBoot = min(firstBoot, l.firstBoot)
	}
	return login{total: wire + firstBoot, write: wire, bytes: imageBytes, firstBoot: firstBoot}
}

// print writes the median of each column. The second ratio replaces a run's own first boot with that of the limit,
// because first boots vary by more than all that LPMOS adds.
func (r loginRow) print(w io.Writer, firmware string, limit login) {
	if len(r.runs) == 0 {
		return
	}
	median := func(of func(login) float64) float64 {
		var values []float64
		for _, l := range r.runs {
			values = append(values, of(l))
		}
		slices.Sort(values)
		return values[len(values)/2]
	}
	total := median(func(l login) float64 { return l.total.Seconds() })
	withQuickest := median(func(l login) float64 { return (l.total - l.firstBoot + limit.firstBoot).Seconds() })
	_, _ = fmt.Fprintf(w, "%s: %s\t%d\t%.1f\t%.1f\t%.1f\t%.0f\t%.1f\t%.1f\t%.2f\t%.2f\n", firmware, r.text, len(r.runs), total,
		median(func(l login) float64 { return l.toAgent.Seconds() }),
		median(func(l login) float64 { return l.write.Seconds() }),
		median(func(l login) float64 { return float64(l.bytes) / 1e6 }),
		median(func(l login) float64 { return l.loader.Seconds() }),
		median(func(l login) float64 { return l.firstBoot.Seconds() }),
		total/limit.total.Seconds(), withQuickest/limit.total.Seconds())
}

func (l login) String() string {
	return fmt.Sprintf("%.1f s in all, %.1f s to the agent, %.1f s to write %d bytes, %.1f s for the first boot",
		l.total.Seconds(), l.toAgent.Seconds(), l.write.Seconds(), l.bytes, l.firstBoot.Seconds())
}
