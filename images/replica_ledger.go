package images

import (
	"bytes"
	"os"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/plain/jsonsum"
)

// ledger remembers across restarts which images the log has known. Only for those does absence from the state mean
// "deleted". Any other image may be newer than the state, as after a restore.
type ledger struct {
	file, epoch string

	mu    sync.Mutex
	saved []byte
	names map[string]string // by digest, as saved beside the manifests
}

type ledgerFile struct {
	Epoch   string   `json:"epoch"`
	Digests []string `json:"digests"`
}

// KeepUnknown marks the stored images that the ledger in file does not list as unregistered, and maintains that file
// from now on. A ledger that is missing, damaged or from another epoch lists nothing. Call it before Run.
func (r *Replicator) KeepUnknown(file, epoch string) {
	var known ledgerFile
	data, err := os.ReadFile(file)
	if err == nil {
		err = jsonsum.Unmarshal(data, &known)
	}
	if err != nil || known.Epoch != epoch {
		known.Digests = nil
	}
	r.store.mu.Lock()
	for digest, img := range r.store.images {
		img.unregistered = !slices.Contains(known.Digests, digest)
	}
	r.store.mu.Unlock()
	r.ledger = &ledger{file: file, epoch: epoch, saved: data}
	r.settle()
}

// remember updates the ledger and the names. Nothing is synced, because a lost write only keeps an image for longer.
func (r *Replicator) remember(wanted []Want) {
	l := r.ledger
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var digests []string
	names := map[string]string{}
	for _, w := range wanted {
		digests = append(digests, w.Digest)
		if l.names[w.Digest] == w.Name || r.store.saveName(w.Digest, w.Name) == nil {
			names[w.Digest] = w.Name
		}
	}
	l.names = names
	for digest, img := range r.store.stamped() {
		if !img.unregistered {
			digests = append(digests, digest)
		}
	}
	slices.Sort(digests)
	if err := l.save(slices.Compact(digests)); err != nil {
		r.log.Warn("cannot save the list of known images; a deleted image may be listed as unregistered after a restart", "error", err)
	}
}

func (l *ledger) save(digests []string) error {
	data, err := jsonsum.Marshal(ledgerFile{Epoch: l.epoch, Digests: digests})
	if err != nil || bytes.Equal(data, l.saved) {
		return err
	}
	l.saved = nil
	if err := os.WriteFile(l.file, data, 0o600); err != nil {
		return err
	}
	l.saved = data
	return nil
}
