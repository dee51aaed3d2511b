package filter

import "slices"

// Reads says how much of a Machine a filter looks at, so that callers need not compute the rest.
// Each value includes the ones before it.
type Reads int

const (
	ReadsRecord   Reads = iota // labels and recordFields, which are stored as they are
	ReadsState                 // and State
	ReadsView                  // everything but Health and Hardware
	ReadsHardware              // everything
)

var (
	recordFields = []string{"id", "name", "region", "serial", "uuid", "mac", "label", "note", "task", "batch"}
	// poolFields are parsed like fields about hardware, but read none.
	poolFields = []string{"pool", "holder", "holdertype"}
)

func readsOf(t term) Reads {
	isField := slices.ContainsFunc(fields, func(f field) bool { return f.name == t.key })
	switch {
	case t.isHardware && !slices.Contains(poolFields, t.key):
		return ReadsHardware
	case t.isHardware, t.key == "", t.readsOther:
		return ReadsView
	case t.key == "state":
		return ReadsState
	case isField && !slices.Contains(recordFields, t.key):
		return ReadsView
	}
	return ReadsRecord
}

// Reads returns what Match, Check and Explain need of each machine.
func (f Filter) Reads() Reads {
	most := ReadsRecord
	for _, t := range f.terms {
		most = max(most, t.reads)
	}
	return most
}

// ReadsTask reports whether MatchRecord looks at Task or Batch.
func (f Filter) ReadsTask() bool {
	return slices.ContainsFunc(f.terms, func(t term) bool { return t.key == "task" || t.key == "batch" })
}

// MatchRecord is Match for only those terms that need no more than ReadsRecord.
func (f Filter) MatchRecord(m *Machine) bool {
	for _, t := range f.terms {
		if t.reads == ReadsRecord && !t.matches(m) {
			return false
		}
	}
	return f.valid
}
