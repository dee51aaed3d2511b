package capture

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/userssh"
)

// startShell starts a root shell with private mounts, so whatever the capture mounts ends with the connection. It has
// no character that fish or csh would change.
const startShell = `sh -c 'test "$(uname -s)" = Linux || exit 1; test "$(id -u)" -ne 0 || exec unshare -m sh; ` +
	`sudo -n true || exit 77; exec sudo -n unshare -m sh'`

const (
	exitNoSudo     = 77
	exitSSHFailed  = 255
	maxOutputBytes = 32 << 20 // of a command whose output is kept in memory
)

// frame runs a script, and follows its output with the marker, its exit status and stderr, and the marker again.
const frame = `{ said=$( (export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C; cd /; set -e
%s
) 2>&1 >&3 </dev/null ); status=$?; } 3>&1; printf '%%s%%s %%s%%s' %[2]s "$status" "$said" %[2]s
`

var errConnection = errors.New("the SSH connection was lost")

// Session is a root shell on the source. The whole capture uses one login, so ssh asks for a password only once.
type Session struct {
	process *exec.Cmd
	stop    context.CancelFunc
	in      io.Writer
	out     *bufio.Reader
	stderr  bytes.Buffer // valid after Close
	marker  string
}

// Dial logs in with the user's own ssh. destination has the last arguments of ssh before the remote command.
func Dial(ctx context.Context, destination []string) (*Session, error) {
	ctx, stop := context.WithCancel(ctx)
	// ssh refuses a command for a host whose configuration has a RemoteCommand.
	options := []string{"-T", "-o", "ConnectTimeout=30", "-o", "ServerAliveInterval=15", "-o", "RemoteCommand=none"}
	return start(ctx, stop, userssh.Command(ctx, slices.Concat(options, destination, []string{startShell})...))
}

func start(ctx context.Context, stop context.CancelFunc, shell *exec.Cmd) (*Session, error) {
	s := &Session{process: shell, stop: stop, marker: rand.Text()}
	shell.Stderr = &s.stderr
	shell.WaitDelay = time.Second // a ControlMaster may keep the pipes
	in, inErr := shell.StdinPipe()
	out, outErr := shell.StdoutPipe()
	if err := errors.Join(inErr, outErr, shell.Start()); err != nil {
		stop()
		return nil, fmt.Errorf("--ssh requires the OpenSSH client: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = out.Close() })
	s.in = in
	s.out = bufio.NewReaderSize(out, 256<<10)
	greeting, err := s.output("true") // login scripts may print something
	if err == nil {
		return s, nil
	}
	s.Close()
	said := lastWords(greeting + s.stderr.String())
	switch shell.ProcessState.ExitCode() {
	case exitSSHFailed:
		return nil, fmt.Errorf("ssh failed: %s", said)
	case exitNoSudo:
		return nil, fmt.Errorf("the account cannot use sudo without a password (%s); log in as root, "+
			"or give the account NOPASSWD in sudoers", said)
	}
	return nil, fmt.Errorf("the login did not reach a root shell on Linux (%s); only Linux can be captured", said)
}

// Close ends the session. It may be called again.
func (s *Session) Close() {
	s.stop()
	_ = s.process.Wait() // the exit status of a killed ssh says nothing
}

// scriptError is a script that ran to its end and failed.
type scriptError struct {
	status int
	stderr string
}

func (e *scriptError) Error() string {
	return fmt.Sprintf("a command failed on the machine with status %d: %s", e.status, lastWords(e.stderr))
}

// stream runs a script and passes its output to consume. The session is unusable after any error but a scriptError.
func (s *Session) stream(script string, consume func(io.Reader) error) error {
	_, _ = fmt.Fprintf(s.in, frame, script, s.marker) // a lost connection also fails the read
	output := s.untilMarker()
	consumeErr := consume(output)
	if consumeErr == nil {
		_, _ = io.Copy(io.Discard, output) // output keeps the error
	}
	if output.err == nil { // consume gave up, and the rest may take hours to read
		return consumeErr
	}
	trailer, err := io.ReadAll(io.LimitReader(s.untilMarker(), maxOutputBytes))
	if err != nil {
		defer time.AfterFunc(2*time.Second, s.stop).Stop() // ssh is about to exit, and says why
		_ = s.process.Wait()
		return fmt.Errorf("%w (%s)", errConnection, lastWords(s.stderr.String()))
	}
	number, stderr, _ := strings.Cut(string(trailer), " ")
	if status, _ := strconv.Atoi(number); status != 0 {
		return errors.Join(&scriptError{status, stderr}, consumeErr)
	}
	return consumeErr
}

// output runs a script and returns what it prints.
func (s *Session) output(script string) (string, error) {
	var all []byte
	err := s.stream(script, func(r io.Reader) (err error) {
		all, err = io.ReadAll(io.LimitReader(r, maxOutputBytes))
		if len(all) == maxOutputBytes {
			return errors.New("a command on the machine printed more than expected")
		}
		return err
	})
	return string(all), err
}

// records runs a script whose output has records that end with a NUL.
func (s *Session) records(script string, use func(string) error) error {
	return s.stream(script, func(r io.Reader) error { return eachRecord(r, use) })
}

func eachRecord(r io.Reader, use func(string) error) error {
	records := bufio.NewReaderSize(r, 64<<10)
	for {
		record, err := records.ReadSlice(0)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = use(string(record[:len(record)-1]))
		}
		if err != nil {
			return err
		}
	}
}

// markedReader reads up to a marker, and consumes it.
type markedReader struct {
	r      *bufio.Reader
	marker []byte
	clear  int // so many buffered bytes are known to precede the marker
	err    error
}

func (s *Session) untilMarker() *markedReader {
	return &markedReader{r: s.out, marker: []byte(s.marker)}
}

func (m *markedReader) Read(p []byte) (int, error) {
	if m.err == nil && m.clear == 0 {
		m.err = m.scan()
	}
	if m.err != nil {
		return 0, m.err
	}
	n, err := m.r.Read(p[:min(len(p), m.clear)])
	m.clear -= n
	return n, err
}

func (m *markedReader) scan() error {
	if _, err := m.r.Peek(len(m.marker)); err != nil {
		return errConnection
	}
	buffered, _ := m.r.Peek(m.r.Buffered())
	m.clear = bytes.Index(buffered, m.marker)
	if m.clear == 0 {
		_, _ = m.r.Discard(len(m.marker))
		return io.EOF
	}
	if m.clear < 0 {
		m.clear = len(buffered) - len(m.marker) + 1 // the rest may be the start of the marker
	}
	return nil
}

// quote makes each text one word for a shell.
func quote(texts ...string) string {
	words := make([]string, len(texts))
	for i, text := range texts {
		words[i] = "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return strings.Join(words, " ")
}

// lastWords quotes the end of a program's output on one line.
func lastWords(output string) string {
	return strconv.Quote(strings.Join(strings.Fields(output[max(0, len(output)-400):]), " "))
}
