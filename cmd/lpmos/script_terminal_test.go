package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"
)

// terminalCommand runs "lpmos ARGS…" with a terminal as its standard output. It has to succeed, and no
// line may be wider than the terminal. If $TYPED is set, the terminal is its standard input too, and that
// line is typed. After a !, the command has to fail.
//
//	terminal COLUMNS ARGS…
func terminalCommand(ts *testscript.TestScript, fails bool, args []string) {
	columns, err := strconv.Atoi(args[0])
	ts.Check(err)
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	ts.Check(err)
	defer func() { _ = screen.Close() }()
	fd := int(screen.Fd())
	ts.Check(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	ts.Check(unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: uint16(columns)}))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	ts.Check(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	ts.Check(err)

	cmd := exec.Command("lpmos", args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = ts.MkAbs("."), tty, ts.Stderr()
	for _, name := range []string{"HOME", "LPMOS_DATA_DIR", "LPMOS_NODE", "LPMOS_CONFIG", "GORACE"} {
		cmd.Env = append(cmd.Env, name+"="+ts.Getenv(name))
	}
	if typed := ts.Getenv("TYPED"); typed != "" {
		cmd.Stdin = tty
		_, err = fmt.Fprintln(screen, typed)
		ts.Check(err)
	}
	ts.Check(cmd.Start())
	ts.Check(tty.Close())
	shown, _ := io.ReadAll(screen) // it ends with EIO when the command has closed the terminal
	text := strings.ReplaceAll(string(shown), "\r\n", "\n")
	_, _ = io.WriteString(ts.Stdout(), text)
	if err := cmd.Wait(); (err != nil) != fails {
		ts.Fatalf("the command ended with %v", err)
	}
	for line := range strings.SplitSeq(text, "\n") {
		if runewidth.StringWidth(line) > columns {
			ts.Fatalf("this line is wider than %d columns: %s", columns, line)
		}
	}
}
