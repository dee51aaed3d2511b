package main

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// pathsAdded returns the commands that add puts beside and below lpmos image.
func pathsAdded(add func(root *cobra.Command)) (paths []string) {
	root, image := &cobra.Command{Use: "lpmos"}, &cobra.Command{Use: "image"}
	root.AddCommand(image)
	add(root)
	for _, cmd := range slices.Concat(root.Commands(), image.Commands()) {
		if cmd != image {
			paths = append(paths, cli.SubcommandPath(cmd))
		}
	}
	return paths
}

func TestTheClientStandsInForEveryHostCommand(t *testing.T) {
	t.Parallel()
	onLinux := pathsAdded(func(root *cobra.Command) { addHostCommands(root, &cli.Node{Root: root}) })
	elsewhere := pathsAdded(addStandIns)
	if !slices.Equal(onLinux, elsewhere) {
		t.Errorf("addHostCommands adds\n%q, but hostCommands lists\n%q", onLinux, elsewhere)
	}
	page, err := os.ReadFile("../../docs/command-line.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range onLinux {
		if !strings.Contains(string(page), "`"+path+"`") {
			t.Errorf("docs/command-line.md does not list %s", path)
		}
	}
}

func TestAStandInSaysOneSentenceWhateverFollows(t *testing.T) {
	t.Parallel()
	for _, c := range hostCommands {
		root := &cobra.Command{Use: "lpmos", SilenceErrors: true, SilenceUsage: true}
		root.AddCommand(&cobra.Command{Use: "image"})
		addStandIns(root)
		strict(root)
		root.SetArgs(strings.Fields(c.path + " check --interface eth1,mode=proxy -f --force"))
		cmd, err := root.ExecuteC()
		if err == nil {
			t.Fatalf("%s succeeded", c.path)
		}
		got := cli.FailureOf(cli.WithUsageHint(cmd, err))
		want := cli.Failure{Error: "lpmos " + c.path + " works only on Linux: run it on " + c.where, ExitCode: cli.ExitUsage}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
