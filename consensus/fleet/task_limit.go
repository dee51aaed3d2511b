package fleet

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/plain"
)

// taskLoad is what open tasks take up.
type taskLoad struct{ tasks, bytes int }

// replace accounts for a task that takes the place of another. Either may be nil.
func (l *taskLoad) replace(old, now *Task) {
	if old != nil && old.Open() {
		l.tasks, l.bytes = l.tasks-1, l.bytes-old.Spec.size()
	}
	if now != nil && now.Open() {
		l.tasks, l.bytes = l.tasks+1, l.bytes+now.Spec.size()
	}
}

// size counts the parts of a spec that can be large.
func (sp Spec) size() int {
	n := len(sp.UserData) + len(sp.NetworkConfig)
	for _, key := range sp.SSHKeys {
		n += len(key)
	}
	if len(sp.Data) > 0 {
		n += len(plain.JSON(sp.Data))
	}
	for name, value := range sp.Tags {
		n += len(name) + len(value)
	}
	return n
}

// CheckRoom refuses n more tasks like sp if they would exceed a limit, and warns from 80 % of it.
func (s *State) CheckRoom(n int, sp Spec) (warnings []string, err error) {
	if s.level < LevelRacks || n == 0 {
		return nil, nil
	}
	tasks, bytes := s.load.tasks+n, s.load.bytes+n*sp.size()
	if tasks >= maxOpenTasks/5*4 {
		warnings = append(warnings, fmt.Sprintf("this brings the number of open tasks to %d, and the limit is %d", tasks, maxOpenTasks))
	}
	if tasks > maxOpenTasks {
		return nil, refuse(Conflict, "%s; cancel some tasks, or wait for them to finish", warnings[0])
	}
	if bytes >= maxOpenBytes/5*4 {
		warnings = append(warnings, fmt.Sprintf("this brings the keys, user data and network configuration in open tasks to %s, and the limit is %s", plain.Bytes(uint64(bytes)), plain.Bytes(maxOpenBytes)))
	}
	if bytes > maxOpenBytes {
		return nil, refuse(Conflict, "%s; install fewer machines at a time, or fetch large user data with #include", warnings[len(warnings)-1])
	}
	return warnings, nil
}
