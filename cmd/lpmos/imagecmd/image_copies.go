package imagecmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// copyPatience is how long import --wait goes on while no node gains a chunk.
const copyPatience = 2 * time.Minute

// ShowCopies says where an image is. c may be nil.
func ShowCopies(w io.Writer, c *types.Copies) {
	if c == nil {
		return
	}
	cli.Row(w, "copies", c.Text)
	if c.Problem != "" {
		cli.Row(w, "PROBLEM", c.Problem)
	}
	if c.Wait != "" {
		cli.Row(w, "WARNING", c.Wait)
	}
}

// sayCopies tells whether the other nodes, if there are any, have a new image.
func sayCopies(w io.Writer, img types.Image) {
	c := img.Copies
	if c == nil {
		return
	}
	complete := strings.Join(c.Complete, ", ")
	switch {
	case len(c.Incomplete) > 0:
		_, _ = fmt.Fprintf(cli.Folded(w), "stored only on %s so far, and replicating to %s; keep the source file until lpmos image list shows a second copy\n", complete, strings.Join(c.Incomplete, ", "))
	case len(c.Complete)+len(c.Silent) > 1:
		_, _ = fmt.Fprintf(cli.Folded(w), "complete on %s\n", complete)
	}
	for _, name := range c.Silent {
		_, _ = fmt.Fprintf(cli.Folded(w), "%s is unreachable and will get a copy when it reconnects\n", name)
	}
}

// awaitCopies returns the image once every node that answers has it. progress may be nil.
func awaitCopies(ctx context.Context, c *client.Client, img types.Image, progress io.Writer) (types.Image, error) {
	if progress == nil {
		progress = io.Discard
	}
	defer func() { _, _ = fmt.Fprint(progress, cli.ClearLine) }()
	last, moved := "", time.Now()
	for img.Copies != nil && len(img.Copies.Incomplete) > 0 {
		if img.Copies.Text != last {
			last, moved = img.Copies.Text, time.Now()
			_, _ = fmt.Fprint(progress, cli.ClearLine+"copying: "+last)
		}
		if time.Since(moved) > copyPatience {
			return img, &cli.Hinted{Err: fmt.Errorf("image %s was imported, but replication is stalled: %s", img.Name, last),
				Hint: "run lpmos doctor on " + strings.Join(img.Copies.Incomplete, " and ")}
		}
		select {
		case <-ctx.Done():
			return img, ctx.Err()
		case <-time.After(250 * time.Millisecond):
		}
		now, err := findImage(ctx, c, img.Name)
		if err != nil {
			return img, fmt.Errorf("image %s was imported, but its replication status is unknown: %w", img.Name, err)
		}
		img = now
	}
	return img, nil
}
