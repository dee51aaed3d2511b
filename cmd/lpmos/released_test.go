package main

import (
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

var recordCommands = flag.String("record", "", "write all commands and flags to this file (make record-release)")

// listCommands returns a line for the command and for each documented subcommand. "=" marks a flag that takes a value.
func listCommands(cmd *cobra.Command) string {
	line := cmd.CommandPath() + ":"
	add := func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value := ""
		if f.NoOptDefVal == "" {
			value = "="
		}
		if f.Shorthand != "" {
			line += " -" + f.Shorthand + value
		}
		line += " --" + f.Name + value
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	line += "\n"
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			line += listCommands(sub)
		}
	}
	return line
}

// See appliance/e2e/released for the rest of what the last release promised.
func TestReleasedCommandsAndFlagsRemain(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../appliance/e2e/released/testdata/*-commands.txt")
	if err != nil || len(files) != 1 {
		t.Fatalf("found the lists of commands %v, want only that of the last release (%v)", files, err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	root := rootCommand(io.Discard, io.Discard)
	root.InitDefaultVersionFlag()
	if *recordCommands != "" {
		if err := os.WriteFile(*recordCommands, []byte(listCommands(root)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for line := range strings.Lines(string(text)) {
		path, flags, _ := strings.Cut(line, ":")
		cmd, rest, err := root.Find(strings.Fields(path)[1:])
		if err != nil || len(rest) > 0 {
			t.Errorf("%s is gone", path)
			continue
		}
		for word := range strings.FieldsSeq(flags) {
			name := strings.Trim(word, "-=")
			flag := cmd.Flag(name)
			if len(name) == 1 {
				flag = cmd.Flags().ShorthandLookup(name)
			}
			if flag == nil || (flag.NoOptDefVal == "") != strings.HasSuffix(word, "=") {
				t.Errorf("%s no longer takes %s", path, word)
			}
		}
	}
}

func TestReleasedExitCodesRemain(t *testing.T) {
	t.Parallel()
	failed := errors.New("failed")
	refused := func(status int) error { return &client.Error{Problem: *types.NewProblem(status, "")} }
	for want, causes := range map[int][]error{
		1: {failed, refused(429), refused(500), refused(503)},
		2: {&cli.UsageError{Err: failed}, refused(400)},
		3: {refused(404)},
		4: {refused(401), refused(403)},
		5: {&cli.ConflictError{Err: failed}, refused(409), refused(412)},
	} {
		for _, err := range causes {
			if got := cli.Report(io.Discard, err); got != want {
				t.Errorf("%T %v exits with %d, want %d", err, err, got, want)
			}
		}
	}
}
