package appliance

import (
	"context"
	"io"
	"runtime/debug"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// clusterAdapter is the consensus node as the API sees it.
type clusterAdapter struct{ *consensus.Node }

func (c clusterAdapter) Watch(since uint64) (api.Watcher, error) {
	w, err := c.Node.Watch(since)
	if err != nil {
		return nil, err
	}
	return w, nil
}

func (c clusterAdapter) SnapshotAndWatch(f func(*fleet.State)) api.Watcher {
	return c.Node.SnapshotAndWatch(f)
}

// memberAdapter lets the API manage the cluster's members.
type memberAdapter struct{ *cluster.Member }

func (m memberAdapter) NewToken(ctx context.Context, by string) (types.JoinToken, error) {
	token, expires, err := m.Member.NewToken(ctx, by)
	return types.JoinToken{Token: token, ExpiresAt: expires, Address: m.Address()}, err
}

func (m memberAdapter) Transfer(ctx context.Context, to, by string) error {
	return m.TransferLeadership(ctx, to, by)
}

func (m memberAdapter) Backup(ctx context.Context, w io.Writer) error {
	_, err := backup.Write(ctx, m.Node, w)
	return err
}

func encryptBackup(w io.Writer, text string) (io.WriteCloser, error) {
	passphrase := backup.Passphrase(text)
	if err := passphrase.Check(); err != nil {
		return nil, &fleet.Error{Code: fleet.Invalid, Field: "passphrase", Message: err.Error()}
	}
	// scrypt takes 256 MB. Left to itself, the garbage collector would let the heap grow to twice that.
	defer debug.FreeOSMemory()
	return backup.Encrypt(w, passphrase, backup.Work)
}
