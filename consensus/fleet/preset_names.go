package fleet

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// namePattern is a parsed pattern for host names, such as {role}-{01..40}.
type namePattern struct {
	parts           []string // text, and at odd indexes what was between braces
	counter         int      // the index of the range among the parts, 0 for none
	from, to, width int
}

func parseNames(text string) (p namePattern, err error) {
	bad := func(why string) error {
		return invalid("names", "name pattern %.80q: %s, as in web-{01..40} or {role}-{rack}-{unit}", text, why)
	}
	if len(text) > maxSetting {
		return p, bad("use a shorter one")
	}
	sample := ""
	for rest := text; rest != ""; {
		plain, after, open := strings.Cut(rest, "{")
		p.parts, sample = append(p.parts, plain), sample+plain
		if !open {
			break
		}
		inside, after, closed := strings.Cut(after, "}")
		if !closed || inside == "" || strings.ContainsAny(inside, "{, ") {
			return p, bad("put a range or a label between each pair of braces")
		}
		if first, last, isRange := strings.Cut(inside, ".."); isRange {
			from, err1 := strconv.ParseUint(first, 10, 30)
			to, err2 := strconv.ParseUint(last, 10, 30)
			if err1 != nil || err2 != nil || from > to || p.counter != 0 {
				return p, bad("use one range, from a lower number to a higher")
			}
			p.counter, p.from, p.to, p.width = len(p.parts), int(from), int(to), len(first)
		}
		p.parts, sample, rest = append(p.parts, inside), sample+"1", after
	}
	if text != "" && !ValidFQDN(sample) {
		return p, bad("use letters, digits and dashes, 63 at most")
	}
	return p, nil
}

// fill puts in the machine's labels, and returns the text on either side of the range.
func (p namePattern) fill(m *Machine) (before, after string, err error) {
	side := &before
	for i, part := range p.parts {
		switch {
		case i%2 == 0:
			*side += part
		case i == p.counter:
			side = &after
		default:
			value := cmp.Or(m.Labels[part], m.Labels[strings.ToLower(part)])
			if part == "serial" {
				value = cmp.Or(value, m.IDs.Serial)
			}
			if value == "" {
				return "", "", refuse(Conflict, "machine %s has no label %q, which its name is made from; set the label or change the pattern", m.Name, part)
			}
			*side += strings.Join(strings.FieldsFunc(strings.ToLower(value), func(r rune) bool { return strings.ContainsRune(" _/:", r) }), "-")
		}
	}
	return before, after, nil
}

// Namer gives out host names that no other machine has or is about to get.
type Namer struct {
	pattern namePattern
	owners  map[string]string // name in lower case → machine, or task if its machine is not known
	next    map[[2]string]int // by the text around the range
}

// Namer returns a namer for a pattern. With an empty one, machines keep their names.
func (s *State) Namer(pattern string) (*Namer, error) {
	p, err := parseNames(pattern)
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
	case !ValidFQDN(name):
		return refuse(Conflict, "machine %s cannot be named %.80q: use letters, digits and dashes, 63 at most", m.Name, name)
	case !n.free(m, name):
		return refuse(Conflict, "machine %s cannot be named %s, because another machine has that name or is about to get it; choose another", m.Name, name)
	}
	n.owners[strings.ToLower(name)] = m.ID
	return nil
}

func (n *Namer) free(m *Machine, name string) bool {
	owner, taken := n.owners[strings.ToLower(name)]
	return !taken || owner == m.ID
}

// Next returns the machine's own name if that fits the pattern, and else takes the first free one.
func (n *Namer) Next(m *Machine) (string, error) {
	p := n.pattern
	if len(p.parts) == 0 {
		return m.Name, nil
	}
	before, after, err := p.fill(m)
	if err != nil {
		return "", err
	}
	if p.counter == 0 {
		return before, n.Take(m, before)
	}
	name := func(i int) string { return fmt.Sprintf("%s%0*d%s", before, p.width, i, after) }
	if end := len(m.Name) - len(after); end > len(before) {
		if i, _ := strconv.Atoi(m.Name[len(before):end]); i >= p.from && i <= p.to && strings.EqualFold(name(i), m.Name) {
			return m.Name, nil
		}
	}
	series := [2]string{before, after}
	for i := max(p.from, n.next[series]); i <= p.to; i++ {
		n.next[series] = i + 1
		if n.free(m, name(i)) {
			return name(i), n.Take(m, name(i))
		}
	}
	return "", refuse(Conflict, "no name from %s to %s is left for machine %s; widen the range", name(p.from), name(p.to), m.Name)
}
