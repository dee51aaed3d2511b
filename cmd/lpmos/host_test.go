package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// pathsAdded returns the commands that add puts beside and below lpmos image.
func pathsAdded(add func(root *cobra.Command)) (paths []string) {
	root, image := &cobra.Command{Use: "lpmos"}, &cobra.Command{Use: "image"}
	root.AddCommand(image)
	add(root)
	for _, cmd := range slices.Concat(root.Commands(), image.Commands()) {
		if cmd != image {
			paths = append(paths, subcommandPath(cmd))
		}
	}
	return paths
}

func TestTheClientStandsInForEveryHostCommand(t *testing.T) {
	t.Parallel()
	onLinux := pathsAdded(func(root *cobra.Command) { addHostCommands(root, &nodeFlags{root: root}) })
	elsewhere := pathsAdded(addStandIns)
	if !slices.Equal(onLinux, elsewhere) {
		t.Errorf("addHostCommands adds\n%q, but hostCommands lists\n%q", onLinux, elsewhere)
	}
	page, err := os.ReadFile("../../docs/client.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range onLinux {
		if !strings.Contains(string(page), "`"+path+"`") {
			t.Errorf("docs/client.md does not list %s", path)
		}
	}
}
