package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
)

// A node whose log or snapshots are damaged moves them aside and copies the state from the others. It
// must not vote meanwhile, because it has forgotten its vote and what it has acknowledged. So the
// leader demotes it first.

// membersFile remembers where the others are, for a node that cannot read its log.
const membersFile = "members"

// refillTime is how long the others are asked to take a damaged node back.
const refillTime = 20 * time.Second

// openOrRefill opens the log and the snapshots, or replaces damaged ones with an empty log.
func (n *Node) openOrRefill() (*disk, error) {
	cfg, others := n.cfg, n.dir.rememberedPeers()
	cfg.Join = cfg.Join || n.dir.has(joiningFile)
	var damage error
	switch {
	case n.dir.has(divergedFile):
		damage = ErrDiverged
	case len(others) == 0:
		return n.openOrRepair(cfg)
	case n.dir.has(dbFile) || n.dir.has(joiningFile):
		k, err := openDisk(n.dir, cfg)
		if !errors.Is(err, ErrCorrupt) {
			return k, err
		}
		damage = err
	default:
		damage = fmt.Errorf("%w: the Raft log is missing from %s", ErrCorrupt, n.dir.path)
	}
	if len(others) == 0 || n.caller == nil {
		return nil, damage
	}
	n.log.Error("this node's Raft log is corrupt; requesting a new copy from the other nodes", "error", damage)
	if err := n.askForRefill(others, refillTime); err != nil {
		return nil, errors.Join(damage, fmt.Errorf("and no other node can provide a new copy yet: %w", err))
	}
	if err := n.putAside(); err != nil {
		return nil, fmt.Errorf("move the corrupt Raft log aside: %w", err)
	}
	cfg.Join = true
	return openDisk(n.dir, cfg)
}

// askForRefill asks the leader to demote this node.
func (n *Node) askForRefill(others []raft.Server, within time.Duration) error {
	ctx, cancel := context.WithTimeout(n.ctx, within)
	defer cancel()
	c := change{Op: opRefill, ID: n.dir.id, Address: n.cfg.Network.Address()}
	var last error
	for {
		for _, s := range others {
			one, cancel := context.WithTimeout(ctx, memberTime)
			err := n.ask(one, http.MethodPost, string(s.Address), "/member", c, nil)
			cancel()
			if err == nil {
				return nil
			}
			last = err
		}
		if plain.Sleep(ctx, time.Second) != nil {
			return last
		}
	}
}

// putAside moves the log and the snapshots to a folder for later inspection. After a crash in between,
// the node starts as one that joins.
func (n *Node) putAside() error {
	if err := n.dir.write(joiningFile, "to be filled again by the others"); err != nil {
		return err
	}
	to := n.dir.file("damaged-" + n.cfg.Now().UTC().Format("20060102T150405"))
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, name := range []string{dbFile, "snapshots", divergedFile} {
		if err := os.Rename(n.dir.file(name), to+"/"+name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	n.log.Warn("the old Raft log was moved aside and can be deleted", "folder", to)
	return syncDir(n.dir.path)
}

// rememberMembers stores the addresses of the members.
func (n *Node) rememberMembers(servers []raft.Server) {
	if err := n.dir.storeMembers(servers); err != nil {
		n.log.Warn("could not store the addresses of the other nodes", "error", err)
	}
}

func (d *dataDir) storeMembers(servers []raft.Server) error {
	raw, err := json.Marshal(servers)
	if err != nil || len(servers) == 0 {
		return err
	}
	if had, err := os.ReadFile(d.file(membersFile)); err == nil && string(had) == string(raw)+"\n" {
		return nil
	}
	return d.write(membersFile, string(raw))
}

// rememberedPeers returns the other members, as they were when the node last ran.
func (d *dataDir) rememberedPeers() []raft.Server {
	raw, err := os.ReadFile(d.file(membersFile))
	if err != nil {
		return nil
	}
	var all []raft.Server
	if json.Unmarshal(raw, &all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(s raft.Server) bool { return string(s.ID) == d.id })
}
