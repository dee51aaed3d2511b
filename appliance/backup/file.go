package backup

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A backup is one file: a line of JSON that describes it (Info), the compressed snapshot, and a
// last line with the length and SHA-256 of everything before it. The last line has a fixed length, so
// truncation, changes and appended data are all detected.

// Info is the header of a backup.
type Info struct {
	Format   string    `json:"format"`
	Version  int       `json:"version"`
	Cluster  string    `json:"cluster,omitempty"` // id
	Node     string    `json:"node"`              // id of the node that made it
	Index    uint64    `json:"index"`             // of the state
	Term     uint64    `json:"term"`
	Epoch    uint64    `json:"epoch"`
	Created  time.Time `json:"created"`
	Machines int       `json:"machines"`
	Tasks    int       `json:"tasks"`
	Packing  string    `json:"packing"`
	// Encryption is empty, because backups are encrypted as a whole by the caller. Any other value comes
	// from a future version.
	Encryption string `json:"encryption"`
	// Unconfirmed marks the state of a node that had no majority: it may lack the latest changes.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	// These are computed while reading and are not in the file.
	Bytes       int64  `json:"bytes,omitempty"`
	SHA256      string `json:"sha256,omitempty"`       // of the file, as sha256sum prints it
	StateSHA256 string `json:"state_sha256,omitempty"` // of the state, as it was before it was packed
	// RecoveryKeys counts the keys of encrypted machines, which are sealed with the cluster secret.
	RecoveryKeys int `json:"recovery_keys,omitempty"`
	// HasSecret says that the backup contains the cluster secret; see WithSecret.
	HasSecret bool `json:"has_secret,omitempty"`

	secret *trust.Secret
}

const (
	backupFormat  = "lpmos-backup"
	backupVersion = 1
	backupPacking = "zstd"
)

// ErrUnusable means that a file is not a backup that this version can restore.
var ErrUnusable = errors.New("the backup cannot be used")

// backupEnd is the last line. Its length is the same for every backup.
func backupEnd(length int64, sum []byte) string {
	return fmt.Sprintf("%s-end %020d %x\n", backupFormat, length, sum)
}

var backupEndBytes = int64(len(backupEnd(0, make([]byte, sha256.Size))))

// Write writes a node's state to w, including everything acknowledged on any node before the call. A member
// that cannot confirm this, for lack of a majority or of disk space, writes what it has, marked as Unconfirmed. After
// an error, the output is invalid.
func Write(ctx context.Context, n *consensus.Node, w io.Writer) (Info, error) {
	err := n.Verify(ctx)
	st := n.Status()
	cannotCatchUp := errors.Is(err, consensus.ErrCutOff) || (err != nil && n.DiskFull())
	unconfirmed := cannotCatchUp && st.Applied > 0 && !st.Removed
	if err != nil && !unconfirmed {
		return Info{}, err
	}
	info := Info{Node: n.ID(), Term: st.Term, Created: time.Now().UTC(), Unconfirmed: unconfirmed}
	var snapshot *fleet.Snapshot
	n.View(func(s *fleet.State) {
		snapshot = s.Snapshot()
		info.describe(s)
	})
	return writeBackup(w, info, snapshot)
}

// describe fills in the header from the state.
func (i *Info) describe(s *fleet.State) {
	i.Index, i.Machines, i.Tasks = s.Index(), len(s.Machines()), 0
	for _, n := range s.TaskCounts() {
		i.Tasks += n
	}
	i.Cluster, i.Epoch = "", 0
	if c := s.Cluster(); c != nil {
		i.Cluster, i.Epoch = c.ID, c.Epoch
	}
}

func writeBackup(w io.Writer, info Info, snapshot *fleet.Snapshot) (Info, error) {
	info.Format, info.Version, info.Packing = backupFormat, backupVersion, backupPacking
	sum, length := sha256.New(), counter(0)
	out := io.MultiWriter(w, sum, &length)
	if err := json.NewEncoder(out).Encode(info); err != nil {
		return info, fmt.Errorf("cannot write the backup: %w", err)
	}
	packed, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return info, fmt.Errorf("cannot write the backup: %w", err)
	}
	state := sha256.New()
	if err := errors.Join(snapshot.Write(io.MultiWriter(packed, state)), packed.Close()); err != nil {
		return info, fmt.Errorf("cannot write the backup: %w", err)
	}
	if _, err := io.WriteString(out, backupEnd(int64(length), sum.Sum(nil))); err != nil {
		return info, fmt.Errorf("cannot write the backup: %w", err)
	}
	info.Bytes, info.SHA256, info.StateSHA256 = int64(length), fmt.Sprintf("%x", sum.Sum(nil)), fmt.Sprintf("%x", state.Sum(nil))
	return info, nil
}

// counter counts what is written to it.
type counter int64

func (c *counter) Write(b []byte) (int, error) {
	*c += counter(len(b))
	return len(b), nil
}
