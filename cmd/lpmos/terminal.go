package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// clearLine erases the current line of a terminal (ECMA-48 EL).
const clearLine = "\r\x1b[K"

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

// readLine reads a line, unless ctx ends first.
func readLine(ctx context.Context, in io.Reader) (string, error) {
	return awaitLine(ctx, func() (string, error) { return bufio.NewReader(in).ReadString('\n') })
}

// awaitLine waits for a line until ctx ends. The reading goroutine then stays blocked, but the process
// is about to exit.
func awaitLine(ctx context.Context, next func() (string, error)) (string, error) {
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := next()
		read <- result{strings.TrimSpace(line), err}
	}()
	select {
	case r := <-read:
		return r.line, r.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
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

// colourful reports whether to use colours: on a terminal, unless turned off (no-color.org).
func colourful(w io.Writer) bool {
	return isTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
