package fleet

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Restore reads a snapshot into a new state. A truncated or altered one is refused.
//
// Parsing JSON dominates a large fleet's startup, so several goroutines decode batches of lines,
// which are then applied in order.
func Restore(r io.Reader) (*State, error) { return restore(r, NewState()) }

func restore(r io.Reader, s *State) (*State, error) {
	lines := bufio.NewScanner(r)
	lines.Buffer(make([]byte, 0, 256<<10), maxLine)
	h, err := readHeader(lines)
	if err != nil {
		return nil, err
	}
	s.index = h.Index
	cut := make(chan *lineBatch, restorers)
	read := make(chan *lineBatch, restorers)
	spare := make(chan []byte, restorers) // the buffers of finished batches
	stop := make(chan struct{})
	go cutBatches(lines, cut, read, spare, stop)
	for range restorers {
		go func() {
			for b := range cut {
				b.decode()
			}
		}()
	}
	n := 0
	for b := range read {
		<-b.decoded
		if len(spare) < cap(spare) {
			spare <- b.lines[:0]
		}
		for _, v := range b.values {
			if n++; err == nil && n <= h.Records {
				if err = v.collection.restore(s, v.record); err != nil {
					err = fmt.Errorf("read snapshot record %d of %d: %w", n, h.Records, err)
				}
			}
		}
		if b.err != nil && err == nil {
			err = fmt.Errorf("read snapshot record %d of %d: %w", n+1, h.Records, b.err)
		}
		if err != nil && stop != nil {
			close(stop) // batches in flight still arrive
			stop = nil
		}
	}
	switch {
	case err != nil:
		return nil, err
	case n < h.Records:
		return nil, fmt.Errorf("read snapshot: truncated after %d of %d records", n, h.Records)
	case n > h.Records:
		return nil, fmt.Errorf("read snapshot: more than the expected %d records", h.Records)
	}
	return s, s.restored()
}

const (
	// maxLine bounds one record. Nothing that comes through the log is as large.
	maxLine = 1 << 30
	// restorers is how many goroutines decode: more would wait for the one that reads.
	restorers = 4
	// batchBytes is how much one of them takes at a time.
	batchBytes = 128 << 10
)

func readHeader(lines *bufio.Scanner) (h snapshotHeader, err error) {
	if !lines.Scan() {
		return h, fmt.Errorf("read snapshot header: %w", errors.Join(io.ErrUnexpectedEOF, lines.Err()))
	}
	if err := json.Unmarshal(lines.Bytes(), &h); err != nil {
		return h, fmt.Errorf("read snapshot header: %w", err)
	}
	if h.Format != "lpmos-fleet" {
		return h, fmt.Errorf("read snapshot: unsupported format %.40q", h.Format)
	}
	if h.Version > snapshotVersion {
		return h, fmt.Errorf("%w (version %d)", ErrNewerSnapshot, h.Version)
	}
	if h.Version < snapshotNoBoots {
		return h, fmt.Errorf("snapshot of version %d: %w", h.Version, ErrOldFormat)
	}
	return h, nil
}

// lineBatch is some lines of a snapshot, and what they say once they are decoded.
type lineBatch struct {
	lines   []byte
	ends    []int
	values  []decoded // up to the first that cannot be read
	err     error
	decoded chan struct{} // closed when values and err are there
}

// decoded is one line of a snapshot.
type decoded struct {
	collection *collection
	record     any
}

// cutBatches sends each batch both to the decoders and to the reader that waits for it.
func cutBatches(lines *bufio.Scanner, cut, read chan<- *lineBatch, spare <-chan []byte, stop <-chan struct{}) {
	defer close(read)
	defer close(cut)
	for more := true; more; {
		b := &lineBatch{decoded: make(chan struct{})}
		if len(spare) > 0 {
			b.lines = <-spare
		}
		for len(b.lines) < batchBytes {
			if more = lines.Scan(); !more {
				break
			}
			b.lines = append(b.lines, lines.Bytes()...)
			b.ends = append(b.ends, len(b.lines))
		}
		if !more {
			b.err = lines.Err()
		}
		select {
		case read <- b:
			cut <- b
		case <-stop:
			return
		}
	}
}

func (b *lineBatch) decode() {
	defer close(b.decoded)
	start := 0
	for _, end := range b.ends {
		v, err := decodeRecord(b.lines[start:end])
		if err != nil {
			b.err = err
			return
		}
		b.values = append(b.values, v)
		start = end
	}
}

// decodeRecord reads one line from Write.
func decodeRecord(line []byte) (decoded, error) {
	rest, ok := bytes.CutPrefix(line, []byte(`{"kind":"`))
	kind, rest, ok2 := bytes.Cut(rest, []byte(`","value":`))
	rest, ok3 := bytes.CutSuffix(rest, []byte("}"))
	if !ok || !ok2 || !ok3 {
		return decoded{}, fmt.Errorf("invalid record %.40q", line)
	}
	i := slices.IndexFunc(collections, func(c collection) bool { return c.kind == string(kind) })
	if i < 0 {
		return decoded{}, fmt.Errorf("%w (record %.40q)", ErrNewerSnapshot, kind)
	}
	v, err := collections[i].decode(rest)
	if r, ok := v.(*audit.Record); ok && err == nil {
		err = r.Intact()
	}
	return decoded{&collections[i], v}, err
}

func (s *State) restoreCluster(v *Cluster) error {
	if v.ID == "" || s.cluster != nil {
		return fmt.Errorf("cluster %q has no name or appears twice", v.ID)
	}
	s.cluster = v
	return nil
}

func (s *State) restoreLeader(v *Leader) error {
	if v.Term == 0 || s.leader.Term != 0 {
		return fmt.Errorf("leader %q has no term or appears twice", v.NodeID)
	}
	s.leader = *v
	return nil
}

func (s *State) restoreProfile(v *Profile) error {
	if v.Digest != v.sum() {
		return fmt.Errorf("profile %.64q does not match its digest", v.Name)
	}
	return putOnce("profile", s.profiles, v.Name, v)
}

func (s *State) restoreMachine(v *Machine) error {
	if err := putOnce("machine", s.machines, v.ID, v); err != nil {
		return err
	}
	s.shared.machine(v)
	s.indexMachine(v)
	return nil
}

func (s *State) restoreTask(v *Task) error {
	if err := putOnce("task", s.tasks, v.ID, v); err != nil {
		return err
	}
	s.shared.task(v)
	s.indexTask(v)
	s.load.replace(nil, v)
	return nil
}

func (s *State) restorePack(v *pack) error {
	if m := s.machines[v.MachineID]; m != nil {
		v.MachineID = m.ID
	}
	if err := s.past.restore(v); err != nil {
		return err
	}
	for _, t := range v.Tasks {
		t.Status, t.RegionID = wire.Status(s.shared.word(string(t.Status))), s.shared.word(t.RegionID)
		if t.PhoneToken != "" {
			s.byToken[t.PhoneToken] = t.ID
		}
	}
	s.past.list = append(s.past.list, v.Tasks...)
	return nil
}

func (s *State) restoreAuditRecord(v *audit.Record) error {
	s.audit = append(s.audit, v)
	return nil
}

func (s *State) restoreDone(v *doneRecord) error { return s.done.restore(v) }

func putOnce[T any](kind string, m map[string]*T, name string, v *T) error {
	if name == "" || m[name] != nil {
		return fmt.Errorf("%s %q has no name or appears twice", kind, name)
	}
	m[name] = v
	return nil
}

// restored puts every task where it belongs, now that all machines are known.
func (s *State) restored() error {
	for _, id := range slices.Sorted(maps.Keys(s.tasks)) {
		if t := s.tasks[id]; s.isPast(t) {
			s.past.list = append(s.past.list, newPast(t))
			delete(s.tasks, id)
		}
	}
	if err := s.past.restored(); err != nil {
		return err
	}
	for _, p := range s.past.list {
		if s.tasks[p.ID] != nil {
			return fmt.Errorf("read snapshot: task %q appears twice", p.ID)
		}
	}
	for _, m := range s.machines {
		s.settle(m.TaskID)
	}
	for _, t := range s.tasks {
		if b := s.batches[t.BatchID]; b != nil && (t.BatchPlace < 0 || t.BatchPlace >= len(b.Items)) {
			return fmt.Errorf("read snapshot: task %q is not in its batch", t.ID)
		}
	}
	if err := s.auditRestored(); err != nil {
		return err
	}
	return people.Restored(&s.Directory)
}

// decodePast reads a pack. Most of the line is base64, which does not need the JSON parser.
func decodePast(raw []byte) (any, error) {
	head, packed, ok := bytes.Cut(raw, []byte(`,"packed":"`))
	packed, ok2 := bytes.CutSuffix(packed, []byte(`"}`))
	if !ok || !ok2 {
		return nil, fmt.Errorf("%.40q is not a list of past tasks", raw)
	}
	v := new(pack)
	err := json.Unmarshal(slices.Concat(head, []byte("}")), v)
	if err != nil {
		return nil, err
	}
	v.Packed = make([]byte, base64.StdEncoding.DecodedLen(len(packed)))
	n, err := base64.StdEncoding.Decode(v.Packed, packed)
	v.Packed = v.Packed[:n:n]
	return v, err
}
