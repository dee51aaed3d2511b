package consensus

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/plain/jsonsum"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// deferredFile holds machines' reports while the node cannot reach a majority, one command per line. Each has a
// checksum, and an empty line ends the file, so that a truncation is noticed. Releases up to 0.5.0 write neither.
const deferredFile = "deferred"

// maxDeferred bounds it. The ends of installs have room beyond that, for two reports from every machine that a cluster
// can have: an agent does not reboot until its result is stored.
const (
	maxDeferred     = 10_000
	maxDeferredEnds = maxDeferred + 2*20_000
)

func deferredLimit(body fleet.Body) int {
	switch body.(type) {
	case fleet.Advance, fleet.FinishInstall:
		return maxDeferredEnds
	}
	return maxDeferred
}

// deferred are commands that wait for a majority. They record facts (a finished install, a system that
// came up), so they can be proposed late and more than once.
type deferred struct {
	dir  *dataDir
	mu   sync.Mutex
	list []fleet.Command
}

func openDeferred(dir *dataDir) (*deferred, error) {
	d := &deferred{dir: dir}
	b, err := os.ReadFile(dir.file(deferredFile))
	if errors.Is(err, os.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read deferred reports: %w", err)
	}
	if d.list, err = parseDeferred(b); err != nil {
		return nil, fmt.Errorf("%w: %s: %w; to lose only the results of installs that finished without quorum, move that file aside",
			ErrCorrupt, dir.file(deferredFile), err)
	}
	return d, nil
}

func parseDeferred(text []byte) (list []fleet.Command, err error) {
	hasChecksums := false
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		if err := jsonsum.Check(line); err != nil {
			return nil, err
		}
		c, err := fleet.DecodeCommand(line)
		if err != nil {
			return nil, err
		}
		list = append(list, c)
		hasChecksums = hasChecksums || jsonsum.Has(line)
	}
	if len(list) == 0 || (hasChecksums && !bytes.HasSuffix(text, []byte("\n\n"))) {
		return nil, errors.New("the file is truncated")
	}
	return list, nil
}

// save writes the list. d.mu is held.
func (d *deferred) save() error {
	if len(d.list) == 0 {
		return d.dir.remove(deferredFile)
	}
	var b strings.Builder
	for _, c := range d.list {
		raw, err := c.Encode()
		if err != nil {
			return err
		}
		b.Write(jsonsum.Add(raw))
		b.WriteByte('\n')
	}
	return d.dir.write(deferredFile, b.String())
}

// Defer keeps a command on disk and proposes it as soon as a majority is in
// reach. It is for what has happened and cannot be refused any more, such as
// fleet.FinishInstall and fleet.ReportUp, when Propose said ErrNotReady.
func (n *Node) Defer(body fleet.Body) error {
	// After a rollback, the old release would refuse to start with a command in the file that it does not know.
	if err := n.CheckUpgraded(); err != nil && fleet.LevelOf(body) > n.level() {
		return err
	}
	d := n.deferred
	d.mu.Lock()
	defer d.mu.Unlock()
	raw, err := json.Marshal(body)
	if err != nil {
		return err
	}
	for _, c := range d.list {
		if had, err := json.Marshal(c.Body); err == nil && string(had) == string(raw) {
			return nil // a repeat
		}
	}
	if len(d.list) >= deferredLimit(body) {
		return fmt.Errorf("%d reports are already waiting for quorum", len(d.list))
	}
	d.list = append(d.list, n.newCommand(body))
	if err := d.save(); err != nil {
		d.list = d.list[:len(d.list)-1]
		return err
	}
	return nil
}

func (d *deferred) all() []fleet.Command {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.list)
}

// DeferredFor is the end of an install that waits for a majority.
func (n *Node) DeferredFor(taskID string) (fleet.FinishInstall, bool) {
	for _, c := range n.deferred.all() {
		if f, ok := c.Body.(fleet.FinishInstall); ok && f.TaskID == taskID {
			return f, true
		}
	}
	return fleet.FinishInstall{}, false
}

// proposeDeferred proposes the waiting commands, oldest first.
func (n *Node) proposeDeferred() {
	d := n.deferred
	for _, c := range d.all() {
		switch _, err := n.Propose(n.ctx, c.Body); {
		case err == nil:
			n.log.Info("recorded a machine report that was waiting for quorum")
		case fleet.ErrorCode(err) != "":
			n.log.Warn("a machine report that was waiting for quorum is out of date", "reason", err)
		default:
			return // try again later
		}
		d.mu.Lock()
		d.list = d.list[1:]
		if err := d.save(); err != nil {
			n.log.Warn("a recorded report may be proposed again after a restart", "error", err)
		}
		d.mu.Unlock()
	}
}
