package fleet

import (
	"errors"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// From LevelOutages on, a label in a profile's arguments can be a URL with a query. Its characters mean nothing to
// iPXE within a word, and GRUB gets the words in quotes. Scripts and answer files can reach a shell, and stay strict.

// ExpandArgs is Expand for the profile's arguments.
func (s *State) ExpandArgs(p *Profile, m *Machine, v Values, disks []wire.PlanDisk) (string, error) {
	return expand(p.Args, func(name string) (string, error) { return s.argValue(p, name, m, v, disks) })
}

func (s *State) argValue(p *Profile, name string, m *Machine, v Values, disks []wire.PlanDisk) (string, error) {
	if !strings.HasPrefix(name, "label:") || v.recorded(name, m) == "" || s.level < LevelOutages {
		return p.value(name, m, v, disks)
	}
	value := v.recorded(name, m)
	if !plain.IsWord(strings.NewReplacer("?", "_", "=", "_", "&", "_", "%", "_").Replace(value)) {
		return "", fmt.Errorf("the value is %.80q, but only letters, digits and . : _ / - ? = & %% are allowed in arguments", value)
	}
	return value, nil
}

// CheckValues is Profile.CheckValues with the rules of ExpandArgs.
func (s *State) CheckValues(p *Profile, m *Machine, disks []wire.PlanDisk) error {
	if s.level < LevelOutages {
		return p.CheckValues(m, disks)
	}
	return s.checkValues(p, m, sampleValues(), disks)
}

func (s *State) checkValues(p *Profile, m *Machine, v Values, disks []wire.PlanDisk) error {
	var last string
	args, err := expand(p.Args, func(name string) (string, error) {
		last = name
		return s.argValue(p, name, m, v, disks)
	})
	if err != nil { // the template was checked when it was made, so a value is at fault
		return p.refuseValue(m, last, errors.Unwrap(err))
	}
	if _, err := KernelLine(args); err != nil { // a label could be a word of iPXE's, such as &&
		return refuse(Conflict, "machine %s cannot boot profile %s with its labels: %v", m.Name, p.Name, err)
	}
	rest := *p
	rest.Args = ""
	return rest.checkValues(m, v, disks)
}
