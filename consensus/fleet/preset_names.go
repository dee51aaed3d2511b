package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// fillName puts in the machine's labels, and returns the text on either side of the range.
func (n *Namer) fillName(m *Machine) (before, after string, err error) {
	p := n.pattern
	side := &before
	for i, part := range p.Parts {
		switch {
		case i%2 == 0:
			*side += part
		case i == p.Counter:
			side = &after
		default:
			value := cmp.Or(m.Labels[part], m.Labels[strings.ToLower(part)])
			if part == "serial" {
				value = cmp.Or(value, m.IDs.Serial)
			}
			if value == "" && n.WithoutLabel != nil {
				value, err = n.WithoutLabel(m, strings.ToLower(part))
				if err != nil {
					return "", "", err
				}
			}
			if value == "" {
				return "", "", refuse(Conflict, "machine %s is missing label %q, which the name pattern uses; set the label or change the pattern", m.Name, part)
			}
			*side += strings.Join(strings.FieldsFunc(strings.ToLower(value), func(r rune) bool { return strings.ContainsRune(" _/:", r) }), "-")
		}
	}
	return before, after, nil
}

// Namer gives out host names that no other machine has or is about to get.
type Namer struct {
	// WithoutLabel, if set, gives the value for a machine that lacks the label, or "". Rules do not use it.
	WithoutLabel func(m *Machine, key string) (string, error)

	pattern settings.NamePattern
	owners  map[string]string // name in lower case → machine, or task if its machine is not known
	next    map[[2]string]int // by the text around the range
}

// Namer returns a namer for a pattern. With an empty one, machines keep their names.
func (s *State) Namer(pattern string) (*Namer, error) {
	p, err := settings.ParseNames(pattern)
	if err != nil {
		return nil, err
	}
	n := &Namer{pattern: p, owners: make(map[string]string, len(s.machines)), next: map[[2]string]int{}}
	add := func(name, owner string) {
		name = strings.ToLower(name)
		n.owners[name] = max(n.owners[name], owner) // the same in any order
	}
	for _, m := range s.machines {
		add(m.Name, m.ID)
		if a := m.Allocation(); a != nil {
			add(a.FormerName, m.ID)
		}
	}
	for _, t := range s.tasks {
		if t.Open() && t.Spec.Hostname != "" {
			add(t.Spec.Hostname, cmp.Or(t.MachineID, t.ID))
		}
	}
	return n, nil
}

// Take reserves a name for the machine.
func (n *Namer) Take(m *Machine, name string) error {
	switch {
	case name == m.Name:
		return nil
	case !plain.ValidFQDN(name):
		return refuse(Conflict, "machine %s cannot be named %.80q: use up to 63 letters, digits and dashes", m.Name, name)
	case !n.free(m, name):
		return refuse(Conflict, "machine %s cannot be named %s because the name is in use or reserved for another machine; choose another name", m.Name, name)
	}
	n.owners[strings.ToLower(name)] = m.ID
	return nil
}

func (n *Namer) free(m *Machine, name string) bool {
	owner, taken := n.owners[strings.ToLower(name)]
	return !taken || owner == m.ID
}

// Check says why Next would fail for the machine, and takes no name.
func (n *Namer) Check(m *Machine) error {
	defer func(next map[[2]string]int) { n.next = next }(maps.Clone(n.next))
	name, err := n.Next(m)
	if err == nil && !strings.EqualFold(name, m.Name) {
		delete(n.owners, strings.ToLower(name))
	}
	return err
}

// Next returns the machine's own name if that fits the pattern, and else takes the first free one.
func (n *Namer) Next(m *Machine) (string, error) {
	p := n.pattern
	if len(p.Parts) == 0 {
		return m.Name, nil
	}
	before, after, err := n.fillName(m)
	if err != nil {
		return "", err
	}
	if p.Counter == 0 {
		return before, n.Take(m, before)
	}
	name := func(i int) string { return fmt.Sprintf("%s%0*d%s", before, p.Width, i, after) }
	if end := len(m.Name) - len(after); end > len(before) {
		if i, _ := strconv.Atoi(m.Name[len(before):end]); i >= p.From && i <= p.To && strings.EqualFold(name(i), m.Name) {
			return m.Name, nil
		}
	}
	series := [2]string{before, after}
	for i := max(p.From, n.next[series]); i <= p.To; i++ {
		n.next[series] = i + 1
		if n.free(m, name(i)) {
			return name(i), n.Take(m, name(i))
		}
	}
	return "", refuse(Conflict, "no name from %s to %s is available for machine %s; widen the range", name(p.From), name(p.To), m.Name)
}
