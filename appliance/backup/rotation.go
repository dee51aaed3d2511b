package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus"
)

var dailyName = regexp.MustCompile(`^lpmos-\d{4}-\d\d-\d\d\.age$`)

// Rotation manages a directory of daily backups. A node that has lost its data backs up as a new, empty cluster, so a
// file is overwritten or deleted only if its own header names the same cluster.
type Rotation struct {
	File       string // the new backup
	Passphrase Passphrase
	Keep       int // including File
}

// ProtectExisting is called before the new backup takes the name File. It refuses to replace another cluster's backup,
// and renames one with changes that a restore or a rollback has undone.
func (r Rotation) ProtectExisting(next Info) error {
	old, err := r.readOwn(r.File, next.Cluster)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("%s was not overwritten: %w; restore it if this node has lost its data, or move it elsewhere", r.File, err)
	case old.Epoch == next.Epoch && consensus.Continues(old.Index, next.Index):
		return nil
	}
	name := fmt.Sprintf("before-restore-%s-%d.age", old.Created.UTC().Format("2006-01-02-150405"), old.Index)
	return os.Rename(r.File, filepath.Join(filepath.Dir(r.File), name))
}

// Prune deletes the cluster's oldest daily backups. The warning is about the files that are not the cluster's.
func (r Rotation) Prune(saved Info) (warning string, err error) {
	dir := filepath.Dir(r.File)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", fmt.Errorf("cannot list old backups: %w", err)
	}
	var foreign []string
	own := 1
	for _, entry := range slices.Backward(entries) {
		if !dailyName.MatchString(entry.Name()) || entry.Name() == filepath.Base(r.File) {
			continue
		}
		file := filepath.Join(dir, entry.Name())
		if _, err := r.readOwn(file, saved.Cluster); err != nil {
			foreign = append(foreign, entry.Name()+": "+err.Error())
			continue
		}
		own++
		if own <= r.Keep {
			continue
		}
		if err := os.Remove(file); err != nil {
			return "", fmt.Errorf("cannot delete an old backup: %w", err)
		}
	}
	if len(foreign) == 0 {
		return "", nil
	}
	return fmt.Sprintf("%s has %s that this cluster will not delete (%s); restore the newest if this node has lost its data, "+
		"or move such files elsewhere", dir, plain.Count(len(foreign), "backup"), foreign[0]), nil
}

// checkNoEarlierCluster refuses a daily backup if an older one in its directory is from another cluster. The newest
// file is the obvious one to restore, but a node that has lost its data goes on making backups.
func checkNoEarlierCluster(file string, info Info, passphrase func() (Passphrase, error)) error {
	dir, name := filepath.Dir(file), filepath.Base(file)
	if !dailyName.MatchString(name) {
		return nil
	}
	entries, _ := os.ReadDir(dir) // what cannot be listed or read is no reason to refuse a restore
	for _, entry := range slices.Backward(entries) {
		if !dailyName.MatchString(entry.Name()) || entry.Name() >= name {
			continue
		}
		p, err := passphrase()
		if err != nil {
			return err
		}
		older := filepath.Join(dir, entry.Name())
		other, err := readHeader(older, p)
		if err != nil || other.Cluster == info.Cluster {
			continue
		}
		return fmt.Errorf("%s may be from a node that had lost its data: it has cluster %s with %s, but %s has cluster %s with %s; "+
			"restore that file, or copy this one to another directory if you are sure",
			file, info.Cluster, plain.Count(info.Machines, "machine"), older, other.Cluster, plain.Count(other.Machines, "machine"))
	}
	return nil
}

// readOwn returns the header of a backup, or an error unless the backup is the cluster's.
func (r Rotation) readOwn(file, cluster string) (Info, error) {
	info, err := readHeader(file, r.Passphrase)
	if err != nil {
		return Info{}, fmt.Errorf("it is unreadable and may belong to another cluster: %w", err)
	}
	if info.Cluster != cluster {
		return Info{}, fmt.Errorf("it belongs to another cluster, %s, with %s", info.Cluster, plain.Count(info.Machines, "machine"))
	}
	return info, nil
}

func readHeader(file string, p Passphrase) (Info, error) {
	f, err := os.Open(file)
	if err != nil {
		return Info{}, err
	}
	defer func() { _ = f.Close() }()
	stat, err := f.Stat()
	if err != nil {
		return Info{}, err
	}
	runtime.GC() // frees the 256 MB that the previous file's key took
	decrypted, err := Decrypt(f, stat.Size(), p)
	if err != nil {
		return Info{}, err
	}
	line, err := bufio.NewReaderSize(decrypted, maxBackupHead).ReadSlice('\n')
	if err != nil {
		return Info{}, err
	}
	return parseHead(line)
}
