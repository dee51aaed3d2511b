package hostcmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
)

// A Windows file starts with a BOM, which would become part of the secret.
func TestAMarkBeforeASecretIsNoticed(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("\uFEFFcorrect horse battery staple\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var told bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetErr(&told)
	if got, err := peoplecmd.NewPassword(cmd, file, "Password"); err == nil || !strings.Contains(err.Error(), "byte-order mark") {
		t.Errorf("a new password: %q, %v", got, err)
	}
	// Whatever sealed a backup must still open it.
	got, err := (&PassphraseFlag{file: file}).Choose(cmd)
	if err != nil || got != "\uFEFFcorrect horse battery staple" || !strings.Contains(told.String(), "byte-order mark") {
		t.Errorf("a passphrase: %q, %v, told %q", got, err, &told)
	}
	if again, err := (&PassphraseFlag{file: file}).ask(cmd); err != nil || again != got {
		t.Errorf("the same to open it: %q, %v", again, err)
	}
}
