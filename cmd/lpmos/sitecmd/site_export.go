package sitecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/site"
)

func ExportCommand(node *cli.Node) *cobra.Command {
	var dir string
	var schema bool
	cmd := &cobra.Command{Use: "export", Short: "Export the site configuration as YAML", Args: cobra.NoArgs,
		Long: "Prints the policy, images, presets, profiles, expectations, network settings, BMC networks, webhooks, machines " +
			"and pools as a single YAML file for lpmos apply or version control. Requires the admin role.\n\n" +
			"The YAML refers to files in secrets/ instead of containing user data, network files, kernel arguments, scripts and " +
			"answer files. With --dir, they are written there, and git ignores them. It also refers to BMC passwords, webhook URLs " +
			"and webhook secrets, which are never exported.",
		Example: "  lpmos export > site.yaml\n" +
			"  # Include the files in secrets/, uploaded images and boot profile files\n" +
			"  lpmos export --dir site\n" +
			"  # Export a schema for validation and autocompletion in your editor\n" +
			"  lpmos export --schema > site.schema.json"}
	export := node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		text, err := c.ExportSite(cmd.Context())
		if err != nil {
			return err
		}
		exported, err := site.Parse(site.Input{Name: filepath.Join(dir, siteFileName), Data: text})
		if err != nil && dir == "" && !node.JSON { // the export can still be split or fixed by hand
			_, _ = fmt.Fprintf(cli.Notes(cmd), "warning: lpmos apply will reject this export: %v\n", err)
			_, err = cmd.OutOrStdout().Write(text)
			return err
		}
		if err != nil {
			return fmt.Errorf("cannot read the node's export: %w", err)
		}
		if dir != "" {
			if err := saveSite(cmd.Context(), c, dir, text, &exported.Site); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "exported", filepath.Join(dir, siteFileName))
		}
		warnOfUploads(cmd.ErrOrStderr(), &exported.Site)
		if node.JSON {
			return cli.PrintJSON(cmd.OutOrStdout(), exported.Site)
		}
		_, err = cmd.OutOrStdout().Write(text)
		return err
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !schema {
			return export(cmd, args)
		}
		if dir != "" {
			return &cli.UsageError{Err: errors.New("specify either --schema or --dir, not both")}
		}
		_, err := cmd.OutOrStdout().Write(site.Schema())
		return err
	}
	cmd.Flags().StringVar(&dir, "dir", "", "write site.yaml, secrets/ and uploaded files to this `directory`")
	cmd.Flags().BoolVar(&schema, "schema", false, "print the JSON Schema for site files instead of exporting; no node is required")
	return cmd
}

const siteFileName = "site.yaml"

func warnOfUploads(w io.Writer, s *site.Site) {
	var owners []string
	for _, img := range s.Images {
		if img.File != "" {
			owners = append(owners, "image "+img.Name)
		}
	}
	for _, p := range s.Presets {
		if p.UserDataFrom != nil || p.NetworkConfigFrom != nil {
			owners = append(owners, "preset "+p.Name)
		}
	}
	for _, p := range s.Profiles {
		if len(p.AllFiles())+len(p.Answers) > 0 || p.ArgsFrom != nil || p.ScriptFrom != nil {
			owners = append(owners, "profile "+p.Name)
		}
	}
	if len(owners) > 0 {
		_, _ = fmt.Fprintf(cli.Folded(w), "note: applying this export to another cluster also requires the files of %s; use --dir to include them\n", strings.Join(owners, ", "))
	}
}

// saveSite writes the site last, so that a complete one never names a file that is missing.
func saveSite(ctx context.Context, c *client.Client, dir string, text []byte, s *site.Site) error {
	root, err := openSiteDir(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	for _, img := range s.Images {
		if img.File == "" {
			continue
		}
		if err := saveStored(ctx, c, root, img.File, img.Digest, 0); err != nil {
			return fmt.Errorf("failed to save image %s: %w", img.Name, err)
		}
	}
	for _, p := range s.Presets {
		stored, err := c.Preset(ctx, p.Name)
		if err != nil {
			return err
		}
		if err := saveSecret(root, p.UserDataFrom, stored.UserData); err != nil {
			return fmt.Errorf("failed to save the user data of preset %s: %w", p.Name, err)
		}
		if err := saveSecret(root, p.NetworkConfigFrom, stored.NetworkConfig); err != nil {
			return fmt.Errorf("failed to save the network file of preset %s: %w", p.Name, err)
		}
	}
	for _, p := range s.Profiles {
		stored, err := c.Profile(ctx, p.Name)
		if err != nil {
			return err
		}
		if err := errors.Join(saveSecret(root, p.ArgsFrom, stored.Args), saveSecret(root, p.ScriptFrom, stored.Script)); err != nil {
			return fmt.Errorf("failed to save the arguments or script of profile %s: %w", p.Name, err)
		}
		answers := map[string]string{}
		for _, a := range stored.Answers {
			answers[a.Name] = a.Text
		}
		for _, a := range p.Answers {
			if err := saveSecret(root, a.TextFrom, answers[a.Name]); err != nil {
				return fmt.Errorf("failed to save answer file %s of profile %s: %w", a.Name, p.Name, err)
			}
		}
		sizes := map[string]uint64{}
		for _, f := range (&fleet.Profile{Kernel: stored.Kernel, Initrds: stored.Initrds, BIOS: stored.BIOS, UEFI: stored.UEFI, Files: stored.Files}).AllFiles() {
			sizes[f.Name] = f.SizeBytes
		}
		for _, f := range p.AllFiles() {
			if err := saveStored(ctx, c, root, f.File.File, f.Digest, int64(sizes[f.StoredName()])); err != nil {
				return fmt.Errorf("failed to save file %s of profile %s: %w", f.StoredName(), p.Name, err)
			}
		}
	}
	return root.WriteFile(siteFileName, text, 0o600)
}

// openSiteDir keeps the paths that a node sends within the directory.
func openSiteDir(dir string) (*os.Root, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return os.OpenRoot(dir)
}

// saveStored copies from the node's store, with holes for zeros. A size of 0 stands for a whole disk.
func saveStored(ctx context.Context, c *client.Client, root *os.Root, name, digest string, size int64) error {
	remote, err := images.OpenRemote(digest, func(path string) (io.ReadCloser, error) { return c.ImageData(ctx, path) })
	if err != nil {
		return err
	}
	if size == 0 {
		size = remote.Size()
	}
	if err := root.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return atomicfile.WriteIn(root, name, 0o600, func(f *os.File) error { return copyHeld(f, remote, size) })
}

func copyHeld(to *os.File, from *images.Remote, size int64) error {
	buf := make([]byte, wire.ChunkBytes)
	for at := int64(0); at < size; at += wire.ChunkBytes {
		chunk := buf[:min(wire.ChunkBytes, size-at)]
		held, err := from.Read(chunk, at)
		if err == nil && held {
			_, err = to.WriteAt(chunk, at)
		}
		if err != nil {
			return err
		}
	}
	return to.Truncate(size)
}
