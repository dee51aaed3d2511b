package bmcsim

import (
	"maps"
	"time"
)

const biosJobPath = tasksPath + "/bios"

// The callers of the methods in this file hold b.mu.

// post begins to apply the pending settings.
func (b *BMC) post() {
	b.settlePOST()
	s := &b.bios
	s.taken = object{}
	if (s.hasJob || b.config.Vendor != Dell) && !b.has("bios-ignores") {
		maps.Copy(s.taken, s.pending)
	}
	if s.takesEarly {
		clear(s.pending)
	}
	delay := b.config.POSTTime
	s.jobStarts = time.Now().Add(delay)
	if s.hasJob {
		delay += b.config.POSTTime
	}
	delay += b.startStagedRAIDJob(delay)
	s.postEnds = time.Now().Add(delay)
	if b.config.OnPOST != nil {
		b.config.OnPOST(b.pxeWorks(), delay)
	}
}

// settlePOST ends a POST whose time is up, or that has lost its power.
func (b *BMC) settlePOST() {
	b.settleRAIDJob()
	s := &b.bios
	hangs := s.hasJob && b.has("bios-job-hangs")
	switch {
	case s.taken == nil:
	case !time.Now().Before(s.postEnds) && !hangs:
		maps.Copy(s.current, s.taken)
		// What was written during the POST waits for the next.
		maps.DeleteFunc(s.pending, func(name string, value any) bool { return s.taken[name] == value || b.has("bios-ignores") })
		s.hasJob = s.hasJob && len(s.pending) > 0
		s.taken = nil
	case !b.config.Host.IsOn():
		s.hasJob = s.hasJob && !s.jobRuns() // a job that is cut off fails, and leaves its values pending
		s.taken = nil
	}
}

func (s *biosState) jobRuns() bool {
	return s.hasJob && len(s.taken) > 0 && !time.Now().Before(s.jobStarts)
}

func (b *BMC) biosJob() object {
	runs := b.bios.jobRuns()
	return object{"Name": "Configure: BIOS.Setup.1-1", "TaskState": either(runs, "Running", "Starting"),
		"Oem": object{"Dell": object{"JobState": either(runs, "Running", "Scheduled")}}}
}
