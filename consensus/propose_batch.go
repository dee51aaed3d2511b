package consensus

import (
	"context"
	"errors"
	"runtime"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	maxBatch = 256     // commands in one log entry
	maxEntry = 4 << 20 // bytes of one command; a batch is closed at half of it
)

// proposal is one attempt to get a command into the log.
type proposal struct {
	command []byte
	failed  chan error // success is reported by the state machine
}

// submit makes one attempt. Any error but ErrUncertain means that the command was not taken.
func (n *Node) submit(ctx context.Context, p proposal, applied <-chan outcome) (outcome, error) {
	select {
	case n.queue <- p:
	case <-ctx.Done():
		return outcome{}, ctx.Err()
	}
	select {
	case o := <-applied:
		return o, nil
	case err := <-p.failed:
		return outcome{}, err
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return outcome{}, ErrUncertain
}

// sendProposals sends one entry at a time to the leader. Commands that arrive meanwhile share the next one.
func (n *Node) sendProposals() {
	for {
		var batch []proposal
		select {
		case <-n.ctx.Done():
			return
		case p := <-n.queue:
			batch = append(batch, p)
		}
		runtime.Gosched() // callers that the last entry has just answered may have more
		commands, size := [][]byte{batch[0].command}, len(batch[0].command)
		for len(n.queue) > 0 && len(batch) < maxBatch && size < maxEntry/2 {
			p := <-n.queue
			batch, commands, size = append(batch, p), append(commands, p.command), size+len(p.command)
		}
		n.sendBatch(batch, fleet.JoinEntry(commands))
	}
}

func (n *Node) sendBatch(batch []proposal, entry []byte) {
	err := n.forward(entry)
	if err == nil {
		return
	}
	for i, p := range batch {
		if errors.Is(err, ErrNoSpace) && len(batch) > 1 {
			n.sendBatch(batch[i:i+1], p.command) // some of them may be allowed to use the reserve
			continue
		}
		p.failed <- err
	}
}
