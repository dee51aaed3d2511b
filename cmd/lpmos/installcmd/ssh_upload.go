package installcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// uploadStatus returns the status line while a relayed machine downloads its image from this computer, or else "".
func (t *takeover) uploadStatus(ctx context.Context, m types.Machine) string {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	task, err := t.client.PollTask(ctx, m.ID, m.TaskID)
	if err != nil || task.Status != wire.StatusInstalling || task.Progress == nil || task.Progress.Stage != wire.StageDownloading {
		return ""
	}
	return uploadText(task.Progress.Details)
}

// uploadText leaves out the figures that are not known yet. The total is the agent's estimate.
func uploadText(d wire.ProgressDetails) string {
	text := "uploading " + cli.Size(d.BytesDownloaded)
	if d.BytesTotal > d.BytesDownloaded {
		text += " of about " + cli.Size(d.BytesTotal)
	}
	bytesPerSecond := uint64(d.SpeedMbps * 1e6 / 8)
	if bytesPerSecond == 0 {
		return text
	}
	text += ", " + cli.Size(bytesPerSecond) + "/s"
	if d.BytesTotal > d.BytesDownloaded {
		seconds := max((d.BytesTotal-d.BytesDownloaded)/bytesPerSecond, 1)
		text += fmt.Sprintf(", %s left", time.Duration(seconds)*time.Second)
	}
	return text
}
