package peoplecmd

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// Password reads a password from the first line of a file, or from the terminal without echo. It is
// never an argument: other users can see those, and shells record them.
func Password(cmd *cobra.Command, file, prompt string) (string, error) {
	if file != "" {
		f, err := os.Open(file)
		if err != nil {
			return "", fmt.Errorf("cannot read the password: %w", err)
		}
		defer func() { _ = f.Close() }()
		line, err := bufio.NewReader(f).ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			return "", fmt.Errorf("cannot read the password: the first line of %s is empty (%v)", file, err)
		}
		return line, nil
	}
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !cli.IsTerminal(in) {
		return "", &cli.Hinted{Err: &cli.UsageError{Err: errors.New("cannot prompt for a password: standard input is not a terminal")}, Hint: "use --password-file"}
	}
	return cli.ReadHidden(cmd, in, prompt)
}

// NewPassword asks twice, because the input is hidden.
func NewPassword(cmd *cobra.Command, file, what string) (string, error) {
	first, err := Password(cmd, file, what+": ")
	if err == nil && cli.Marked(first) {
		return "", fmt.Errorf("%s starts with a byte-order mark, which cannot be typed in a password; save the file as UTF-8 without BOM", file)
	}
	if err != nil || file != "" {
		return first, err
	}
	again, err := Password(cmd, "", "Repeat the password: ")
	if err != nil {
		return "", err
	}
	if first != again {
		return "", errors.New("the passwords do not match; nothing was changed")
	}
	return first, nil
}
