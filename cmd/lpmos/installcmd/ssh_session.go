package installcmd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/userssh"
	"github.com/lpmos/lpmos/agent/wire"
)

// remoteScript says which agent the host needs, takes it from standard input, and runs it as root. Without root, the
// agent still runs, and says what is missing. The script prefers a place in memory, and test -x fails where that is mounted
// noexec. It has no character that fish or csh would change.
const remoteScript = receiveAgent +
	`if test "$(id -u)" -ne 0 && sudo -n true; then sudo -n env SSH_CONNECTION="$SSH_CONNECTION" "$file" --takeover; else "$file" --takeover; fi`

// receiveAgent leaves the agent in $file.
const receiveAgent = `for dir in /dev/shm /run /tmp /var/tmp "$HOME"; do ` +
	`file=$(mktemp "$dir/lpmos-agent.XXXXXX" 2>/dev/null) || continue; chmod 700 "$file"; test -x "$file" && break; rm -f "$file"; done; ` +
	`clean() { rm -f "$file"; }; trap clean EXIT; trap exit HUP PIPE TERM; ` +
	`echo; echo "` + systemLine + `$(uname -s -m)"; read size && head -c "$size" >"$file" && test $(wc -c <"$file") = "$size" || exit; `

const (
	systemLine = "lpmos-system: "
	// answerTime is for a look at many disks, and for the boot image on a slow line.
	answerTime = 15 * time.Minute
)

// sshSession is the agent on a running system, behind the person's own ssh.
type sshSession struct {
	host   destination
	in     io.WriteCloser
	out    *bufio.Scanner
	stop   context.CancelFunc
	stderr lastWords
	ended  chan struct{}

	sendFile func(request []byte, name string) error // for an agent that cannot reach the node
}

// errConnection means that it is unknown whether a request has been carried out.
var errConnection = errors.New("connection closed")

// dialSSH returns once the host has let the person in, with its architecture.
func dialSSH(ctx context.Context, host destination, script string) (s *sshSession, arch string, err error) {
	ctx, stop := context.WithCancel(ctx)
	s = &sshSession{host: host, stop: stop, ended: make(chan struct{})}
	// ssh refuses a command for a host whose configuration has a RemoteCommand.
	options := []string{"-T", "-o", "ConnectTimeout=30", "-o", "ServerAliveInterval=15", "-o", "RemoteCommand=none"}
	ssh := userssh.Command(ctx, slices.Concat(options, host.sshArgs(), []string{"sh -c '" + script + "'"})...)
	out, outEnd := io.Pipe()
	context.AfterFunc(ctx, func() { _ = out.Close() })
	ssh.Stdout, ssh.Stderr, ssh.WaitDelay = outEnd, &s.stderr, time.Second // a ControlMaster may keep the pipes
	s.in, err = ssh.StdinPipe()
	if err := cmp.Or(err, ssh.Start()); err != nil {
		stop()
		return nil, "", fmt.Errorf("--ssh requires the OpenSSH client: %w", err)
	}
	go func() {
		_ = ssh.Wait() // what it has printed says more
		close(s.ended)
		_ = outEnd.Close()
	}()
	s.out = bufio.NewScanner(out)
	s.out.Buffer(nil, 32<<20) // a hardware report is one line
	system, err := s.await(systemLine)
	arch = map[string]string{"Linux x86_64": "amd64", "Linux aarch64": "arm64"}[strings.TrimPrefix(system, systemLine)]
	if arch == "" {
		s.close()
		return nil, "", cmp.Or(err, fmt.Errorf("the server runs %.60q, but the agent requires Linux on x86_64 or aarch64", strings.TrimPrefix(system, systemLine)))
	}
	return s, arch, nil
}

// await returns the next line that begins so. Login scripts may print others.
func (s *sshSession) await(prefix string) (string, error) {
	defer time.AfterFunc(answerTime, s.stop).Stop()
	last := ""
	for s.out.Scan() {
		if strings.HasPrefix(s.out.Text(), prefix) {
			return s.out.Text(), nil
		}
		last = cmp.Or(s.out.Text(), last) // cloud images tell root here which user to take
	}
	s.close()
	said := strings.Join(strings.Fields(plain.Cut(last)+" "+string(s.stderr)), " ")
	return "", fmt.Errorf("ssh %s: %w: %q", s.host, errConnection, said)
}

// run sends the agent, and returns the first line with the prefix.
func (s *sshSession) run(agent []byte, prefix string) (string, error) {
	// A write fails only with the connection, which await reports.
	_, _ = fmt.Fprintln(s.in, len(agent))
	_, _ = s.in.Write(agent)
	return s.await(prefix)
}

// ask also returns the answer as it came, since the node may know more of its fields than this client.
func (s *sshSession) ask(request []byte) (answer wire.TakeoverAnswer, line string, err error) {
	_, _ = fmt.Fprintf(s.in, "%s\n", request)
	for {
		answer, line, err = s.nextAnswer()
		if err != nil || answer.Fetch == "" {
			return answer, line, err
		}
		if err := s.sendFile(request, answer.Fetch); err != nil {
			s.close()
			return answer, "", fmt.Errorf("%w; ssh output: %q", err, strings.TrimSpace(string(s.stderr)))
		}
	}
}

func (s *sshSession) nextAnswer() (answer wire.TakeoverAnswer, line string, err error) {
	line, err = s.await("{")
	if err == nil {
		err = json.Unmarshal([]byte(line), &answer)
	}
	if answer.Refusal != "" {
		err = errors.New(answer.Refusal)
	}
	return answer, line, err
}

// isOpen is false of nil.
func (s *sshSession) isOpen() bool {
	if s == nil {
		return false
	}
	select {
	case <-s.ended:
		return false
	default:
		return true
	}
}

// close does nothing to nil. The agent ends with its input, and its file is removed.
func (s *sshSession) close() {
	if s != nil {
		_ = s.in.Close()
		s.stop()
		<-s.ended
	}
}

// lastWords keeps the end of what is written to it.
type lastWords []byte

func (w *lastWords) Write(p []byte) (int, error) {
	all := append(*w, p...)
	*w = all[max(0, len(all)-400):]
	return len(p), nil
}
