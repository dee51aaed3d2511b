package recording

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/health"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/ipmi"
	"github.com/lpmos/lpmos/agent/lldp"
	"github.com/lpmos/lpmos/agent/wire"
)

// ErrNotRecorded is the answer to a command that the recording lacks.
var ErrNotRecorded = errors.New("no response was recorded for this command")

// Replay gives the recorded answers to the parsers of this build, and returns what they conclude. Without
// answers, it returns the recorded conclusions. It touches no file and no device.
func (r *Recording) Replay() (wire.Inventory, wire.Readings) {
	if r.Answers == nil {
		return r.Inventory, r.Readings
	}
	return conclude(context.Background(), newPlayer(r.Answers), r.Answers.BootMAC)
}

// Port returns a disk that answers as the recorded one did. It goes by the kernel's name.
func (r *Recording) Port(disk string) (inventory.Port, error) {
	if r.Answers == nil {
		return nil, ErrNotRecorded
	}
	return newPlayer(r.Answers).open(disk)
}

// player answers in the place of a machine.
type player struct {
	answers *Answers
	disks   map[string]*script
}

func newPlayer(a *Answers) player {
	p := player{answers: a, disks: map[string]*script{}}
	for name := range a.Disks {
		p.disks[name] = &script{exchanges: p.disk(name).Commands, asked: map[Command]int{}}
	}
	return p
}

func (p player) disk(name string) Disk {
	if d := p.answers.Disks[name]; d != nil {
		return *d
	}
	return Disk{}
}

func (p player) card(name string) Card {
	if c := p.answers.Cards[name]; c != nil {
		return *c
	}
	return Card{}
}

func (p player) Bytes(name string, limit int) []byte {
	data := p.answers.Files[key(name)]
	return bytes.Clone(data[:min(len(data), limit)])
}

func (p player) Arch() string                    { return p.answers.Arch }
func (p player) List(name string) []string       { return slices.Clone(p.answers.Dirs[key(name)]) }
func (p player) Resolve(name string) string      { return p.answers.Resolved[key(name)] }
func (p player) Exists(name string) bool         { return p.answers.Present[key(name)] }
func (p player) Card(name string) inventory.Card { return p.card(name).Card }
func (p player) commonSpeed(card string) int     { return p.card(card).CommonSpeed }
func (player) Residue(wire.Disk) wire.Residue    { return "" }

func (p player) HoldsSeed(drive string, _ int64) bool { return p.disk(drive).HoldsSeed }

// Link knows none outside sys, so that a walk up the tree ends whatever the file says.
func (p player) Link(name string) string {
	if !strings.HasPrefix(key(name), "sys/") {
		return ""
	}
	return p.answers.Links[key(name)]
}

func (p player) Stored(d wire.Disk) inventory.Stored {
	stored := p.disk(d.Name).Stored
	if stored == nil {
		return inventory.Stored{Contents: wire.Contents{Unreadable: "the disk contents were not recorded"}}
	}
	return *stored
}

func (p player) neighbour(card wire.NIC) (*wire.Neighbour, string) {
	recorded := p.card(card.Name)
	var frames [][]byte
	for _, frame := range recorded.LLDP {
		frames = append(frames, frame)
	}
	neighbour := lldp.NeighbourIn(frames, card)
	if neighbour == nil || !card.Link {
		return nil, recorded.NoNeighbour
	}
	return neighbour, ""
}

func (p player) open(disk string) (health.Device, error) {
	switch why := p.disk(disk).Unopened; {
	case why != "":
		return nil, errors.New(why)
	case p.disks[disk] == nil:
		return nil, ErrNotRecorded
	}
	return p.disks[disk], nil
}

func (p player) BMC() (ipmi.BMC, func(), error) {
	if len(p.answers.BMC) == 0 {
		return nil, nil, os.ErrNotExist
	}
	return &script{exchanges: p.answers.BMC, asked: map[Command]int{}}, func() {}, nil
}

// script is a recorded disk or BMC. A command gets its answers in their order, and then the last one again.
type script struct {
	exchanges []Exchange

	mu    sync.Mutex
	asked map[Command]int
}

func (s *script) answer(c Command) (Exchange, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.asked[c]
	s.asked[c]++
	found := -1
	for i := 0; i < len(s.exchanges) && earlier >= 0; i++ {
		if s.exchanges[i].Command == c {
			found = i
			earlier--
		}
	}
	if found < 0 {
		return Exchange{}, ErrNotRecorded
	}
	return s.exchanges[found], s.exchanges[found].Err()
}

func (s *script) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	e, err := s.answer(NVMeCommand(c))
	e.fill(c.Data)
	return e.Result, err
}

func (s *script) Send(c diskcmd.SCSICommand) (int, error) {
	e, err := s.answer(SCSICommand(c))
	return e.fill(c.In), err
}

func (s *script) Ask(_ context.Context, command ipmi.Command, request ...byte) ([]byte, error) {
	e, err := s.answer(ipmiCommand(command, request))
	if err != nil {
		return nil, err
	}
	answer := make([]byte, 256)
	return answer[:e.fill(answer)], nil
}

func (*script) Close() error { return nil }
