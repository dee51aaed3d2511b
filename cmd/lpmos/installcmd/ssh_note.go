package installcmd

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// runNote is what a relayed run knows and the node does not. A second run resumes without it too, as from another
// computer, so it is kept in the cache and errors are ignored.
type runNote struct {
	Flags        map[string]string `json:"flags"` // digests of the install settings, by flag
	OldHostKey   string            `json:"old_host_key"`
	OldRootDisks []wire.DiskID     `json:"old_root_disks"`
}

// notePath is empty if the user has no cache directory.
func notePath(task string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(cache, "lpmos", "relay", digest(task)+".json")
}

func (t *takeover) saveNote(h *sshHost, task string) {
	note := runNote{Flags: settingsDigests(t.cmd), OldHostKey: h.oldHostKey, OldRootDisks: h.oldRootDisks}
	_ = os.MkdirAll(filepath.Dir(notePath(task)), 0o700)
	_ = os.WriteFile(notePath(task), []byte(plain.JSON(note)), 0o600)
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
		if settings.Flags().Lookup(f.Name) != nil || f.Name == "preset" || f.Name == "without" {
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

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}
