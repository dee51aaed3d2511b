//go:build linux

package labcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/scenario"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// runScenario runs a rack, and prints the timings if it was to end when its machines are up.
func runScenario(ctx context.Context, rack lab.Options, s scenario.Options) error {
	timings, err := scenario.Run(ctx, rack, s)
	var power *scenario.PowerError
	if errors.As(err, &power) {
		return &cli.Hinted{Err: err, Hint: power.Hint}
	}
	if err != nil || !s.UntilUp {
		return err
	}
	return cli.Table(s.Out, func(w io.Writer) {
		cli.Row(w)
		cli.Row(w, "machine", "power-on to agent", "approve to installed", "approve to login", "hostname")
		for _, t := range timings {
			cli.Row(w, t.Machine, seconds(t.PowerOnToAgent), seconds(t.ApproveToInstalled), seconds(t.ApproveToLogin), t.Hostname)
		}
	})
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// labCommands lends a scenario what it shares with "image import" and the commands that watch.
type labCommands struct{}

func (labCommands) Import(ctx context.Context, node *client.Client, image scenario.Image) (types.Image, error) {
	return (&imagecmd.Importing{Order: types.ImageOrder{Name: image.Name, Replace: true}}).Run(ctx, node, image.File)
}

func (labCommands) Follow(ctx context.Context, node *client.Client, reach func(types.Member) *client.Client, f func(client.Update) error) error {
	return cli.FollowFleet(ctx, &cli.Ring{Named: node, Reach: reach}, f)
}

func (labCommands) Hardware(s types.Summary) string { return installcmd.Hardware(s) }
