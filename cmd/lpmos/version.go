package main

import (
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// go build and go install set no version through the linker, but record the tag or commit that they built.
func init() {
	if info, ok := debug.ReadBuildInfo(); ok && cli.Version == cli.UnknownBuild {
		cli.Version = versionOfModule(info.Main.Version)
	}
}

// pseudoVersion matches the end of the version that Go gives an untagged commit: its time and its hash.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{8})[0-9a-f]{4}(\+dirty)?$`)

// versionOfModule turns Go's version of this module into the one that make would set. The commit has to stay in it,
// because nodes with the same version compare the digests of their state.
func versionOfModule(module string) string {
	if !strings.HasPrefix(module, "v") {
		return cli.UnknownBuild
	}
	match := pseudoVersion.FindStringSubmatch(module)
	if match == nil {
		return module // a tag
	}
	version := fmt.Sprintf("v%s+%s.%s", cli.Release, match[1], match[2])
	if match[3] != "" {
		version += ".dirty"
	}
	return version
}

func versionCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Print the lpmos version", Args: cobra.NoArgs,
		Long: "Prints the version of this binary. For the version of a running node, use lpmos status.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			about := map[string]string{"version": cli.Version, "go": runtime.Version(), "architecture": runtime.GOARCH}
			return node.Print(cmd.OutOrStdout(), about, func(w io.Writer) { _, _ = fmt.Fprintln(w, "lpmos version", cli.Version) })
		}}
}
