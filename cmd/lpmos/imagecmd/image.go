package imagecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func ImageCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "image", Short: "Import and manage OS images",
		Long: "An image is a disk image with an installed OS, such as a distribution's cloud image. An install\n" +
			"copies it to a machine's disk.",
		Example: "  # Browse the image catalog and import an image\n" +
			"  lpmos image catalog\n" +
			"  lpmos image import debian-13"}
	fetch := func(c *client.Client, ctx context.Context) ([]types.Image, error) {
		all, err := c.Images(ctx)
		if err == nil && !node.JSON {
			noteUnregistered(ctx, cmd, c)
		}
		return all, err
	}
	list := cli.ListCommand(node, "List images", fetch, func(w io.Writer, all []types.Image) {
		cli.Header(w, "NAME", "SYSTEM", "SIZE", "ARCH", "BOOTS ON", "USED BY", "IMPORTED", "COPIES")
		for _, i := range all {
			used := usedBy(i)
			if i.OlderBuilds > 0 && !cli.ForPerson(w) { // programs read a number there
				used = fmt.Sprint(i.UsedBy)
				_, _ = fmt.Fprintf(cli.Notes(cmd), "image %s is used by %s; see lpmos machine list is:old-image\n", i.Name, usedBy(i))
			}
			cli.Row(w, i.Name, i.System(), cli.Size(i.SizeBytes), i.Arch, firmwareOf(i), used, cli.When(i.CreatedAt), cmp.Or(i.Copies, &types.Copies{}).Text)
		}
		for _, i := range all {
			if i.Copies != nil && i.Copies.Problem != "" {
				_, _ = fmt.Fprintln(cli.Folded(w), "PROBLEM:", i.Copies.Problem)
			}
		}
	})
	show := &cobra.Command{Use: "show NAME", Short: "Show image details", Args: cli.Exactly(1, "an image name"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			img, err := findImage(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), img, func(w io.Writer) { showImage(w, img) })
		})}
	var unregistered bool
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete an image, unless an open task uses it", Args: cli.Exactly(1, "an image name"),
		Example: "  lpmos image delete debian-12",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if !unregistered {
				return deleteImage(node, cmd, c, args)
			}
			if err := c.DeleteUnregisteredImage(cmd.Context(), args[0]); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "deleted", args[0])
		})}
	remove.Flags().BoolVar(&unregistered, "unregistered", false, "delete an unregistered image, specified by its digest")
	cmd.AddCommand(list, show, imageFits(node), imageCatalog(node), imageImport(node), remove, imageUnregistered(node), imageRegister(node))
	return cmd
}

func imageImport(node *cli.Node) *cobra.Command {
	var in Importing
	var wait bool
	cmd := &cobra.Command{Use: "import FILE|URL|NAME", Short: "Import an image from the catalog, a file or a URL", Args: cli.Exactly(1, "a name from lpmos image catalog, a file, an http(s) URL, or - for standard input"),
		Long: "Imports a disk image in the format it is distributed in. The argument is one of:\n\n" +
			"  NAME  an entry in lpmos image catalog; the latest build is downloaded and verified. A local file with the same name takes precedence\n" +
			"  FILE  a file on this host, or - for standard input\n" +
			"  URL   a URL for the node to download\n\n" +
			"If a different image already has the name, the import fails unless you specify --replace.\n\n" +
			"A checksum list (--sums) verifies that the download is intact. If the list is on the same server as\n" +
			"the image, an attacker who controls that server can modify both. To rule that out,\n" +
			"verify the list's signature yourself and pass the list as a local file.",
		Example: "  lpmos image import debian-13\n" +
			"  # Import a file and verify it against the upstream checksum list\n" +
			"  lpmos image import Rocky-9-GenericCloud-Base.latest.x86_64.qcow2 --sums CHECKSUM\n" +
			"  # Import from a URL, using the checksum list in the same directory\n" +
			"  lpmos image import https://example.org/images/web-2027.01.qcow2 --name web --sums auto",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			in.stdin = cmd.InOrStdin()
			if !node.JSON {
				in.Progress = cli.Terminal(cmd.ErrOrStderr())
				in.Notes = cmd.ErrOrStderr()
			}
			img, err := in.Run(cmd.Context(), c, args[0])
			if err == nil && wait {
				img, err = awaitCopies(cmd.Context(), c, img, in.Progress)
			}
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), img, func(w io.Writer) {
				switch {
				case img.Origin == nil:
					cli.Row(w, "imported", img.Name, cli.Size(img.SizeBytes), "stored "+cli.Size(img.StoredBytes), img.Digest)
				case in.upToDate:
					cli.Row(w, "up to date", img.Name+"; only the index was downloaded")
				default:
					cli.Row(w, "imported", img.Name+", "+cli.Size(img.SizeBytes))
				}
				ShowOrigin(w, img.Origin)
				sayCopies(w, img)
			})
		})}
	f := cmd.Flags()
	f.StringVar(&in.Order.Name, "name", "", "name of the image (default: derived from the file name)")
	f.StringVar(&in.Order.OSType, "os", "", "`name` of the operating system, for example debian (default: derived from the name)")
	f.StringVar(&in.Order.OSVersion, "os-version", "", "version of the operating system, for example 12")
	f.StringVar(&in.Order.SHA256, "sha256", "", "expected SHA-256 `checksum` of the file, or of the raw disk inside it")
	f.StringVar(&in.Order.SHA512, "sha512", "", "expected SHA-512 `checksum` of the file")
	f.StringVar(&in.arch, "arch", "", "architecture of a catalog image: amd64 (the default) or arm64")
	f.BoolVar(&in.Order.Replace, "replace", false, replaceHelp)
	f.BoolVar(&in.Order.AllowUnencrypted, "allow-unencrypted", false, AllowUnencryptedHelp)
	f.BoolVar(&wait, "wait", false, "wait until every reachable node has a copy")
	f.StringVar(&in.sums, "sums", "", "verify the file against this checksum `list`: a file, an https URL, or auto for the list next to the image")
	return cmd
}

// findImage looks up an image by name.
func findImage(ctx context.Context, c *client.Client, name string) (types.Image, error) {
	all, err := c.Images(ctx)
	if err != nil {
		return types.Image{}, err
	}
	for _, img := range all {
		if img.Name == name {
			return img, nil
		}
	}
	return types.Image{}, &client.Error{Problem: *types.NewProblem(http.StatusNotFound, fmt.Sprintf("image %s not found; see lpmos image list", name))}
}

// firmwareOf lists the firmware that can boot an image; empty if it was not inspected.
func firmwareOf(i types.Image) string {
	switch f := i.Facts; {
	case f == nil:
		return ""
	case f.BIOS && f.UEFI:
		return "BIOS, UEFI"
	case f.BIOS:
		return "BIOS"
	case f.UEFI:
		return "UEFI"
	}
	return "no firmware"
}

// toolsOf lists the programs for data disks that an image has.
func toolsOf(i types.Image) string {
	if i.Facts == nil {
		return ""
	}
	var names []string
	for _, tool := range i.Facts.Tools {
		names = append(names, string(tool))
	}
	return strings.Join(names, ", ")
}

func networkOf(i types.Image) string {
	if i.Facts == nil || i.Facts.Network == nil {
		return ""
	}
	text := string(i.Facts.Network.Backend)
	if missing := i.Facts.Network.MissingPackages; len(missing) > 0 {
		text += ", without " + strings.Join(missing, ", ")
	}
	return text
}

func showImage(w io.Writer, i types.Image) {
	cli.Row(w, "name", i.Name)
	cli.Row(w, "system", i.System())
	cli.Row(w, "known as", cli.JoinWords(i.OSType, i.OSVersion))
	cli.Row(w, "size", fmt.Sprintf("%s, stored in %s", cli.Size(i.SizeBytes), cli.Size(i.StoredBytes)))
	cli.Row(w, "architecture", i.Arch)
	cli.Row(w, "boots on", firmwareOf(i))
	if i.SectorBytes > 0 {
		cli.Row(w, "made for", fmt.Sprintf("disks with %d-byte sectors", i.SectorBytes))
	}
	cli.OptionalRows(w, "configured by", i.Setup)
	cli.OptionalRows(w, "log in as", i.Login)
	cli.OptionalRows(w, "network", networkOf(i))
	cli.OptionalRows(w, "mirror", i.Mirror)
	if wire.AsksForEncryption(i.Facts) {
		cli.Row(w, "encryption", "installs encrypted (LUKS2), and requires a TPM 2.0")
	}
	cli.OptionalRows(w, "data tools", toolsOf(i))
	cli.OptionalRows(w, "fast boot", i.FastBoot)
	if i.Facts != nil {
		showFacts(w, i.Facts)
	}
	cli.OptionalRows(w, "lacks firmware", strings.Join(i.LacksFirmware, ", "))
	cli.OptionalRows(w, "processor", i.Processor)
	ShowCopies(w, i.Copies)
	cli.Row(w, "used by", usedBy(i))
	cli.Row(w, "source", i.Source)
	ShowOrigin(w, i.Origin)
	cli.Row(w, "imported", cli.When(i.CreatedAt))
	cli.Row(w, "digest", i.Digest)
}

func showFacts(w io.Writer, f *wire.ImageFacts) {
	for _, p := range f.Partitions {
		what := []string{cli.Size(p.SizeBytes), p.Type, p.Filesystem, p.Label, p.FSLabel}
		for _, m := range f.Mounts {
			if m.Partition == p.Number {
				what = append(what, "at "+m.Path)
			}
		}
		if p.Number == f.Root || p.Number == f.Var {
			what = append(what, "(grows to the end of the disk)")
		}
		cli.Row(w, fmt.Sprintf("partition %d", p.Number), strings.Join(slices.DeleteFunc(what, func(s string) bool { return s == "" }), " "))
	}
	showPrepared(w, f.PrepareRuns)
	if f.Fixed != "" {
		cli.Row(w, "does not grow", f.Fixed)
	}
	if f.NoSeed != "" {
		cli.Row(w, "no first-boot data", f.NoSeed)
	}
	if f.Kernel != "" {
		cli.Row(w, "kernel", f.Kernel)
	}
	if len(f.Lacks) > 0 {
		cli.Row(w, "lacks drivers", strings.Join(f.Lacks, ", "))
	}
	if f.Unchecked != "" {
		cli.Row(w, "drivers", "not checked: "+f.Unchecked)
	}
}

// showPrepared lists the runs of lpmos image prepare, oldest first, with a flag on each line.
func showPrepared(w io.Writer, runs []wire.PrepareRun) {
	for _, run := range runs {
		lines := slices.Clone(run.Options)
		if run.Script != "" {
			lines = append(lines, fmt.Sprintf("--run %s (SHA-256 %s)", run.Script, run.ScriptSHA256))
		}
		cli.OptionalRows(w, "prepared with", strings.Join(lines, "\n"))
	}
}

// deleteImage deletes an image, and names the presets and machines whose settings name it.
func deleteImage(n *cli.Node, cmd *cobra.Command, c *client.Client, args []string) error {
	name := args[0]
	presets, err := c.Presets(cmd.Context())
	if err != nil {
		return err
	}
	machines, err := c.SelectMachines(cmd.Context(), "*")
	if err != nil {
		return err
	}
	if err := c.DeleteImage(cmd.Context(), name); err != nil {
		return err
	}
	for _, p := range presets {
		if p.Image == name {
			cli.Row(cmd.ErrOrStderr(), "WARNING: preset "+p.Name+" uses this image; to choose another image, run lpmos preset set "+p.Name+" --image NAME")
		}
	}
	var installed []string
	for _, m := range machines {
		if m.Installed != nil && m.Installed.Image == name && m.Preset == "" {
			installed = append(installed, m.Name)
		}
	}
	if len(installed) > 0 {
		cli.Row(cmd.ErrOrStderr(), "WARNING: these machines were installed from this image, so reinstalling them requires --image: "+strings.Join(installed, ", "))
	}
	return n.Done(cmd.OutOrStdout(), "deleted", name)
}

func usedBy(i types.Image) string {
	if i.OlderBuilds == 0 {
		return fmt.Sprint(i.UsedBy)
	}
	return fmt.Sprintf("%d (%d on an older build)", i.UsedBy, i.OlderBuilds)
}
