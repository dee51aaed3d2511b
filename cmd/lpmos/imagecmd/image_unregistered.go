package imagecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func imageUnregistered(node *cli.Node) *cobra.Command {
	cmd := cli.ListCommand(node, "List stored images that the records do not know", (*client.Client).UnregisteredImages, showUnregistered)
	cmd.Use = "unregistered"
	cmd.Long = "After a restore, a recovery or a start as a new cluster, a node keeps the images and boot profile\n" +
		"files that the cluster's records do not know. Each node lists only its own. They stay until you run\n" +
		"lpmos image register or lpmos image delete --unregistered."
	cmd.Example = "  lpmos image unregistered"
	return cmd
}

func showUnregistered(w io.Writer, all []types.UnregisteredImage) {
	cli.Header(w, "DIGEST", "FORMER NAME", "SIZE", "STORED", "STATE")
	for _, u := range all {
		state := "complete"
		if u.Incomplete {
			state = "incomplete"
		}
		cli.Row(w, fmt.Sprintf("%.12s", u.Digest), u.FormerName, cli.Size(u.SizeBytes), cli.When(u.StoredAt), state)
	}
}

// noteUnregistered writes to standard error, because scripts take each row of the image list for a usable image.
func noteUnregistered(ctx context.Context, cmd *cobra.Command, c *client.Client) {
	all, _ := c.UnregisteredImages(ctx) // it is only a hint
	for _, u := range all {
		_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: unregistered image %.12s (%s, %s) is kept; run lpmos image register %.12[1]s, "+
			"or lpmos image delete --unregistered %.12[1]s\n", u.Digest, cmp.Or(u.FormerName, "name unknown"), cli.Size(u.SizeBytes))
	}
}

func imageRegister(node *cli.Node) *cobra.Command {
	var r types.ImageRegistration
	cmd := &cobra.Command{Use: "register DIGEST", Short: "Make an unregistered image available for installs",
		Args:    cli.Exactly(1, "a digest from lpmos image unregistered"),
		Example: "  lpmos image register 3f9a1c0b77de --name golden --replace",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			img, err := c.RegisterImage(cmd.Context(), args[0], r)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), img, func(w io.Writer) { cli.Row(w, "registered", img.Name, cli.Size(img.SizeBytes), img.Digest) })
		})}
	f := cmd.Flags()
	f.StringVar(&r.Name, "name", "", "name of the image (default: its former name)")
	f.StringVar(&r.OSType, "os", "", "`name` of the operating system, for example debian (default: derived from the name)")
	f.StringVar(&r.OSVersion, "os-version", "", "version of the operating system, for example 12")
	f.BoolVar(&r.Replace, "replace", false, "replace an existing image with that name")
	f.BoolVar(&r.AllowUnencrypted, "allow-unencrypted", false, AllowUnencryptedHelp)
	return cmd
}
