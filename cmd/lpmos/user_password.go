package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// password reads a password from the first line of a file, or from the terminal without echo. It is
// never an argument: other users can see those, and shells record them.
func password(cmd *cobra.Command, file, prompt string) (string, error) {
	if file != "" {
		f, err := os.Open(file)
		if err != nil {
			return "", fmt.Errorf("read the password: %w", err)
		}
		defer f.Close()
		line, err := bufio.NewReader(f).ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			return "", fmt.Errorf("read the password: %s has none on its first line (%v)", file, err)
		}
		return line, nil
	}
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !isTerminal(in) {
		return "", &hinted{&usageError{errors.New("cannot ask for a password: standard input is not a terminal")}, "give --password-file"}
	}
	return readHidden(cmd, in, prompt)
}

// newPassword asks twice, because the input is hidden.
func newPassword(cmd *cobra.Command, file, what string) (string, error) {
	first, err := password(cmd, file, what+": ")
	if err == nil && marked(first) {
		return "", fmt.Errorf("%s begins with a byte-order mark, which cannot be typed: save it as UTF-8 without one", file)
	}
	if err != nil || file != "" {
		return first, err
	}
	again, err := password(cmd, "", "Repeat the password: ")
	if err != nil {
		return "", err
	}
	if first != again {
		return "", errors.New("the passwords do not match; nothing was changed")
	}
	return first, nil
}
