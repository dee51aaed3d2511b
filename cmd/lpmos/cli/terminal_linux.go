package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// IsTerminal reports whether f is a terminal; /dev/null is not.
func IsTerminal(f any) bool {
	file, ok := f.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}

// TerminalColumns is 0 if f is no terminal, or does not know its size.
func TerminalColumns(f *os.File) int {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0
	}
	return int(size.Col)
}

// ReadHidden prompts for a line with echo turned off, and always turns it back on.
func ReadHidden(cmd *cobra.Command, in *os.File, prompt string) (string, error) {
	fd := int(in.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return "", fmt.Errorf("cannot disable terminal echo: %w", err)
	}
	hidden := *before
	hidden.Lflag &^= unix.ECHO
	hidden.Lflag |= unix.ICANON | unix.ISIG
	if err := unix.IoctlSetTermios(fd, unix.TCSETS, &hidden); err != nil {
		return "", fmt.Errorf("cannot disable terminal echo: %w", err)
	}
	_, _ = fmt.Fprint(Notes(cmd), prompt)
	line, err := ReadLine(cmd.Context(), in)
	_, _ = fmt.Fprintln(cmd.ErrOrStderr()) // the user's newline was not echoed
	return line, errors.Join(err, cmd.Context().Err(), unix.IoctlSetTermios(fd, unix.TCSETS, before))
}

// MakeRaw lets every byte pass unchanged in both directions, like cfmakeraw(3).
func MakeRaw(f *os.File) (restore func(), err error) {
	fd := int(f.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}
	raw := *before
	raw.Iflag &^= unix.BRKINT | unix.ISTRIP | unix.INLCR | unix.IGNCR | unix.ICRNL | unix.IXON
	raw.Oflag &^= unix.OPOST
	raw.Lflag &^= unix.ECHO | unix.ECHONL | unix.ICANON | unix.ISIG | unix.IEXTEN
	raw.Cc[unix.VMIN], raw.Cc[unix.VTIME] = 1, 0
	restore = func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) } // fails only if the terminal is gone
	return restore, unix.IoctlSetTermios(fd, unix.TCSETS, &raw)
}
