package main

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
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func imageCommand(node *nodeFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "image", Short: "Import and list the systems that can be installed",
		Long: "An image is a disk with an operating system on it, such as a distribution's cloud image. An install\n" +
			"copies it to a machine's disk.",
		Example: "  # See which systems can be fetched by name, and fetch one\n" +
			"  lpmos image catalog\n" +
			"  lpmos image import debian-13"}
	list := listCommand(node, "List images", (*client.Client).Images, func(w io.Writer, all []types.Image) {
		header(w, "NAME", "SYSTEM", "SIZE", "ARCH", "BOOTS ON", "USED BY", "IMPORTED", "COPIES")
		for _, i := range all {
			row(w, i.Name, view.SystemOfImage(i), size(i.SizeBytes), i.Arch, firmwareOf(i), i.UsedBy, when(i.CreatedAt), cmp.Or(i.Copies, &types.Copies{}).Text)
		}
		for _, i := range all {
			if i.Copies != nil && i.Copies.Problem != "" {
				fmt.Fprintln(w, "PROBLEM:", i.Copies.Problem)
			}
		}
	})
	show := &cobra.Command{Use: "show NAME", Short: "Show what is on an image", Args: exactly(1, "an image's name"),
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			img, err := findImage(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), img, func(w io.Writer) { showImage(w, img) })
		})}
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete an image that no open task uses", Args: exactly(1, "an image's name"),
		Example: "  lpmos image delete debian-12",
		RunE:    node.with(node.deleteImage)}
	cmd.AddCommand(list, show, imageCatalog(node), imageImport(node), remove)
	return cmd
}

func imageImport(node *nodeFlags) *cobra.Command {
	var in importing
	var wait bool
	cmd := &cobra.Command{Use: "import FILE|URL|NAME", Short: "Import an image from the catalogue, a file or a URL", Args: exactly(1, "a file, an http(s) URL, or - for standard input, or a name from lpmos image catalog"),
		Long: "Imports a disk image as its publisher offers it. The argument is one of:\n\n" +
			"  NAME  a system from lpmos image catalog; its newest build is fetched and verified. If a file has that name, the file is taken\n" +
			"  FILE  a file on this host, or - for standard input\n" +
			"  URL   an address that the node downloads\n\n" +
			"A file or a URL replaces an image of the same name. A system from the catalogue does so only with\n" +
			"--replace.\n\n" +
			"A checksum list (--sums) shows that the image arrived as its publisher listed it. If the list comes\n" +
			"from the same server as the image, whoever can change one can change the other. To rule that out,\n" +
			"check the list's signature yourself and give the list as a file.",
		Example: "  lpmos image import debian-13\n" +
			"  # A file, verified against its publisher's list\n" +
			"  lpmos image import Rocky-9-GenericCloud-Base.latest.x86_64.qcow2 --sums CHECKSUM\n" +
			"  # A URL, verified against the list beside it\n" +
			"  lpmos image import https://example.org/images/web-2027.01.qcow2 --name web --sums auto",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			in.stdin = cmd.InOrStdin()
			if !node.json {
				in.notes, in.progress = cmd.ErrOrStderr(), terminal(cmd.ErrOrStderr())
			}
			img, err := in.run(cmd.Context(), c, args[0])
			if err == nil && wait {
				img, err = awaitCopies(cmd.Context(), c, img, in.progress)
			}
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), img, func(w io.Writer) {
				switch {
				case img.Origin == nil:
					row(w, "imported", img.Name, size(img.SizeBytes), "stored "+size(img.StoredBytes), img.Digest)
				case in.upToDate:
					row(w, "up to date", img.Name+"; nothing was fetched but the index")
				default:
					row(w, "imported", img.Name+", "+size(img.SizeBytes))
				}
				showOrigin(w, img.Origin)
				sayCopies(w, img)
			})
		})}
	f := cmd.Flags()
	f.StringVar(&in.order.Name, "name", "", "name of the image (default: derived from the file name)")
	f.StringVar(&in.order.OSType, "os", "", "`name` of the operating system, for example debian (default: derived from the name)")
	f.StringVar(&in.order.OSVersion, "os-version", "", "version of the operating system, for example 12")
	f.StringVar(&in.order.SHA256, "sha256", "", "refuse it unless the file, or the disk in it, has this SHA-256 `sum`")
	f.StringVar(&in.order.SHA512, "sha512", "", "refuse it unless the file has this SHA-512 `sum`")
	f.StringVar(&in.arch, "arch", "", "for a name from the catalogue: amd64 (the default) or arm64")
	f.BoolVar(&in.replace, "replace", false, "for a name from the catalogue: replace the image that is there")
	f.BoolVar(&wait, "wait", false, "return only when every node that answers has a copy")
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
	return types.Image{}, &client.Error{Problem: *types.NewProblem(http.StatusNotFound, fmt.Sprintf("there is no image %s; see lpmos image list", name))}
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

func showImage(w io.Writer, i types.Image) {
	row(w, "name", i.Name)
	row(w, "system", view.SystemOfImage(i))
	row(w, "known as", joinWords(i.OSType, i.OSVersion))
	row(w, "size", fmt.Sprintf("%s, stored in %s", size(i.SizeBytes), size(i.StoredBytes)))
	row(w, "architecture", i.Arch)
	row(w, "boots on", firmwareOf(i))
	if i.SectorBytes > 0 {
		row(w, "made for", fmt.Sprintf("disks with %d-byte sectors", i.SectorBytes))
	}
	optionalRows(w, "configured by", i.Setup)
	optionalRows(w, "log in as", i.Login)
	optionalRows(w, "mirror", i.Mirror)
	optionalRows(w, "data tools", toolsOf(i))
	optionalRows(w, "fast boot", i.FastBoot)
	if i.Facts != nil {
		showFacts(w, i.Facts)
	}
	showCopies(w, i.Copies)
	row(w, "used by", i.UsedBy)
	row(w, "source", i.Source)
	showOrigin(w, i.Origin)
	row(w, "imported", when(i.CreatedAt))
	row(w, "digest", i.Digest)
}

func showFacts(w io.Writer, f *wire.ImageFacts) {
	for _, p := range f.Partitions {
		what := []string{size(p.SizeBytes), p.Type, p.Filesystem, p.Label, p.FSLabel}
		for _, m := range f.Mounts {
			if m.Partition == p.Number {
				what = append(what, "at "+m.Path)
			}
		}
		if p.Number == f.Root || p.Number == f.Var {
			what = append(what, "(grows to the end of the disk)")
		}
		row(w, fmt.Sprintf("partition %d", p.Number), strings.Join(slices.DeleteFunc(what, func(s string) bool { return s == "" }), " "))
	}
	if f.Fixed != "" {
		row(w, "does not grow", f.Fixed)
	}
	if f.NoSeed != "" {
		row(w, "no first-boot data", f.NoSeed)
	}
	if f.Kernel != "" {
		row(w, "kernel", f.Kernel)
	}
	if len(f.Lacks) > 0 {
		row(w, "lacks drivers", strings.Join(f.Lacks, ", "))
	}
	if f.Unchecked != "" {
		row(w, "drivers", "not checked: "+f.Unchecked)
	}
}
