package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/confine"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
)

// Enroll joins a cluster without running the node, which stays a standby until it is started. If the data
// directory already belongs to that cluster, Enroll changes nothing and returns false.
func Enroll(ctx context.Context, cfg config.Config, inv Invitation, version string) (joined bool, err error) {
	if _, err := trust.ParseToken(inv.Token); err != nil {
		return false, err
	}
	c := consensus.Config{Version: version, Logger: slog.New(slog.DiscardHandler)}
	if _, err := trust.Load(cfg.DataDir); err == nil {
		// The node may be running. With an identity, identify only compares the clusters.
		_, err := identify(ctx, &cfg, inv, nil, c)
		return false, err
	}
	release, err := claimDataDir(cfg)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, release()) }()

	cfg.ClusterListen, err = ListenAddress(ctx, cfg, inv)
	if err != nil {
		return false, err
	}
	// The cluster connects to this port before it accepts the token.
	listener, err := net.Listen("tcp", cfg.ClusterListen)
	if err != nil {
		return false, fmt.Errorf("cluster_listen: %w", err)
	}
	defer func() { _ = listener.Close() }()
	_, err = identify(ctx, &cfg, inv, listener, c)
	return err == nil, err
}

// claimDataDir creates and locks the data directory. release gives what root has written to the node's user.
func claimDataDir(cfg config.Config) (release func() error, err error) {
	if err := datadir.Check(cfg.DataDir); err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		user, err := confine.Find(cfg.User)
		if err != nil {
			return nil, err
		}
		if err := datadir.HandOver(cfg.DataDir, user); err != nil {
			return nil, err
		}
	}
	lock, err := datadir.Lock(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	giveBack := datadir.KeepOwner(cfg.DataDir)
	return func() error { return errors.Join(giveBack(), lock.Close()) }, nil
}
