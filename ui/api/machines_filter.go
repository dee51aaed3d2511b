package api

import (
	"strings"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/filter"
)

// labelsOf tells a filter which labels the machines have.
func labelsOf(machines []*fleet.Machine) func(key string) bool {
	return func(key string) bool {
		for _, m := range machines {
			for name := range m.Labels {
				if strings.EqualFold(name, key) {
					return true
				}
			}
		}
		return false
	}
}

// recordSubject has the fields of filter.ReadsRecord. t is the machine's open or last task, or nil.
func recordSubject(m *fleet.Machine, t *fleet.Task) filter.Machine {
	subject := filter.Machine{ID: m.ID, Name: m.Name, Region: m.RegionID, Serial: m.IDs.Serial, UUID: m.IDs.UUID,
		MACs: m.IDs.MACs, Labels: m.Labels, Note: m.Note, OutOfService: m.OutOfService}
	if t != nil {
		subject.Task, subject.Batch = t.ID, t.BatchID
	}
	return subject
}

// matchingRecords returns the machines that the filter cannot rule out by their records.
func matchingRecords(f filter.Filter, machines []*fleet.Machine, task func(id string) *fleet.Task) (out []*fleet.Machine) {
	var subject filter.Machine // one allocation for the whole fleet
	readsTask := f.ReadsTask()
	for _, m := range machines {
		var t *fleet.Task
		if readsTask {
			t = task(m.TaskID)
		}
		subject = recordSubject(m, t)
		if f.MatchRecord(&subject) {
			out = append(out, m)
		}
	}
	return out
}

// filterSubjects works out only as much of each machine as a filter reads.
func (s *Server) filterSubjects(machines []*fleet.Machine, p *view.Picture, reads filter.Reads) []filter.Machine {
	present, subjects := s.Presenter(), make([]filter.Machine, len(machines))
	present.SkipDetails = true
	present.SkipHardware = reads < filter.ReadsHardware
	consensus.SideBySide(len(machines), func(i int) {
		m := machines[i]
		t := p.Task(m.TaskID)
		switch reads {
		case filter.ReadsRecord:
			subjects[i] = recordSubject(m, t)
		case filter.ReadsState:
			phase, _ := present.Phase(m, t)
			subjects[i] = recordSubject(m, t)
			subjects[i].State = string(phase)
		default:
			subjects[i] = view.FilterSubject(present.Machine(m, t), t)
		}
	})
	return subjects
}
