//go:build linux

package imagecmd

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/osimage"
)

func ImageBuild(node *cli.Node) *cobra.Command {
	var out string
	var sector int
	var force bool
	cmd := &cobra.Command{Use: "build " + strings.Join(osimage.Names(), "|"), Short: "Build an image from Debian packages, or a sample for simulated machines", Args: cli.Exactly(1, "the image to build: "+strings.Join(osimage.Names(), ", ")),
		Long: "Builds an image file for BIOS and UEFI from Debian 12 packages, which are downloaded with apt. No\n" +
			"node is required. The tiny image is a minimal OS for testing.\n\n" +
			"The sample image builds without packages or network access. It contains no OS and works only on simulated machines.",
		Example: "  # For virtual or real machines\n  lpmos image build tiny\n  lpmos image import tiny.raw\n" +
			"  # For simulated machines (lpmos lab sim)\n  lpmos image build sample",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(osimage.Names(), args[0]) {
				return &cli.UsageError{Err: fmt.Errorf("cannot build %q; the choices are %s", args[0], strings.Join(osimage.Names(), ", "))}
			}
			if sector != 512 && sector != 4096 {
				return &cli.UsageError{Err: fmt.Errorf("--sector %d: must be 512 or 4096 bytes", sector)}
			}
			if out == "" {
				out = args[0] + ".raw"
				if sector != 512 {
					out = fmt.Sprintf("%s-%d.raw", args[0], sector)
				}
			}
			if _, err := os.Lstat(out); err == nil && !force {
				return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists; nothing was written", out)},
					Hint: "choose a different --output, or use --force to overwrite the file"}
			}
			start := time.Now()
			err := osimage.Build(cmd.Context(), args[0], sector, out, func(format string, a ...any) {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "%6.1fs  %s\n", time.Since(start).Seconds(), fmt.Sprintf(format, a...))
			})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), map[string]string{"file": out}, func(w io.Writer) { _, _ = fmt.Fprintln(w, out) })
		}}
	cmd.Flags().StringVarP(&out, "output", "o", "", "output `file` (default: NAME.raw)")
	cmd.Flags().BoolVar(&force, "force", false, "overwrite the file if it exists")
	cmd.Flags().IntVar(&sector, "sector", 512, "sector size of the target disks in `bytes`: 512 or 4096 (UEFI only)")
	return cmd
}
