package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
)

// Invitation is a token and the address of a node that knows it. The zero value
// is none.
type Invitation struct {
	Token   string
	Address string

	// AnyName and AnyAddress say that nobody has set name or cluster_listen, so that the node may choose.
	AnyName, AnyAddress bool

	// Notes receives the cluster's warning about the join, if it has one. With nil, the warning is only logged.
	Notes io.Writer
}

// String keeps the token out of logs and messages.
func (i Invitation) String() string { return "invitation to the node at " + i.Address }

// GoString is what %#v prints.
func (i Invitation) GoString() string { return i.String() }

// identify loads this node's identity. Without one, it joins the cluster of the invitation or creates
// a new cluster. A join may change the name in cfg.
func identify(ctx context.Context, cfg *config.Config, inv Invitation, listener net.Listener, c consensus.Config) (*trust.Identity, error) {
	now := c.Now
	if now == nil {
		now = time.Now
	}
	invited := inv != Invitation{}
	var token trust.Token
	var err error
	if invited {
		if token, err = trust.ParseToken(inv.Token); err != nil {
			return nil, err
		}
	}
	id, err := trust.Load(cfg.DataDir)
	switch {
	case err == nil && !invited:
		return id, nil
	case err == nil && trust.FingerprintOf(id.CA) == token.CA:
		return id, nil
	case err == nil:
		return nil, fmt.Errorf("%s belongs to cluster %s, but the join token is for another cluster; use another data directory, or delete this one if you no longer need its data", cfg.DataDir, id.Cluster)
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	// A directory from before there were clusters has a node's log, and no keys.
	kept, err := consensus.KeptID(datadir.Raft(cfg.DataDir))
	if err != nil {
		return nil, err
	}
	if invited {
		if kept != "" {
			return nil, fmt.Errorf("%s contains the Raft log of a standalone node; use another data directory, or delete this one if you no longer need its data", cfg.DataDir)
		}
		j := join{cfg: *cfg, token: token, to: inv.Address, anyName: inv.AnyName, anyAddress: inv.AnyAddress,
			version: c.Version, listener: listener, now: now, log: c.Logger, notes: inv.Notes}
		id, cfg.Name, err = j.run(ctx)
		return id, err
	}
	if dir, is := trust.Unfinished(cfg.DataDir); is {
		return nil, fmt.Errorf("%s contains an incomplete join; finish it with lpmos up --join TOKEN ADDRESS (the same token or a new one), or remove the directory to create a single-node cluster", dir)
	}
	if kept == "" {
		if err := checkNotExpected(ctx, *cfg, listener); err != nil {
			return nil, err
		}
	}
	id, err = trust.Found(cfg.DataDir, kept, now())
	if err != nil {
		return nil, err
	}
	c.Logger.Info("created a single-node cluster", "cluster", id.Cluster, "node", id.Node, "fingerprint", trust.FingerprintOf(id.CA).String())
	return id, nil
}
