package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// IsTerminal reports whether f is a terminal; /dev/null is not.
func IsTerminal(f any) bool {
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// TerminalColumns is 0 if f is no terminal, or does not know its size.
func TerminalColumns(f *os.File) int {
	columns, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return columns
}

// ReadHidden prompts for a line with echo turned off, and turns it back on after Ctrl-C too.
func ReadHidden(cmd *cobra.Command, in *os.File, prompt string) (string, error) {
	fd := int(in.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", fmt.Errorf("cannot disable terminal echo: %w", err)
	}
	_, _ = fmt.Fprint(Notes(cmd), prompt)
	line, err := awaitLine(cmd.Context(), func() (string, error) {
		typed, err := term.ReadPassword(fd)
		return string(typed), err
	})
	_, _ = fmt.Fprintln(cmd.ErrOrStderr()) // the user's newline was not echoed
	return line, errors.Join(err, cmd.Context().Err(), term.Restore(fd, before))
}

// MakeRaw lets every key pass unchanged.
func MakeRaw(f *os.File) (restore func(), err error) {
	fd := int(f.Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return nil, err
	}
	return func() { _ = term.Restore(fd, before) }, nil // fails only if the terminal is gone
}
