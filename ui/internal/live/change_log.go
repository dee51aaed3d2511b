package live

import (
	"slices"
	"sort"
	"strconv"
	"sync/atomic"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// thing is what an update is about.
type thing struct {
	kind rune // 't'ask, 'm'achine, 'i'mage, 'n'ode, 'b'atch, 'p'reset, or a record of the 'a'udit
	id   string
}

// change is an event that viewers are sent. All viewers share it.
type change struct {
	event fleet.Event
	about thing
	seq   uint64 // position in its log, from 1

	// origin locates the task_created or hardware event that this update includes, if any.
	origin struct{ seq, index uint64 }
	// replacedBy is the seq of the next update about the same thing, or 0.
	replacedBy atomic.Uint64
}

// typeOf returns the frame type for an update of the backlog. A viewer that skipped the
// creation of a task, or a hardware report, still learns of it.
func (b backlog) typeOf(u *change) fleet.EventType {
	skipped := u.origin.seq > b.from && u.origin.index > b.fromIndex
	switch {
	case skipped && u.event.Type == fleet.EventStatus:
		return fleet.EventTaskCreated
	case skipped && u.event.Type == fleet.EventMachine:
		return fleet.EventHardware
	}
	return u.event.Type
}

// changeLog holds the updates that some viewer has yet to send. A viewer has only a position in it, so
// memory does not grow with the number of viewers that are behind.
type changeLog struct {
	updates []*change // never changed in place, because viewers read it without a lock
	newest  map[thing]*change
	seq     uint64
}

// backlog is the part of a log after position from, through position to.
type backlog struct {
	updates   []*change
	from, to  uint64
	fromIndex uint64 // see afterIndex
}

// add appends an event, unless viewers have no frame for it.
func (l *changeLog) add(e fleet.Event) {
	if e.Type == fleet.EventTaskRedacted {
		e.Type = fleet.EventStatus // viewers replace their copy of the task
	}
	about, ok := thingOf(e)
	if !ok {
		return
	}
	l.seq++
	if e.Type == fleet.EventAudit {
		about.id = strconv.FormatUint(l.seq, 10) // never coalesced
	}
	u := &change{event: e, about: about, seq: l.seq}
	if old := l.newest[about]; old != nil {
		u.origin = old.origin
		old.replacedBy.Store(u.seq)
	}
	if e.Type == fleet.EventTaskCreated || e.Type == fleet.EventHardware {
		u.origin.seq, u.origin.index = u.seq, e.Index
	}
	if l.newest == nil {
		l.newest = map[thing]*change{}
	}
	l.newest[about] = u
	l.updates = append(l.updates, u)
	if mayEndManualBoot(e) {
		l.add(fleet.Event{Type: fleet.EventBatch, Index: e.Index, ID: e.Task.BatchID}) // pairOf looks it up
	}
}

// mayEndManualBoot reports whether a task of a batch has just started that a person may have had to boot. That changes
// the batch's summary, but not the batch itself, so the log has no event for it.
func mayEndManualBoot(e fleet.Event) bool {
	t := e.Task
	if e.Type != fleet.EventStatus || t == nil || t.BatchID == "" {
		return false
	}
	return t.Status == wire.StatusInstalling && t.Progress != nil && t.Progress.Stage == wire.StagePartitioning
}

func thingOf(e fleet.Event) (thing, bool) {
	switch e.Type {
	case fleet.EventTaskCreated, fleet.EventStatus, fleet.EventTaskRedacted, fleet.EventTaskDeleted:
		return thing{'t', e.TaskID}, true
	case fleet.EventHardware, fleet.EventMachine, fleet.EventMachineDeleted:
		return thing{'m', e.MachineID}, true
	case fleet.EventImage, fleet.EventImageDeleted:
		return thing{'i', e.Name}, true
	case fleet.EventNode, fleet.EventNodeDeleted:
		return thing{'n', e.ID}, true
	case fleet.EventBatch, fleet.EventBatchDeleted:
		return thing{'b', e.ID}, true
	case fleet.EventPreset, fleet.EventPresetDeleted:
		return thing{'p', e.Name}, true
	case fleet.EventAudit:
		return thing{kind: 'a'}, true
	}
	return thing{}, false
}

// after returns the updates that follow a position.
func (l *changeLog) after(seq uint64) backlog {
	first := sort.Search(len(l.updates), func(i int) bool { return l.updates[i].seq > seq })
	return backlog{updates: l.updates[first:], from: seq, to: l.seq}
}

// afterIndex leaves out the updates through an index of the cluster's log.
func (b backlog) afterIndex(index uint64) backlog {
	first := sort.Search(len(b.updates), func(i int) bool { return b.updates[i].event.Index > index })
	b.updates, b.fromIndex = b.updates[first:], index
	return b
}

// replaces reports whether the backlog has a newer update about the same thing.
func (b backlog) replaces(u *change) bool {
	next := u.replacedBy.Load()
	return next != 0 && next <= b.to
}

// trim drops the updates through a position, and all that were replaced.
func (l *changeLog) trim(seq uint64) {
	rest := l.after(seq)
	l.updates = slices.DeleteFunc(slices.Clone(rest.updates), rest.replaces)
	l.newest = make(map[thing]*change, len(l.updates))
	for _, u := range l.updates {
		l.newest[u.about] = u
	}
}
