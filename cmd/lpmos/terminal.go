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

	"github.com/lpmos/lpmos/ui/api"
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

// confirmErase makes sure that the user knows which disk is erased. It fails without a terminal.
func confirmErase(cmd *cobra.Command, t api.Task) error {
	if !isTerminal(cmd.InOrStdin()) {
		return &hinted{&usageError{errors.New("standard input is not a terminal; nothing was approved")},
			"give --yes, with --expect-serial or --plan-hash"}
	}
	disk := t.Plan.Erase
	if err := (&nodeFlags{}).print(cmd.ErrOrStderr(), nil, func(w io.Writer) { showPlan(w, t.Plan, t.PlanHash) }); err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "\nType the %s of the disk to erase (%s): ", idKind(disk.DiskID), disk)
	answer, err := readLine(cmd.Context(), cmd.InOrStdin())
	if ctxErr := cmd.Context().Err(); ctxErr != nil {
		fmt.Fprintln(cmd.ErrOrStderr())
		return ctxErr
	}
	if err != nil || !isDisk(disk.DiskID, answer) {
		return fmt.Errorf("that is not its %s; nothing was approved", idKind(disk.DiskID))
	}
	return nil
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
