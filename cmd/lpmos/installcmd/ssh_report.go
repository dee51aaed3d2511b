package installcmd

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// recordScript has the agent record the hardware, and prints the recording as one line.
const recordScript = receiveAgent + `out=$(mktemp -d) || exit; clean() { rm -rf "$file" "$out"; }; ` +
	`root=; test "$(id -u)" -ne 0 && sudo -n true && root="sudo -n"; ` +
	`$root "$file" --record --no-lldp "$out/recording" >/dev/null && ` +
	`echo "` + recordingLine + `$($root base64 -w 0 "$out/recording")"`

const recordingLine = "lpmos-recording: "

// RecordOverSSH returns the anonymized hardware report of a running Linux. It changes nothing there or on the node.
func RecordOverSSH(cmd *cobra.Command, c *client.Client, host string) ([]byte, error) {
	to, err := parseDestination(host)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	session, arch, err := dialSSH(cmd.Context(), to, recordScript)
	if err != nil {
		return nil, err
	}
	defer session.close()
	agent, err := c.TakeoverAgent(cmd.Context(), arch)
	if err != nil {
		return nil, err
	}
	line, err := session.run(agent, recordingLine)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(strings.TrimPrefix(line, recordingLine))
}

// saveHardwareReport asks a connected agent at once, because nothing can reach it after this command.
func (t *takeover) saveHardwareReport(ctx context.Context, h *sshHost) {
	if link := h.link.now(); !link.connected || link.finishing {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	report, err := t.client.RecordMachine(ctx, h.machine)
	if err == nil {
		h.reportFile, err = saveTemporary("lpmos-recording-*.json", report)
	}
	if err != nil {
		t.say(h, "cannot save a hardware report: "+err.Error())
	}
}

func saveTemporary(pattern string, data []byte) (path string, err error) {
	file, err := os.CreateTemp("", pattern)
	if err != nil {
		return "", err
	}
	_, err = file.Write(data)
	if err := errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name())
		return "", err
	}
	return file.Name(), nil
}

// offerHardwareReports follows the failure of an approved install. A refusal before that is not a bug.
func (t *takeover) offerHardwareReports(failure error) {
	if failure == nil || t.batch == "" || t.cmd.Context().Err() != nil {
		return
	}
	w := t.cmd.ErrOrStderr()
	for _, h := range t.given {
		wasReached := h.session != nil || h.link != nil
		hasFailed := h.err != nil || len(t.given) == 1
		switch {
		case h.reportFile != "":
			_, _ = fmt.Fprintf(w, "to report a bug, review and attach this anonymized hardware report:\n  %s\n", h.reportFile)
		case wasReached && hasFailed && !errors.Is(h.err, errReplaced):
			_, _ = fmt.Fprintf(w, "to report a bug, save an anonymized hardware report while the server is running Linux:\n  %s\n",
				t.lpmos("machine record --ssh "+cli.ShellQuoted(h.destination.String())))
		}
	}
}
