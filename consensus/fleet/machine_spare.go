package fleet

import (
	"errors"
	"time"
)

// Spare names the machine that a command of a bulk action must leave alone if it is out of service. The proposing node
// may be behind, so the rule checks that again. The zero value spares nothing.
type Spare struct {
	MachineID   string `json:"machine_id"`
	IfProtected bool   `json:"if_protected,omitempty"` // a protected machine is spared too
}

// sparedField is the Field of a refusal by checkSpared.
const sparedField = "spare"

// Why says why the machine is spared, or is empty.
func (spare Spare) Why(m *Machine) string {
	if m == nil || m.ID != spare.MachineID {
		return ""
	}
	activities := ActivitiesOf(m, nil, "", time.Time{})
	if !spare.IfProtected {
		activities = activities.Without(ActivityProtected)
	}
	if why := activities.WhyNot(ActionBulk); why != "" {
		return "the machine " + why
	}
	return ""
}

func (s *State) checkSpared(spare Spare) error {
	why := spare.Why(s.machines[spare.MachineID])
	if why == "" || s.level < LevelHistory {
		return nil
	}
	return conflictIn(sparedField, "%s", why)
}

// IsSpared reports whether a command was refused because of its Spare.
func IsSpared(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Field == sparedField
}
