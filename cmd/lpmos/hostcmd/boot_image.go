//go:build linux

package hostcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/bootimage/builder"
)

func BootImageCommand(node *cli.Node) *cobra.Command {
	var dir string
	cmd := &cobra.Command{Use: "boot-image", Short: "Manage the agent boot image (on the node's host)",
		Long: "Machines run the boot image during inventory and installation. It contains the agent, a kernel,\n" +
			"drivers and bootloaders. To manage installable OS images, use lpmos image instead.\n\n" +
			"Packages and make build embed the boot image in the binary. With go install, it is stored in the\n" +
			"data directory. The boot image is loaded at startup, so restart the node after changing it.",
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) (err error) {
			if cmd.Flags().Changed("node") {
				return &cli.UsageError{Err: errors.New("lpmos boot-image works on local files and does not support --node; run it on the node's host")}
			}
			if builtIn, _ := cmd.Flags().GetBool("built-in"); dir == "" && !builtIn && !cmd.HasSubCommands() {
				dir, err = config.DataDir(cli.ConfigFile(cmd), os.Getenv)
			}
			return err
		}}
	cmd.PersistentFlags().StringVar(&dir, "data-dir", "", "the node's data `DIRECTORY` (default: data_dir from the configuration)")
	show := func(cmd *cobra.Command, _ []string) error { return showBootImage(cmd, node, dir) }
	stored := func(cmd *cobra.Command, err error) error {
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(cli.Notes(cmd), "Saved in %s. If the node is running, restart it.\n", bootImageIn(dir))
		return show(cmd, nil)
	}
	cmd.AddCommand(bootImageExport(node, &dir),
		&cobra.Command{Use: "show", Short: "Verify the boot image and list its files and source packages", Args: cobra.NoArgs, RunE: show},
		bootImageBuild(&dir, stored),
		&cobra.Command{Use: "import FILE", Short: "Import a boot image from a release or an export",
			Long: "Verifies the file's checksums and copies it into the data directory.\n\n" +
				"These checksums detect corruption, but not tampering. Machines run the boot image as root, so verify\n" +
				"the file against the release's SHA-256 checksums first.",
			Args:    cli.Exactly(1, "the file to import, such as lpmos-boot-image_VERSION.zip"),
			Example: "  sudo lpmos boot-image import lpmos-boot-image_1.2.3.zip",
			RunE:    func(cmd *cobra.Command, args []string) error { return stored(cmd, importBootImage(dir, args[0])) }})
	return cmd
}

func bootImageBuild(dataDir *string, stored func(*cobra.Command, error) error) *cobra.Command {
	var more builder.Additions
	cmd := &cobra.Command{Use: "build", Short: "Build the boot image from Debian packages", Args: cobra.NoArgs,
		Long: "Builds the boot image on this host. Requires Debian 12 and Go. The kernel, firmware and bootloaders\n" +
			"are downloaded with apt but not installed. The agent is compiled from source code embedded in this\n" +
			"program.\n\n" +
			"Each build starts from scratch. To keep earlier additions, specify the same flags again.",
		Example: "  # Add a driver and a firmware package\n" +
			"  sudo lpmos boot-image build --module sym53c8xx --firmware firmware-realtek\n" +
			"  # Use a custom kernel and driver\n" +
			"  sudo lpmos boot-image build --kernel ./linux-image-6.16.3_amd64.deb --module ./ixgbe.ko",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkSBATDates(more.SBATLevels); err != nil {
				return err
			}
			return stored(cmd, buildBootImage(cmd.Context(), *dataDir, more, linesTo(cmd.ErrOrStderr())))
		}}
	cmd.Flags().StringArrayVar(&more.Kernels, "kernel", nil, "use the kernel from this apt `PACKAGE` or .deb file; repeat for each package of a split kernel, and for each architecture")
	cmd.Flags().StringArrayVar(&more.Modules, "module", nil, "add a driver by kernel module `NAME` or from a .ko file; may be repeated")
	cmd.Flags().StringArrayVar(&more.Firmware, "firmware", nil, "add the firmware that the drivers require from a `PACKAGE` or .deb file, or add a whole directory laid out like /lib/firmware; may be repeated")
	cmd.Flags().StringArrayVar(&more.SBATLevels, "accept-sbat-level", nil, "accept a Debian shim that sets the SBAT level to this `DATE`, which may revoke more bootloaders; may be repeated")
	return cmd
}

func linesTo(w io.Writer) func(string, ...any) {
	return func(format string, args ...any) { _, _ = fmt.Fprintf(cli.Folded(w), format+"\n", args...) }
}

func importBootImage(dataDir, file string) error {
	image, err := bootimage.Open(file)
	if err != nil {
		return &cli.Hinted{Err: err, Hint: "specify lpmos-boot-image_VERSION.zip from a release, or a file created by lpmos boot-image export"}
	}
	defer func() { _ = image.Close() }()
	if image.Stamp != ownStamp() && bootimage.Check() == nil {
		return &cli.ConflictError{Err: fmt.Errorf("%s, so the built-in boot image would be used instead; nothing was imported", otherBuild(image))}
	}
	return storeBootImage(dataDir, image.Export)
}

func showBootImage(cmd *cobra.Command, node *cli.Node, dataDir string) error {
	image, warning, err := openBootImage(dataDir)
	if err != nil {
		return err
	}
	defer func() { _ = image.Close() }()
	if err := bootimage.Damage(image); err != nil {
		return err
	}
	view := struct {
		bootimage.Stamp
		Path    string             `json:"path,omitempty"`
		Current bool               `json:"current"`
		Warning string             `json:"warning,omitempty"`
		Files   []bootimage.Source `json:"files"`
	}{image.Stamp, image.Path, image.Stamp == ownStamp(), warning, image.Sources}
	return node.Print(cmd.OutOrStdout(), view, func(w io.Writer) {
		cli.Row(w, "boot image", cmp.Or(image.Path, "built into this program"))
		cli.Row(w, "version", image.Version)
		cli.OptionalRows(w, "warning", warning)
		cli.Row(w)
		cli.Row(w, "FILE", "PACKAGE", "VERSION", "ARCHITECTURE")
		for _, s := range image.Sources {
			cli.Row(w, s.File, s.Package, s.Version, s.Architecture)
		}
		showParts(w, image.Sources)
	})
}

// showParts lists the firmware and the added modules. Most are the same for both architectures.
func showParts(w io.Writer, sources []bootimage.Source) {
	shown := map[bootimage.PartFile]bool{}
	for _, s := range sources {
		if s.File == bootimage.Rescue || s.File == bootimage.RescueARM64 { // --json has its libraries
			continue
		}
		for _, part := range s.Parts {
			for _, f := range part.Files {
				if len(shown) == 0 {
					cli.Row(w)
					cli.Row(w, "IN THE INITRAMFS", "PACKAGE", "VERSION", "LICENSE")
				}
				if !shown[f] {
					cli.Row(w, f.Path, cmp.Or(part.Package, "-"), cmp.Or(part.Version, "-"), cmp.Or(part.License, "unknown"))
				}
				shown[f] = true
			}
		}
	}
}

func bootImageExport(node *cli.Node, dataDir *string) *cobra.Command {
	var force, builtIn bool
	cmd := &cobra.Command{Use: "export FILE", Short: "Export the boot image to a file that other nodes can import", Args: cli.Exactly(1, "an output file"),
		Example: "  sudo lpmos boot-image export boot-image.zip",
		RunE: func(cmd *cobra.Command, args []string) error {
			image, err := builtInBootImage()
			if !builtIn {
				image, _, err = openBootImage(*dataDir)
			}
			if err != nil {
				return err
			}
			defer func() { _ = image.Close() }()
			switch info, err := os.Lstat(args[0]); {
			case err == nil && !info.Mode().IsRegular():
				return fmt.Errorf("%s is not a regular file; specify a different output file", args[0])
			case err == nil && !force:
				return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists; nothing was written", args[0])}, Hint: "choose a different filename, or use --force to overwrite the file"}
			}
			if err := atomicfile.WriteFunc(args[0], 0o644, func(f *os.File) error { return image.Export(f) }); err != nil {
				return fmt.Errorf("cannot write %s: %w", args[0], err)
			}
			return node.Done(cmd.OutOrStdout(), "exported", args[0])
		}}
	cmd.Flags().BoolVar(&force, "force", false, "overwrite the file if it exists")
	cmd.Flags().BoolVar(&builtIn, "built-in", false, "export the boot image embedded in this binary, ignoring the data directory")
	return cmd
}
