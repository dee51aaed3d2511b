package main

import (
	"errors"

	"github.com/spf13/cobra"
)

func (p *preparing) stored(*nodeFlags) func(*cobra.Command, []string) error {
	return func(*cobra.Command, []string) error { return &usageError{errors.New("give a file and --out")} }
}
