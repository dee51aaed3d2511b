package imagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func imageCatalog(node *cli.Node) *cobra.Command {
	var check, builtin bool
	cmd := &cobra.Command{Use: "catalog [SYSTEM…]", Short: "List the OS images that can be imported by name", Aliases: []string{"catalogue"},
		Long: "Lists the images that lpmos image import and lpmos install --image can download by name, and how each\n" +
			"is verified. Specify names to see details. Upstream servers are contacted only with --check.",
		Example: "  lpmos image catalog\n" +
			"  # Check for newer builds of imported images\n" +
			"  lpmos image catalog --check\n" +
			"  # Create a custom catalog\n" +
			"  lpmos image catalog --builtin > /etc/lpmos/catalog.yaml"}
	list := node.With(func(cmd *cobra.Command, c *client.Client, names []string) error {
		if check {
			return checkCatalog(node, cmd, c, names)
		}
		return listCatalog(node, cmd, c, names)
	})
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if !builtin {
			return list(cmd, names)
		}
		if check || len(names) > 0 {
			return &cli.UsageError{Err: errors.New("--builtin prints the whole catalog and cannot be combined with names or --check")}
		}
		if node.JSON {
			return cli.PrintJSON(cmd.OutOrStdout(), map[string]string{"file": catalog.Builtin})
		}
		_, err := io.WriteString(cmd.OutOrStdout(), catalog.Builtin)
		return err
	}
	cmd.Flags().BoolVar(&check, "check", false, "check upstream for the latest builds of the specified images (default: all imported images)")
	cmd.Flags().BoolVar(&builtin, "builtin", false, "print the built-in catalog file, as a starting point for a custom catalog")
	return cmd
}

func listCatalog(n *cli.Node, cmd *cobra.Command, c *client.Client, names []string) error {
	entries, err := c.Catalog(cmd.Context())
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return n.Print(cmd.OutOrStdout(), entries, func(w io.Writer) { showCatalog(w, entries) })
	}
	for _, name := range names {
		if !slices.ContainsFunc(entries, func(e types.CatalogEntry) bool { return e.Means(name) }) {
			return cli.NotFound("%s not found in the image catalog; see lpmos image catalog", name)
		}
	}
	entries = slices.DeleteFunc(entries, func(e types.CatalogEntry) bool { return !slices.ContainsFunc(names, e.Means) })
	return n.Print(cmd.OutOrStdout(), entries, func(w io.Writer) {
		for i, e := range entries {
			if i > 0 {
				_, _ = fmt.Fprintln(w)
			}
			cli.Row(w, "name", e.Name)
			cli.Row(w, "system", e.Title+", "+e.Arch)
			cli.OptionalRows(w, "variant", e.Variant)
			cli.OptionalRows(w, "note", e.Note)
			cli.Row(w, "from", e.Host)
			cli.Row(w, "verified by", e.Check)
			cli.Row(w, "imported", importedBuilds(e))
		}
	})
}

// showCatalog gives each system one row for all its architectures.
func showCatalog(w io.Writer, entries []types.CatalogEntry) {
	cli.Header(w, "NAME", "SYSTEM", "VARIANT", "ARCH", "VERIFIED BY", "IMPORTED")
	for len(entries) > 0 {
		first := entries[0]
		var archs []string
		var all types.CatalogEntry
		for len(entries) > 0 && entries[0].System == first.System {
			archs, all.Images = append(archs, entries[0].Arch), append(all.Images, entries[0].Images...)
			entries = entries[1:]
		}
		cli.Row(w, first.System, first.Title, first.Variant, strings.Join(archs, ", "), first.Check, importedBuilds(all))
	}
}

func importedBuilds(e types.CatalogEntry) string {
	var builds []string
	for _, img := range e.Images {
		builds = append(builds, img.Name+" ("+img.Build+")")
	}
	return strings.Join(builds, ", ")
}

func checkCatalog(n *cli.Node, cmd *cobra.Command, c *client.Client, names []string) error {
	entries, err := c.CheckCatalog(cmd.Context(), names)
	if err != nil {
		return err
	}
	err = n.Print(cmd.OutOrStdout(), entries, func(w io.Writer) {
		if len(entries) == 0 {
			cli.Row(w, "no images were imported from the catalog; specify a name to look up its latest build")
			return
		}
		cli.Header(w, "NAME", "IMPORTED", "NEWEST", "STATE")
		for _, e := range entries {
			if len(e.Images) == 0 {
				cli.Row(w, e.Name, "", e.Newest, cmp.Or(e.Problem, "not imported"))
			}
			for _, img := range e.Images {
				cli.Row(w, img.Name, img.Build, e.Newest, buildState(e, img))
			}
		}
	})
	if err == nil && slices.ContainsFunc(entries, func(e types.CatalogEntry) bool { return e.Problem != "" }) {
		return &cli.Hinted{Err: errors.New("failed to look up the latest build of some images"), Hint: "to import an image without the catalog, run lpmos image import FILE|URL"}
	}
	return err
}

func buildState(e types.CatalogEntry, img types.CatalogImage) string {
	switch {
	case e.Problem != "":
		return e.Problem
	case !img.Outdated:
		return "up to date"
	case img.Name != e.Name:
		return fmt.Sprintf("a newer build exists: lpmos image import %s --name %s --replace", e.Name, img.Name)
	}
	return fmt.Sprintf("a newer build exists: lpmos image import %s --replace", e.Name)
}

// mayBeInCatalog reports whether an argument can only be meant as a system's name. A file wins, and so does
// a checksum, which is given for a file. A folder does not: many keep their Talos files in one named talos.
func (in *Importing) mayBeInCatalog(from string) bool {
	hasChecksum := in.sums != "" || in.Order.SHA256 != "" || in.Order.SHA512 != ""
	if hasChecksum || !plain.ValidName(from) {
		return false
	}
	info, err := os.Stat(from)
	return errors.Is(err, fs.ErrNotExist) || (err == nil && info.IsDir())
}

// findEntry returns nil if the catalogue does not have the name.
func findEntry(ctx context.Context, c *client.Client, name, arch string) (*types.CatalogEntry, error) {
	entries, err := c.Catalog(ctx)
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(e types.CatalogEntry) bool { return !e.Means(name) })
	for _, e := range entries {
		if arch == "" || e.Arch == arch {
			return &e, nil
		}
	}
	if len(entries) > 0 {
		return nil, &cli.UsageError{Err: fmt.Errorf("%s is not available for %q in the image catalog; see lpmos image catalog", name, arch)}
	}
	return nil, nil
}

func HasStatus(err error, status int) bool {
	var refused *client.Error
	return errors.As(err, &refused) && refused.Status == status
}

// FromCatalog has the node import an entry, and shows the progress.
func (in *Importing) FromCatalog(ctx context.Context, c *client.Client, e types.CatalogEntry) (types.Image, error) {
	in.Order.Name = cmp.Or(in.Order.Name, e.Name)
	defer in.showFetching(ctx, c)()
	done, err := c.ImportFromCatalog(ctx, types.CatalogOrder{Entry: e.Name, Name: in.Order.Name,
		OSType: in.Order.OSType, OSVersion: in.Order.OSVersion, Build: in.build, Replace: in.Order.Replace,
		AllowUnencrypted: in.Order.AllowUnencrypted})
	in.upToDate = !done.Fetched
	return done.Image, err
}

// ReplaceFromCatalog is FromCatalog even if the node has an image of that name. An empty build means the newest.
func (in *Importing) ReplaceFromCatalog(ctx context.Context, c *client.Client, e types.CatalogEntry, build string) (types.Image, error) {
	in.Order.Replace = true
	in.build = build
	return in.FromCatalog(ctx, c, e)
}

// ShowOrigin says what is known of an image from the catalogue.
func ShowOrigin(w io.Writer, o *fleet.ImageOrigin) {
	if o == nil {
		return
	}
	cli.Row(w, "build", o.Build+" of "+o.Entry)
	cli.Row(w, "verified", o.Verified)
	cli.Row(w, "not verified", o.Unverified)
}
