package hostcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// PassphraseFlag names a file with the passphrase. The passphrase itself is never an argument, since
// every user of the host can see those.
type PassphraseFlag struct{ file string }

func (p *PassphraseFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.file, "passphrase-file", "", "read the passphrase from the first line of this `FILE` (LPMOS_PASSPHRASE_FILE)")
}

// ask gets the passphrase of an existing backup.
func (p *PassphraseFlag) ask(cmd *cobra.Command) (backup.Passphrase, error) {
	if file := p.source(); file != "" {
		return readPassphrase(file)
	}
	return askHidden(cmd, "Passphrase for the backup: ")
}

// Choose gets the passphrase for a new backup. It is typed twice, because a typo would only show when
// the backup is needed.
func (p *PassphraseFlag) Choose(cmd *cobra.Command) (backup.Passphrase, error) {
	if file := p.source(); file != "" {
		chosen, err := readPassphrase(file)
		if err == nil {
			err = chosen.Check()
		}
		if err == nil && cli.Marked(string(chosen)) {
			// Keep the mark: existing backups made with this file need it.
			_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: %s starts with a byte-order mark, which becomes part of the passphrase; you will not be able to type this passphrase at a prompt\n", file)
		}
		return chosen, err
	}
	first, err := askHidden(cmd, "New passphrase for the backup: ")
	if err != nil {
		return "", err
	}
	if err := first.Check(); err != nil {
		return "", err
	}
	again, err := askHidden(cmd, "Repeat the passphrase: ")
	if err != nil {
		return "", err
	}
	if first != again {
		return "", errors.New("the passphrases do not match; nothing was written")
	}
	return first, nil
}

func (p *PassphraseFlag) source() string {
	return cmp.Or(p.file, os.Getenv("LPMOS_PASSPHRASE_FILE"))
}

// maxPassphrase is far more than anybody types.
const maxPassphrase = 4 << 10

func readPassphrase(file string) (backup.Passphrase, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", fmt.Errorf("cannot read the passphrase: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", fmt.Errorf("cannot read the passphrase: %w", err)
	}
	// Windows has access lists, and makes up a mode that is the same for everybody.
	mode := info.Mode()
	if !cli.OnWindows && mode.IsRegular() && mode.Perm()&0o077 != 0 {
		return "", fmt.Errorf("%s is accessible to other users of this host (mode %04o): run chmod 600 on it, and change the secret if it may have been exposed", file, mode.Perm())
	}
	text, err := io.ReadAll(io.LimitReader(f, maxPassphrase))
	if err != nil {
		return "", fmt.Errorf("cannot read the passphrase: %w", err)
	}
	line, _, _ := strings.Cut(string(text), "\n")
	if line = strings.TrimSpace(line); line == "" { // trimmed like a typed one
		return "", fmt.Errorf("%s has no passphrase on its first line", file)
	}
	return backup.Passphrase(line), nil
}

// askHidden prompts for a passphrase without echo.
func askHidden(cmd *cobra.Command, question string) (backup.Passphrase, error) {
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !cli.IsTerminal(in) {
		return "", &cli.Hinted{Err: &cli.UsageError{Err: errors.New("cannot prompt for the passphrase: standard input is not a terminal")}, Hint: "use --passphrase-file, or set LPMOS_PASSPHRASE_FILE"}
	}
	line, err := cli.ReadHidden(cmd, in, question)
	if err != nil && cmd.Context().Err() == nil {
		err = fmt.Errorf("cannot read the passphrase: %w", err)
	}
	return backup.Passphrase(line), err
}
