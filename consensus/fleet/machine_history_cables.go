package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// At every boot, links take seconds to come up, and a switch announces itself only twice a minute (IEEE 802.1AB,
// msgTxInterval). So a cable that is missing from readings is only unheard at first, and gone if that lasts.

// Cable describes a NIC's link, including the switch and port at the other end if they are known.
type Cable struct {
	MAC string `json:"mac"`
	To  string `json:"to,omitempty"`
}

// NoteLostCables records the cables of a machine that have stayed without a link.
type NoteLostCables struct{ MachineID string }

func cableOf(p wire.Port) Cable {
	if p.Neighbour == nil {
		return Cable{MAC: p.MAC}
	}
	return Cable{MAC: p.MAC, To: words(p.Neighbour.Switch, p.Neighbour.Port)}
}

func (c Cable) text() string { return cmp.Or(c.To, "link") }

// lastCable returns a NIC's last known cable, or nil, and whether there is any reading for that NIC.
func (m *Machine) lastCable(mac string) (cable *Cable, wasRead bool) {
	for _, c := range m.UnheardCables {
		if c.MAC == mac {
			return &c, true
		}
	}
	for _, p := range m.Readings.Ports {
		if p.MAC == mac && p.Link {
			return new(cableOf(p)), true
		}
		wasRead = wasRead || p.MAC == mac
	}
	return nil, wasRead
}

// followCables notes in a copy of a machine how its new readings differ from the last.
func (s *State) followCables(old, m *Machine, c Command) {
	if s.level < LevelPlans || old.Readings == nil {
		return
	}
	isFirstLook := old.Readings.At.After(cmp.Or(m.FirstReport, m.ReportedAt)) && c.At.Sub(m.FirstSeen) < linkWait
	var changes []HardwareChange
	m.UnheardCables = nil
	for _, p := range m.Readings.Ports {
		was, wasRead := old.lastCable(p.MAC)
		is := cableOf(p)
		switch {
		case was == nil && p.Link && wasRead && !isFirstLook:
			changes = append(changes, HardwareChange{Part: PartCable, Name: p.MAC, Is: is.text()})
		case was == nil:
		case !p.Link || is.To == "" && was.To != "":
			m.UnheardCables = append(m.UnheardCables, *was)
		case differ(was.To, is.To):
			changes = append(changes, HardwareChange{Part: PartCable, Name: p.MAC, Was: was.To, Is: is.To})
		}
	}
	s.noteChanges(m, changes, c)
}

func (m *Machine) hasLost(c Cable, at time.Time) bool {
	hasNoLink := func(p wire.Port) bool { return p.MAC == c.MAC && !p.Link }
	return at.Sub(m.Readings.At) >= linkWait && slices.ContainsFunc(m.Readings.Ports, hasNoLink)
}

// LostCables returns the commands that are due, in no order.
func (s *State) LostCables(at time.Time) (commands []Body) {
	for _, m := range s.machines {
		if slices.ContainsFunc(m.UnheardCables, func(c Cable) bool { return m.hasLost(c, at) }) {
			commands = append(commands, NoteLostCables{MachineID: m.ID})
		}
	}
	return commands
}

func (b NoteLostCables) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, nil
	}
	m := *old
	m.UnheardCables = nil
	var changes []HardwareChange
	for _, cable := range old.UnheardCables {
		if old.hasLost(cable, c.At) {
			changes = append(changes, HardwareChange{Part: PartCable, Name: cable.MAC, Was: cable.text()})
		} else {
			m.UnheardCables = append(m.UnheardCables, cable)
		}
	}
	if len(changes) > 0 {
		s.noteChanges(&m, changes, c)
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}
