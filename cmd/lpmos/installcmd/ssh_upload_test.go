package installcmd

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestTheUploadShowsOnlyKnownFigures(t *testing.T) {
	t.Parallel()
	for want, details := range map[string]wire.ProgressDetails{
		"uploading 0 B":                                        {},
		"uploading 50 MB of about 200 MB":                      {BytesDownloaded: 50e6, BytesTotal: 200e6},
		"uploading 200 MB, 2.5 MB/s":                           {BytesDownloaded: 200e6, BytesTotal: 200e6, SpeedMbps: 20},
		"uploading 40 MB of about 200 MB, 2.5 MB/s, 1m4s left": {BytesDownloaded: 40e6, BytesTotal: 200e6, SpeedMbps: 20},
	} {
		if got := uploadText(details); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
