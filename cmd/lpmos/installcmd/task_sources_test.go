package installcmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestTaskShowsItsSources(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	showTask(&out, types.Task{Progress: &wire.Progress{Details: wire.ProgressDetails{BytesDownloaded: 340e6, BytesFromNeighbours: 220e6, BytesKept: 500e6}}}, false)
	if want := "220 MB from peers, 120 MB from a node, 500 MB already on the disk"; !strings.Contains(out.String(), want) {
		t.Errorf("no %q in:\n%s", want, &out)
	}
}
