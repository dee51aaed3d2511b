package installcmd

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// provideImage puts the image that a name means into the request, and fetches it if the node lacks it.
// A dry run only says that it would, and has to end there.
func provideImage(n *cli.Node, cmd *cobra.Command, c *client.Client, name string, req *types.BatchRequest, prepare *preparer) (wouldFetch bool, err error) {
	if n.Standalone {
		source, err := findImageSource(n, cmd, c, name)
		if err != nil {
			return false, err
		}
		return false, source.provide(cmd.Context(), req, prepare.checkHost)
	}
	choice, err := chooseImage(cmd, c, name, *req)
	if err != nil {
		return false, err
	}
	req.Settings.Image = choice.Image
	if choice.Fetch == nil {
		return false, nil
	}
	if err := prepare.checkHost(choice.Fetch.Arch); err != nil {
		return false, err
	}
	if prepare.dryRun {
		n.OfferCommand(cmd) // no disk was shown, so it has to ask
		return true, sayWouldFetch(n, cmd, choice)
	}
	return false, fetchForInstall(n, cmd, c, *choice.Fetch)
}

// chooseImage asks the node which image a name means for the machines of an install. Where the catalogue
// cannot help, the name stays, and the review says what is wrong with it.
func chooseImage(cmd *cobra.Command, c *client.Client, name string, req types.BatchRequest) (types.ImageChoice, error) {
	unchanged := types.ImageChoice{Image: name}
	if name == "" {
		return unchanged, nil
	}
	choice, err := c.ChooseImage(cmd.Context(), types.ImageQuestion{Selection: req.Selection, Name: name, Arrivals: req.Arrivals > 0})
	switch {
	case imagecmd.HasStatus(err, http.StatusNotFound): // an unknown machine
		return unchanged, nil
	case imagecmd.HasStatus(err, http.StatusConflict): // a mistake in the site's file
		cli.Row(cmd.ErrOrStderr(), "warning: "+err.Error())
		return unchanged, nil
	case err != nil || choice.Fetch == nil:
		return choice, err
	}
	// Other mistakes should not take a download to come to light.
	req.Settings.Image = choice.Image
	if _, err := c.PlanBatch(cmd.Context(), req); err != nil && !blamesImage(err) {
		return choice, err
	}
	return choice, nil
}

func blamesImage(err error) bool {
	var refused *client.Error
	return errors.As(err, &refused) && slices.ContainsFunc(refused.Errors, func(f types.FieldError) bool { return f.Location == "body.settings.image" })
}

// fetchForInstall imports an entry, and tells of it beside the review.
func fetchForInstall(n *cli.Node, cmd *cobra.Command, c *client.Client, e types.CatalogEntry) error {
	var in imagecmd.Importing
	notes := io.Discard
	if !n.JSON {
		notes = cmd.ErrOrStderr()
		in.Progress = cli.Terminal(notes)
		in.Notes = notes
	}
	cli.Row(notes, "downloading "+describeEntry(e))
	img, err := in.FromCatalog(cmd.Context(), c, e)
	if err != nil {
		return err
	}
	return cli.Table(notes, func(w io.Writer) {
		cli.Row(w, "imported", img.Name+", "+cli.Size(img.SizeBytes))
		imagecmd.ShowOrigin(w, img.Origin)
		_, _ = fmt.Fprintln(w)
	})
}

// sayWouldFetch is the dry run of an install whose image is missing: without it there are no plans.
func sayWouldFetch(n *cli.Node, cmd *cobra.Command, choice types.ImageChoice) error {
	return n.Print(cmd.OutOrStdout(), choice, func(w io.Writer) {
		cli.Row(w, fmt.Sprintf("dry run: this would download %s (verified by: %s), then show the review", describeEntry(*choice.Fetch), choice.Fetch.Check))
		cli.Row(w, "to see the review first, run: lpmos image import "+choice.Image)
	})
}

func describeEntry(e types.CatalogEntry) string {
	return fmt.Sprintf("the latest %s for %s from %s", e.Title, e.Arch, e.Host)
}
