package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// go install sets no version through the linker, but records the tag or commit that it built.
func init() {
	if info, ok := debug.ReadBuildInfo(); ok && cli.Version == "dev" && info.Main.Version != "" && info.Main.Version != "(devel)" {
		cli.Version = info.Main.Version
	}
}

func versionCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Print the version of this program", Args: cobra.NoArgs,
		Long: "Prints the version of this program. lpmos status shows that of a running node.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			about := map[string]string{"version": cli.Version, "go": runtime.Version(), "architecture": runtime.GOARCH}
			return node.Print(cmd.OutOrStdout(), about, func(w io.Writer) { _, _ = fmt.Fprintln(w, "lpmos version", cli.Version) })
		}}
}
