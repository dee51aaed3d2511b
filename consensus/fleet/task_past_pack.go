package fleet

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/lpmos/lpmos/agent/plain"
)

// pack holds some past tasks of one machine, in the order of their ids. Like every
// value of the state it is never changed.
type pack struct {
	MachineID string      `json:"machine_id,omitempty"`
	Tasks     []*pastTask `json:"tasks"`
	Packed    []byte      `json:"packed"` // the rest of each, as a line of JSON; deflated

	// install only saves work, so it is not stored. Redacting or deleting a task replaces its pack, which ends this too.
	install atomic.Pointer[openedTask]
}

var (
	dictionaryBytes = []byte(packDictionary)
	unpackers       = sync.Pool{New: func() any { return flate.NewReader(nil) }} // each has 40 kB of buffers
)

// lines returns the tasks as JSON. For a damaged pack, it returns placeholders that say so.
func (k *pack) lines() [][]byte {
	r := unpackers.Get().(io.Reader)
	defer unpackers.Put(r)
	_ = r.(flate.Resetter).Reset(bytes.NewReader(k.Packed), dictionaryBytes) // always returns nil
	b, err := io.ReadAll(io.LimitReader(r, maxLine))
	lines := bytes.Split(bytes.TrimSuffix(b, []byte("\n")), []byte("\n"))
	if err == nil && len(lines) != len(k.Tasks) {
		err = errors.New("the number of tasks does not match")
	}
	if err != nil {
		lines = nil
		for range k.Tasks {
			lines = append(lines, unreadable(err))
		}
	}
	return lines
}

func unreadable(err error) []byte {
	return []byte(plain.JSON(Task{Problem: plain.Cut("the stored task cannot be read: " + err.Error())}))
}

// line encodes the fields of a task that its pastTask does not hold.
func (t *pastTask) line() []byte {
	c := *t.task
	c.ID, c.Status, c.RegionID, c.MachineID, c.PhoneToken = "", "", "", "", ""
	return []byte(plain.JSON(c))
}

// from makes the task out of the lines of its pack.
func (t *pastTask) from(lines [][]byte) *Task {
	out := new(Task)
	if err := json.Unmarshal(lines[slices.Index(t.pack.Tasks, t)], out); err != nil {
		out = new(Task)
		json.Unmarshal(unreadable(err), out) //nolint:errcheck // we have just written it
	}
	out.ID, out.Status, out.RegionID, out.MachineID, out.PhoneToken = t.ID, t.Status, t.RegionID, t.MachineID, t.PhoneToken
	return out
}

// unpack returns tasks in full, and opens each pack once.
func unpack(past []*pastTask) []*Task {
	out := make([]*Task, len(past))
	opened := map[*pack][][]byte{}
	for i, t := range past {
		if t.task != nil {
			out[i] = t.task
			continue
		}
		if opened[t.pack] == nil {
			opened[t.pack] = t.pack.lines()
		}
		out[i] = t.from(opened[t.pack])
	}
	return out
}

// packs are those of each machine, in the order of the tasks in them. All but the
// last of a machine are full, so that they are the same whatever the order their
// tasks came in.
type packs struct {
	of     map[string][]*pack
	packer *flate.Writer // created on first use
	// redacted counts, by machine, the leading packs that are known to hold no secrets of a holder. It only saves
	// work, so it is not stored.
	redacted map[string]int
}

// limitRedacted has the packs from an index on checked again.
func (p *packs) limitRedacted(machineID string, from int) {
	if from < p.redacted[machineID] {
		p.redacted[machineID] = max(0, from)
	}
}

// all are the packs in a fixed order.
func (p *packs) all() (out []*pack) {
	for _, id := range slices.Sorted(maps.Keys(p.of)) {
		out = append(out, p.of[id]...)
	}
	return out
}

// add packs a task and returns all tasks that were repacked.
func (p *packs) add(t *pastTask) (changed []*pastTask) {
	of := p.of[t.MachineID]
	at := len(of)
	for at > 0 && (len(of[at-1].Tasks) < packSize || t.ID < of[at-1].Tasks[packSize-1].ID) {
		at--
	}
	tasks, lines := contents(of[at:])
	i, _ := slices.BinarySearchFunc(tasks, t.ID, func(o *pastTask, id string) int { return strings.Compare(o.ID, id) })
	return p.repack(t.MachineID, at, slices.Insert(tasks, i, t), slices.Insert(lines, i, t.line()))
}

// remove takes a task out, and gives those that it moved.
func (p *packs) remove(t *pastTask) (changed []*pastTask) {
	of := p.of[t.MachineID]
	at := slices.Index(of, t.pack)
	tasks, lines := contents(of[at:])
	i := slices.Index(tasks, t)
	return p.repack(t.MachineID, at, slices.Delete(tasks, i, i+1), slices.Delete(lines, i, i+1))
}

func contents(of []*pack) (tasks []*pastTask, lines [][]byte) {
	for _, k := range of {
		tasks, lines = append(tasks, k.Tasks...), append(lines, k.lines()...)
	}
	return tasks, lines
}

// repack replaces a machine's packs from an index on.
func (p *packs) repack(machine string, at int, tasks []*pastTask, lines [][]byte) (changed []*pastTask) {
	of := p.of[machine][:at]
	p.limitRedacted(machine, at)
	for _, k := range of {
		k.install.Store(nil) // or every full pack would keep a former install open
	}
	for from := 0; from < len(tasks); from += packSize {
		end := min(from+packSize, len(tasks))
		k := &pack{MachineID: machine, Packed: p.deflate(lines[from:end])}
		for _, t := range tasks[from:end] {
			moved := *t
			moved.task, moved.pack = nil, k
			k.Tasks = append(k.Tasks, &moved)
		}
		of, changed = append(of, k), append(changed, k.Tasks...)
	}
	if p.of == nil {
		p.of = map[string][]*pack{}
	}
	if p.of[machine] = of; len(of) == 0 {
		delete(p.of, machine)
	}
	return changed
}

func (p *packs) deflate(lines [][]byte) []byte {
	var out bytes.Buffer
	var err error
	if p.packer == nil {
		p.packer, err = flate.NewWriterDict(&out, flate.DefaultCompression, []byte(packDictionary))
	} else {
		p.packer.Reset(&out)
	}
	for _, line := range lines {
		if err == nil {
			_, err = p.packer.Write(append(line, '\n'))
		}
	}
	if err == nil {
		err = p.packer.Close()
	}
	if err != nil {
		panic("fleet: cannot pack: " + err.Error())
	}
	return bytes.Clone(out.Bytes())
}

// restore takes a pack that was read.
func (p *packs) restore(k *pack) error {
	of := p.of[k.MachineID]
	if n := len(k.Tasks); n == 0 || n > packSize || len(of) > 0 && len(of[len(of)-1].Tasks) < packSize {
		return errors.New("an archive of past tasks has the wrong size")
	}
	last := ""
	if len(of) > 0 {
		last = of[len(of)-1].Tasks[packSize-1].ID
	}
	for _, t := range k.Tasks {
		if t == nil || t.ID <= last || (&Task{Status: t.Status}).Open() {
			return errors.New("a past task has no ID, is open or is out of order")
		}
		t.MachineID, t.pack, last = k.MachineID, k, t.ID
	}
	if p.of == nil {
		p.of = map[string][]*pack{}
	}
	p.of[k.MachineID] = append(of, k)
	return nil
}
