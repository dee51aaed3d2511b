//go:build linux

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// Restore turns a backup into the state of a node.
type Restore struct {
	File string // the backup
	// Passphrase is called if the file is encrypted. Unsealed allows a file that is not.
	Passphrase func() (Passphrase, error)
	Unsealed   bool
	DataDir    string // of a node that has no log yet
	// Secret is a file with the secret of the cluster, DIR/trust/secret of any of its nodes, for a backup that
	// lacks it. With the secret, the restored cluster is the same to its nodes and machines.
	Secret string
	// NewSecret ignores the secret in the backup.
	NewSecret bool
	Force     bool // even if a node of the cluster answers
	By        string
	Log       *slog.Logger
}

// Restored is the result of a restore.
type Restored struct {
	Info
	NodeID string `json:"node_id"` // of the node it is restored on
	// NewIdentity means that the cluster has new keys, so the old nodes must join again.
	NewIdentity bool `json:"new_identity"`
	// NewFirmwareCA means that machines that boot over HTTPS still trust only the old CA.
	NewFirmwareCA bool `json:"new_firmware_ca,omitempty"`
}

// answerTimeout is how long a node may take to show that it is there.
const answerTimeout = 2 * time.Second

// Run restores it. Everything that can be refused is refused before anything is
// written.
func (r Restore) Run(ctx context.Context) (out Restored, err error) {
	r.Passphrase = sync.OnceValues(r.Passphrase)
	info, state, err := r.readBackup()
	if err != nil {
		return Restored{}, err
	}
	if r.Secret == "" && !r.Unsealed { // a secret names the cluster
		if err := checkNoEarlierCluster(r.File, info, r.Passphrase); err != nil {
			return Restored{}, err
		}
	}
	if err := r.checkDir(); err != nil {
		return Restored{}, err
	}
	if err := r.checkGone(ctx, state); err != nil {
		return Restored{}, err
	}
	keys, err := r.keys(state.Cluster(), info.secret)
	if err != nil {
		return Restored{}, err
	}

	giveBack := datadir.KeepOwner(r.DataDir)
	dir, err := datadir.Lock(r.DataDir)
	if err != nil {
		return Restored{}, err
	}
	defer dir.Close()
	defer func() { err = errors.Join(err, giveBack()) }()
	out = Restored{Info: info, NewIdentity: keys == nil}
	if c := state.Cluster(); keys == nil && c != nil {
		out.NewFirmwareCA = len(c.FirmwareCert) > 0
	}
	if keys != nil {
		if out.NodeID, err = keys(); err != nil {
			return Restored{}, err
		}
	}
	out.NodeID, err = consensus.Restore(consensus.Restoring{Dir: datadir.Raft(r.DataDir), NodeID: out.NodeID, Term: info.Term, Created: info.Created, State: state,
		NewIdentity: out.NewIdentity, By: r.By, Logger: r.Log})
	return out, err
}

func (r Restore) readBackup() (Info, *fleet.State, error) {
	f, err := os.Open(r.File)
	if err != nil {
		return Info{}, nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	defer f.Close()
	return Read(f, r.Passphrase, r.Unsealed)
}

// checkDir refuses a directory that is not a node's, or holds a state.
func (r Restore) checkDir() error {
	found, err := os.ReadDir(r.DataDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("data directory: %w", err)
	}
	for _, f := range found {
		if !datadir.MayContain(f.Name()) {
			return fmt.Errorf("%s is not empty and is not an LPMOS data directory (it contains %q); restore into a dedicated directory", r.DataDir, f.Name())
		}
	}
	return consensus.CheckBare(datadir.Raft(r.DataDir))
}

// checkGone refuses while a node of the old cluster is running: both clusters would erase disks on the
// same approvals.
func (r Restore) checkGone(ctx context.Context, s *fleet.State) error {
	if r.Force {
		return nil
	}
	var members []roster.Member
	for _, n := range s.Nodes() {
		if n.ClusterAddress != "" {
			members = append(members, roster.Member{ID: n.ID, Name: n.Name, Address: n.ClusterAddress})
		}
	}
	return checkGone(ctx, members, "the cluster that this backup came from is still running",
		"remove any lost nodes with lpmos node remove, or join this node to the cluster with lpmos up --join")
}

// checkGone refuses while one of the nodes answers at its address.
func checkGone(ctx context.Context, members []roster.Member, what, instead string) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if alive := answering(ctx, members); len(alive) > 0 {
		return &StillThere{Nodes: alive, What: what, Instead: instead}
	}
	return nil
}

// answering returns the members whose address accepts connections. A live cluster must not be split in
// two.
func answering(ctx context.Context, members []roster.Member) []roster.Member {
	answers := make([]bool, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			if conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.Address); err == nil {
				conn.Close()
				answers[i] = true
			}
		})
	}
	wg.Wait()
	var out []roster.Member
	for i, m := range members {
		if answers[i] {
			out = append(out, m)
		}
	}
	return out
}

// StillThere reports that the cluster to be replaced is still running.
type StillThere struct {
	Nodes         []roster.Member
	What, Instead string
}

func (e *StillThere) Error() string {
	var at []string
	for _, n := range e.Nodes {
		at = append(at, fmt.Sprintf("node %s is responding at %s", cmp.Or(n.Name, n.ID), n.Address))
	}
	return fmt.Sprintf("%s: %s. Continuing would split the cluster, and each half could erase disks independently. Instead, %s", e.What, strings.Join(at, " and "), e.Instead)
}

// keys returns a function that writes the node's identity in the backup's cluster and returns its id,
// or nil if the cluster gets a new identity. secret is the backup's, or nil.
func (r Restore) keys(c *fleet.Cluster, secret *trust.Secret) (func() (string, error), error) {
	own, err := trust.Load(r.DataDir)
	have := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if r.NewSecret && have {
		return nil, fmt.Errorf("%s contains the keys of cluster %s; for a new secret, move its trust directory elsewhere", r.DataDir, own.Cluster)
	}
	hasSecret := secret != nil || r.Secret != ""
	if r.NewSecret || (!have && !hasSecret) {
		return nil, nil
	}
	if c == nil {
		return nil, errors.New("the backup is from a cluster that had no keys; omit --secret and restore into a directory that contains no keys")
	}
	if have && own.Cluster != c.ID {
		return nil, fmt.Errorf("%s contains the keys of cluster %s, but the backup is from cluster %s; restore into another directory", r.DataDir, own.Cluster, c.ID)
	}
	source, advice := "the secret in the backup", "restore into another directory"
	if r.Secret != "" {
		text, err := os.ReadFile(r.Secret)
		if err != nil {
			return nil, fmt.Errorf("cannot read the cluster secret: %w", err)
		}
		given, err := trust.ParseSecret(strings.TrimSpace(string(text)))
		if err != nil {
			return nil, fmt.Errorf("%s: %w; use the trust/secret file from one of the cluster's nodes", r.Secret, err)
		}
		secret, source, advice = &given, r.Secret, "omit --secret, or "+advice
	}
	if have {
		if hasSecret && *secret != own.Secret {
			return nil, fmt.Errorf("the cluster secret in %s does not match %s; %s", r.DataDir, source, advice)
		}
		return func() (string, error) { return own.Node, nil }, nil
	}
	ca, err := trust.OpenCA(c.ID, c.CACert, c.Sealed, *secret)
	if err != nil {
		return nil, fmt.Errorf("%s is not the secret of cluster %s: %w", source, c.ID, err)
	}
	return func() (string, error) {
		joining, err := trust.BeginJoin(r.DataDir)
		if err != nil {
			return "", err
		}
		der, err := joining.Request()
		if err != nil {
			return "", err
		}
		request, err := trust.ParseRequest(der)
		if err != nil {
			return "", err
		}
		cert, err := ca.Certify(request, time.Now())
		if err != nil {
			return "", err
		}
		id, err := joining.Finish(ca.Certificate(), cert, *secret)
		if err != nil {
			return "", err
		}
		return id.Node, nil
	}, nil
}
