package installcmd

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// runNote is what a relayed run knows and the node does not. A second run resumes without it too, as from another
// computer, so errors are ignored.
type runNote struct {
	Flags        map[string]string `json:"flags"` // digests of the install settings, by flag
	Files        map[string]string `json:"files"` // digests of the files that they name, by flag
	OldHostKey   string            `json:"old_host_key"`
	OldRootDisks []wire.DiskID     `json:"old_root_disks"`
	NewLease     string            `json:"new_lease,omitempty"` // the new OS's address, if DHCP has changed it
}

// notePath is empty if the user has no home directory.
func notePath(task string) string {
	dir, err := cli.RelayNotesDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, digest(task)+".json")
}

func (t *takeover) noteOfCommand() runNote {
	return runNote{Flags: settingsDigests(t.cmd), Files: t.fileDigests()}
}

func (t *takeover) saveNote(h *sshHost, task string) {
	note := t.noteOfCommand()
	note.OldHostKey = h.oldHostKey
	note.OldRootDisks = h.oldRootDisks
	note.save(task)
}

func (n runNote) save(task string) {
	_ = os.MkdirAll(filepath.Dir(notePath(task)), 0o700)
	_ = os.WriteFile(notePath(task), []byte(plain.JSON(n)), 0o600)
}

func loadNote(task string) (note runNote) {
	data, _ := os.ReadFile(notePath(task))
	if json.Unmarshal(data, &note) != nil {
		return runNote{}
	}
	return note
}

func removeNote(task string) { _ = os.Remove(notePath(task)) }

// settingsDigests covers the given flags that decide what is installed. An image's URL may hold a password.
func settingsDigests(cmd *cobra.Command) map[string]string {
	var settings cobra.Command
	new(settingsFlags).add(&settings)
	digests := map[string]string{}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if settings.Flags().Lookup(f.Name) != nil || slices.Contains([]string{"preset", "without", "prepare", "skip-clear"}, f.Name) {
			digests["--"+f.Name] = digest(f.Value.String())
		}
	})
	return digests
}

// changedFlags names the settings that differ from the noted run. A command without any settings only resumes.
func (n runNote) changedFlags(now map[string]string) (names []string) {
	if n.Flags == nil || len(now) == 0 {
		return nil
	}
	for _, flags := range []map[string]string{n.Flags, now} {
		for name := range flags {
			if n.Flags[name] != now[name] {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// fileDigests leaves out files that are gone, and pipes, which can be read only once.
func (t *takeover) fileDigests() map[string]string {
	value := func(flag string) string { return t.cmd.Flag(flag).Value.String() }
	keys, _ := t.cmd.Flags().GetStringArray("ssh-keys")
	userData, _ := t.cmd.Flags().GetStringArray("user-data")
	digests := map[string]string{
		"--ssh-keys":       contentDigest(keys...),
		"--user-data":      contentDigest(userData...),
		"--network-config": contentDigest(value("network-config")),
	}
	image, err := os.Stat(value("image"))
	if t.standalone && err == nil && image.Mode().IsRegular() {
		digests["--image"] = fmt.Sprint(image.Size(), image.ModTime().UnixNano())
	}
	return digests
}

// contentDigest is empty unless all are readable regular files.
func contentDigest(paths ...string) (sum string) {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			return ""
		}
		text, err := textfile.ReadPacked(path)
		if err != nil {
			return ""
		}
		sum = digest(sum + text)
	}
	return sum
}

// changedFiles compares the files that both runs could read.
func (n runNote) changedFiles(now map[string]string) (names []string) {
	for flag, was := range n.Files {
		if was != "" && now[flag] != "" && was != now[flag] {
			names = append(names, "contents of "+flag)
		}
	}
	slices.Sort(names)
	return names
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}
