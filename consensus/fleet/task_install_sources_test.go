package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestSourcesOfProgress(t *testing.T) {
	t.Parallel()
	details := func(neighbours, kept uint64, queue int) wire.ProgressDetails {
		return wire.ProgressDetails{BytesDownloaded: 10, BytesFromNeighbours: neighbours, BytesKept: kept, Queue: queue}
	}
	for _, c := range []struct {
		level      int
		stage      wire.Stage
		sent, want wire.ProgressDetails
	}{
		{2, wire.StageDownloading, details(7, 5, 3), details(0, 0, 0)},
		{3, wire.StageDownloading, details(7, 5, 3), details(7, 5, 3)},
		{3, wire.StageDownloading, details(11, 1<<63, -1), details(10, 1<<50, 0)},
		{3, wire.StageConfiguring, details(7, 5, 3), details(7, 5, 0)},
	} {
		r := at(t, wire.StatusApproved)
		r.must(r.start("t1"))
		r.s.level = c.level
		_, end, _ := c.stage.Span()
		b := r.advance("t1", c.stage, end)
		b.Items[0].Progress.Details = c.sent
		r.must(b)
		if got := r.task("t1").Progress.Details; got != c.want {
			t.Errorf("level %d, %s: stored %+v, want %+v", c.level, c.stage, got, c.want)
		}
	}
}
