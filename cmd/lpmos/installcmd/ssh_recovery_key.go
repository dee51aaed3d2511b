package installcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// The private node of --standalone has no backups, and its directory may be deleted. So the user gets the recovery key
// before the agent does, and again whenever an install is resumed.

// printRecoveryKey prints each key once. After an error, the agent does not get the key and writes nothing.
func (t *takeover) printRecoveryKey(machine, key string) error {
	t.printing.Lock()
	defer t.printing.Unlock()
	if key == t.printedKey {
		return nil
	}
	outputs := []io.Writer{t.cmd.OutOrStdout(), t.cmd.ErrOrStderr()}
	if t.node.JSON {
		outputs = outputs[1:]
	}
	if cli.IsTerminal(t.cmd.ErrOrStderr()) {
		_, _ = fmt.Fprint(t.cmd.ErrOrStderr(), cli.ClearLine) // the status line
	}
	for _, out := range outputs {
		if isDiscarded(out) {
			continue
		}
		_, err := fmt.Fprintf(out, "\nrecovery key for %s: %s\nSave it now, with the spaces. "+
			"Only this key unlocks the disk if the TPM fails.\n\n", strings.Map(cli.Harmless, machine), key)
		if err == nil {
			t.printedKey = key
			return nil
		}
	}
	return errors.New("the command cannot print the key; run it again without discarding its output")
}

// isDiscarded also recognizes a closed descriptor, for which Go opens the null device at startup.
func isDiscarded(w io.Writer) bool {
	file, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	info, err := file.Stat()
	if err != nil {
		return true
	}
	null, err := os.Stat(os.DevNull)
	return err == nil && os.SameFile(info, null)
}

// reprintRecoveryKey does nothing if the resumed install has no key yet.
func (t *takeover) reprintRecoveryKey(ctx context.Context, h *sshHost) error {
	if !t.standalone {
		return nil
	}
	list, err := t.client.RecoveryKeys(ctx, h.earlier.MachineID)
	if client.StatusOf(err) == http.StatusNotFound {
		return nil
	}
	for _, key := range list.Keys {
		if key.TaskID == h.earlier.TaskID {
			return t.printRecoveryKey(key.MachineName, key.Key)
		}
	}
	return err
}
