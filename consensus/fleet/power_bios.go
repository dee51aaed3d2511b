package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// NetbootEntries are the firmware's network boot entries, as the BMC listed them before a power-on.
type NetbootEntries struct {
	Names []string `json:"names,omitempty"`
}

// NoteBIOSChange records that the actor is about to send BIOS settings to a machine's BMC. The BMC holds the
// pending values, so nothing else is stored.
type NoteBIOSChange struct {
	MachineID string
	Changes   []BIOSChange
}

// BIOSChange is one setting. Viewers can read it in the audit log, so secrets must be masked.
type BIOSChange struct{ Name, Old, New string }

func (b NoteBIOSChange) apply(s *State, c Command) (any, error) {
	if err := s.CheckBIOSChange(b.MachineID, c.At); err != nil {
		return nil, err
	}
	var changes []audit.Phrase
	for _, change := range b.Changes {
		setting := audit.Phrase{Kind: "bios.setting", Args: audit.Args{"name": change.Name, "old": change.Old, "new": change.New}}
		changes = append(changes, setting)
	}
	s.recordMachine(c, s.machines[b.MachineID], audit.Fact{Kind: "bios.change_requested", Args: audit.Args{"changes": changes}})
	return nil, nil
}

// CheckBIOSChange says why a machine's BIOS settings must not be changed now. A BIOS job adds a reboot, and can
// use up the boot override of other work.
func (s *State) CheckBIOSChange(machineID string, at time.Time) error {
	m, err := s.machineForPower(machineID)
	if err != nil {
		return err
	}
	switch task := s.OpenTask(m); {
	case m.Protected:
		return refuse(Conflict, "machine %s is protected; to change its BIOS settings, first run lpmos machine unprotect %[1]s", m.Name)
	case task != nil:
		return refuse(Conflict, "machine %s has an open task; wait for it, or cancel it with lpmos task cancel %s", m.Name, task.ID)
	case m.installing(at):
		return m.refuseInstalling()
	case m.ApprovedErase(s.tasks[m.TaskID], at) != nil:
		return refuse(Conflict, "machine %s will run an installer at its next boot; wait for that boot, or cancel it", m.Name)
	case m.Power.Request.isSwitching():
		return refuse(Conflict, "machine %s has a power action in progress; try again when it finishes", m.Name)
	}
	return nil
}
