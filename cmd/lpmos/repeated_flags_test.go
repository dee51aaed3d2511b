package main

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestEveryFlagAddsUpOrRefusesASecondValue(t *testing.T) {
	root := rootCommand(io.Discard, io.Discard)
	checked := 0
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
		if cmd == root {
			return
		}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.AddFlagSet(cmd.Flags())
		flags.AddFlagSet(cmd.InheritedFlags())
		flags.VisitAll(func(f *pflag.Flag) {
			checked++
			twice := func(second string) error {
				return checkRepeatedFlags(root, append(strings.Fields(cmd.CommandPath())[1:], "--"+f.Name+"=1", "--"+f.Name+"="+second))
			}
			addsUp := strings.HasSuffix(f.Value.Type(), "Slice") || strings.HasSuffix(f.Value.Type(), "Array")
			if different, same := twice("0"), twice("1"); (different == nil) != addsUp || same != nil {
				t.Errorf("%s --%s (%s): two values give %v, and the same value twice gives %v", cmd.CommandPath(), f.Name, f.Value.Type(), different, same)
			}
		})
	}
	walk(root)
	if checked < 1000 {
		t.Errorf("only %d flags were checked", checked)
	}
}
