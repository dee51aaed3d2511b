package imagecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/efi"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// BootFileCommand manages the user's own loaders, which are stored as profiles.
func BootFileCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "boot-file", Short: "Manage custom bootloaders for Secure Boot"}
	var replace bool
	add := &cobra.Command{Use: "add FILE…", Short: "Add Secure Boot bootloaders to replace Debian's shim and GRUB",
		Long: "Uses a signed iPXE instead of Debian's shim and GRUB for machines with Secure Boot.\n\n" +
			"iPXE 2.0 and later include signed files in the x86_64-sb directory of ipxeboot.tar.gz. Specify both\n" +
			"the shim and the bootloader from that directory. If you signed iPXE yourself with a key that the\n" +
			"machines' firmware trusts, no shim is required.",
		Args:    cobra.MinimumNArgs(1),
		Example: "  lpmos boot-file add x86_64-sb/ipxe-shim.efi x86_64-sb/ipxe.efi",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, paths []string) error {
			arch, err := checkLoaders(paths)
			if err != nil {
				return err
			}
			w := types.ProfileRequest{Name: "loader-" + arch, Kind: fleet.ProfileLoader, Text: "starts " + arch + " machines with Secure Boot", Erases: new(false)}
			w.Replace = replace
			if err := (profileFiles{files: paths}).send(cmd.Context(), c, &w); err != nil {
				return err
			}
			p, err := c.PutProfile(cmd.Context(), w)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showLoaders(w, p) })
		})}
	add.Flags().BoolVar(&replace, "replace", false, "replace the custom bootloaders for the same architecture")
	list := cli.ListCommand(node, "List custom bootloaders", loadersOf, func(w io.Writer, loaders []types.Profile) {
		if cli.IsArranged(w) {
			cli.Header(w, "ARCH", "FILE", "SIZE", "SIGNATURE")
		} else if len(loaders) == 0 {
			cli.Row(w, "none: machines with Secure Boot use Debian's shim and GRUB")
		}
		for _, p := range loaders {
			showLoaders(w, p)
		}
	})
	remove := &cobra.Command{Use: "remove ARCH", Short: "Revert to Debian's shim and GRUB for amd64 or arm64", Args: cli.Exactly(1, "an architecture: amd64 or arm64"),
		Example: "  lpmos boot-file remove amd64",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			loaders, err := loadersOf(c, cmd.Context())
			if err != nil {
				return err
			}
			name := "loader-" + args[0]
			if !slices.ContainsFunc(loaders, func(p types.Profile) bool { return p.Name == name }) {
				return &client.Error{Problem: *types.NewProblem(http.StatusNotFound, fmt.Sprintf("no custom bootloaders found for %s; see lpmos boot-file list", args[0]))}
			}
			if err := c.DeleteProfile(cmd.Context(), name); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "removed", args[0])
		})}
	cmd.AddCommand(add, list, remove)
	return cmd
}

// loadersOf returns the added loaders, one profile per architecture.
func loadersOf(c *client.Client, ctx context.Context) ([]types.Profile, error) {
	all, err := c.Profiles(ctx)
	return slices.DeleteFunc(all, func(p types.Profile) bool { return p.Kind != fleet.ProfileLoader }), err
}

func showLoaders(w io.Writer, p types.Profile) {
	for _, f := range p.Files {
		cli.Row(w, strings.TrimPrefix(p.Name, "loader-"), f.Name, cli.Size(f.SizeBytes), "signed by "+strings.Join(f.SignedBy, ", "))
	}
}

// checkLoaders rejects files that are not loaders before anything is uploaded, and returns their
// architecture.
func checkLoaders(paths []string) (arch string, err error) {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return "", fmt.Errorf("cannot read bootloader: %w", err)
		}
		st, err := f.Stat()
		var p efi.Program
		if err == nil {
			p, err = efi.Read(f, st.Size())
		}
		switch _ = f.Close(); {
		case err != nil:
		case p.Arch == "":
			err = errors.New("unsupported architecture")
		case len(p.SignedBy) == 0:
			err = errors.New("the file is not signed, and Secure Boot requires signed bootloaders")
		case arch != "" && arch != p.Arch:
			err = fmt.Errorf("the file is for %s, but the previous files are for %s", p.Arch, arch)
		}
		if err != nil {
			return "", &cli.UsageError{Err: fmt.Errorf("cannot use %s as a bootloader: %w", path, err)}
		}
		arch = p.Arch
	}
	return arch, nil
}
