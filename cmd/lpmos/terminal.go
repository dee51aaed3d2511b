package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// clearLine erases the current line of a terminal (ECMA-48 EL).
const clearLine = "\r\x1b[K"

// isTerminal reports whether f is a terminal; /dev/null is not.
func isTerminal(f any) bool {
	file, ok := f.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}

// terminal returns w if it is a terminal, or else nil.
func terminal(w io.Writer) io.Writer {
	if isTerminal(w) {
		return w
	}
	return nil
}

// confirm has the user type the name, id or serial (what) of the thing at stake. untouched says what
// did not happen if the answer is wrong.
func confirm(cmd *cobra.Command, prompt, what, untouched string, matches func(string) bool) error {
	answer, err := promptLine(cmd, prompt)
	if err == nil && (answer == "" || !matches(answer)) {
		err = fmt.Errorf("that is not its %s; %s", what, untouched)
	}
	return err
}

// promptLine asks for a line. One that is not ended with Enter counts as empty.
func promptLine(cmd *cobra.Command, prompt string) (string, error) {
	fmt.Fprint(cmd.ErrOrStderr(), prompt)
	answer, err := readLine(cmd.Context(), cmd.InOrStdin())
	if err != nil {
		fmt.Fprintln(cmd.ErrOrStderr())
		answer = ""
	}
	return answer, cmd.Context().Err()
}

// readLine waits for a line until ctx ends. The reading goroutine then stays blocked, but the process
// is about to exit.
func readLine(ctx context.Context, in io.Reader) (string, error) {
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := bufio.NewReader(in).ReadString('\n')
		read <- result{strings.TrimSpace(line), err}
	}()
	select {
	case r := <-read:
		return r.line, r.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// readHidden prompts for a line with echo turned off, and always turns it back on.
func readHidden(cmd *cobra.Command, in *os.File, prompt string) (string, error) {
	fd := int(in.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return "", fmt.Errorf("turn off echo: %w", err)
	}
	hidden := *before
	hidden.Lflag &^= unix.ECHO
	hidden.Lflag |= unix.ICANON | unix.ISIG
	if err := unix.IoctlSetTermios(fd, unix.TCSETS, &hidden); err != nil {
		return "", fmt.Errorf("turn off echo: %w", err)
	}
	fmt.Fprint(cmd.ErrOrStderr(), prompt)
	line, err := readLine(cmd.Context(), in)
	fmt.Fprintln(cmd.ErrOrStderr()) // the user's newline was not echoed
	return line, errors.Join(err, cmd.Context().Err(), unix.IoctlSetTermios(fd, unix.TCSETS, before))
}

// upload shows the progress of an image upload on a terminal.
type upload struct {
	file        *os.File
	total, sent int64
	out         io.Writer
	now         func() time.Time
	last        time.Time
}

// Stat lets the client announce the size to the node.
func (u *upload) Stat() (fs.FileInfo, error) { return u.file.Stat() }

// Read reads the file and updates the progress five times a second.
func (u *upload) Read(b []byte) (int, error) {
	n, err := u.file.Read(b)
	u.sent += int64(n)
	if now := u.now(); now.Sub(u.last) >= 200*time.Millisecond {
		u.last = now
		fmt.Fprint(u.out, clearLine+transferred(uint64(u.sent), uint64(u.total))+" sent")
	}
	return n, err
}
