package fleet

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Spec is what a task installs on its machine. task_spec_stored.go has its JSON.
type Spec struct {
	Settings // without Names: the pattern has been turned into Hostname

	Hostname string // empty keeps the machine's name
	Tags     map[string]string
	// Preset names the preset that the settings came from, if any.
	Preset string
	// Overrides names the settings that differ from the preset on purpose, such as image or network.vlan. The node
	// that takes the request works them out, and no rule reads them. They need LevelObserved.
	Overrides []string
	// OSVersion is the end of the image's name, if it was asked for apart: 12 for debian-12.
	OSVersion string
	// Reinstall is set if the task may lose only the machine's old system.
	Reinstall *planning.Reinstall
}

// ImageName is the name of the image that the spec asks for, or the text that takes its place for a profile.
func (sp Spec) ImageName() string { return sp.Source() }

// CheckTask reports why a new task would be refused: an *Error that names the field at fault
// (Invalid), or the open task or limit in its way (Conflict).
func (s *State) CheckTask(b CreateTask) error {
	mac := strings.ToLower(b.TargetMAC)
	m := s.targetOf(mac, b.MachineID)
	if !plain.ValidMAC(mac) && (mac != "" || m == nil) {
		return invalid("target_mac", "invalid MAC address %q; use the form 52:54:00:12:34:56", b.TargetMAC)
	}
	if err := s.checkSpec(b.Spec); err != nil {
		return err
	}
	return s.checkOpening(m, mac, b.Spec)
}

// checkOpening refuses one more open task for the MAC, whose machine may be nil.
func (s *State) checkOpening(m *Machine, mac string, sp Spec) error {
	open := s.TaskForMAC(mac)
	if mac == "" {
		open, mac = s.OpenTask(m), m.Name
	}
	if open != nil {
		return s.errBusy(mac, open)
	}
	_, err := s.CheckRoom(1, sp)
	return err
}

// OpenTask returns the machine's open task, or nil.
func (s *State) OpenTask(m *Machine) *Task {
	if t := s.tasks[m.TaskID]; t != nil && t.Open() {
		return t
	}
	return s.taskWaitingFor(m.IDs.MACs)
}

// errBusy never advises cancelling an approved install that is making progress.
func (s *State) errBusy(machine string, open *Task) error {
	if b := s.batches[open.BatchID]; s.level >= LevelDefaults && b.isPausedBefore(open) {
		return refuse(Conflict, "machine %s is waiting for its turn in rollout %s, which has stopped; resume or cancel that rollout first", machine, b.ID)
	}
	if open.NotStarted && open.Approval != nil {
		return refuse(Conflict, "task %s could not boot machine %s, but is still approved until %s UTC; run lpmos task retry %[1]s or lpmos task cancel %[1]s",
			open.ID, machine, open.Approval.ExpiresAt.UTC().Format(time.DateTime))
	}
	if open.AwaitsNextBoot() {
		return refuse(Conflict, "machine %s is already approved for an %s at its next network boot; reboot it, or first run lpmos task cancel %s",
			machine, open.Spec.Work(), open.ID)
	}
	if open.underWay() && open.Approval != nil && open.Spec.OnlyErases() {
		return refuse(Conflict, "%s is already erasing machine %s; wait until task %s has finished", plain.Who(open.Approval.By), machine, open.ID)
	}
	if open.underWay() && open.Approval != nil {
		return refuse(Conflict, "%s is already installing %s on machine %s; wait until task %s has finished", plain.Who(open.Approval.By), open.Spec.ImageName(), machine, open.ID)
	}
	return refuse(Conflict, "machine %s already has open task %s (%s); cancel it first", machine, open.ID, open.Status)
}

// isPausedBefore reports whether b, which may be nil, is a paused rollout that has yet to start the task.
func (b *Batch) isPausedBefore(t *Task) bool {
	if b == nil || b.Roll == nil || !b.Roll.Paused || !t.underWay() {
		return false
	}
	place := slices.IndexFunc(b.Items, func(item BatchItem) bool { return item.TaskID == t.ID })
	return place >= 0 && b.Roll.Turns[place].Stage == TurnWaiting
}

func (s *State) checkSpec(sp Spec) error {
	if sp.OnlyErases() {
		return sp.check(s.level)
	}
	if sp.Profile != "" {
		if err := cmp.Or(sp.check(s.level), s.CheckInstaller(sp.Profile)); err != nil {
			return err
		}
		return s.planner().Check(s.planInput(nil, sp, nil))
	}
	if sp.OSType() == "" {
		return invalid("image", "os_type is required, for example debian")
	}
	if s.images[sp.ImageName()] == nil {
		var have []string
		for _, i := range s.Images() {
			have = append(have, i.Name)
		}
		if len(have) == 0 {
			return invalid("image", "image %s not found; no images have been imported yet (lpmos image import FILE --name %s)", sp.ImageName(), sp.ImageName())
		}
		return invalid("image", "image %s not found; available images: %s", sp.ImageName(), strings.Join(have, ", "))
	}
	if err := sp.check(s.level); err != nil {
		return err
	}
	return s.planner().Check(s.planInput(nil, sp, s.images[sp.ImageName()]))
}

// Check refuses what is wrong with a spec whatever the state. Call it before proposing, since even a
// refused command takes room in the log.
func (sp Spec) Check() error { return sp.check(Level) }

func (sp Spec) check(level int) error {
	if !validHostnameAt(level, sp.Hostname) {
		return invalid("hostname", "invalid hostname %.80q: use up to 63 letters, digits and dashes", sp.Hostname)
	}
	if sp.OnlyErases() && sp.Hostname != "" {
		return invalid("hostname", "a hostname cannot be set for an erase")
	}
	return cmp.Or(sp.CheckFirstBoot(), sp.CheckErase(), sp.CheckStorage(), sp.CheckProfile())
}

func validHostnameAt(level int, name string) bool {
	if name == "" || plain.ValidHostname(name) {
		return true
	}
	return level >= LevelRacks && plain.ValidFQDN(name)
}
