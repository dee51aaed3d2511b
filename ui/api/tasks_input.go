package api

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// order turns a request into a command without ids. The machine is nil if only its MAC is known so far.
func (s *Server) order(w types.TaskRequest) (cmd fleet.CreateTask, m *fleet.Machine, err error) {
	if err := checkTaskRequest(w); err != nil {
		return cmd, nil, err
	}
	spec := specOfRequest(w)
	if spec.Settings, err = tidySettings(spec.Settings); err != nil {
		return cmd, nil, err
	}
	if err := spec.Network.CheckChanges(nil); err != nil {
		return cmd, nil, err
	}
	if m, cmd.TargetMAC, err = s.target(w); err != nil {
		return cmd, nil, err
	}
	spec.Network = withStaticImplied(spec.Network, m)
	known, requestedDisk := cmp.Or(m, &fleet.Machine{Name: cmd.TargetMAC}), spec.Disk
	if cmd.TargetMAC == "" {
		cmd.MachineID = known.ID
	}
	switch {
	case spec.OnlyErases():
		err = checkEraseAlone(w.Preset, w.OwnSettings)
	case w.OwnSettings:
		err = s.completeFromOwnSettings(&spec, m, w.Without)
	default:
		err = s.completeInstall(&spec, known, w.Without)
	}
	if err != nil {
		return cmd, nil, err
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		spec.Overrides = overridesOf(st, known, spec, w.OwnSettings && w.Preset == "")
		if m != nil && spec.Check() == nil { // the rule's own check does not know the machine's drivers
			err = cmp.Or(checkRecordedDisk(st, m, spec, requestedDisk), checkStorageImage(st, spec.Settings, m),
				checkAgainstPreset(st, m, spec, specOfRequest(w).Settings),
				checkInheritedNetwork(m, spec, specOfRequest(w).Settings))
		}
	})
	cmd.RegionID, cmd.Spec, cmd.Restart = cmp.Or(w.RegionID, known.RegionID, s.cfg.Region), spec, w.Restart
	return cmd, m, cmp.Or(spec.Check(), err)
}

// completeInstall fills in what a request for an install leaves out.
func (s *Server) completeInstall(spec *fleet.Spec, m *fleet.Machine, without []string) (err error) {
	if err := spec.CheckWithout(without); err != nil {
		return err
	}
	spec.Disk = cmp.Or(m.Disk, spec.Disk)
	var preset *fleet.Preset
	s.cfg.Cluster.View(func(st *fleet.State) { preset = st.Preset(spec.Preset) })
	spec.Settings, err = addToPreset(spec.Settings, preset, without)
	if err != nil {
		return err
	}
	if spec.Settings, err = s.withPreset(spec.Settings, spec.Preset, without); err != nil {
		return err
	}
	if err := s.chooseImage(spec, m); err != nil {
		return err
	}
	return s.nameFromPattern(spec, m)
}

// nameFromPattern replaces the spec's pattern of host names by the name that it gives the machine.
func (s *Server) nameFromPattern(spec *fleet.Spec, m *fleet.Machine) (err error) {
	if spec.Hostname == "" && spec.Names != "" {
		if spec.Hostname, err = s.nextName(spec.Names, m); err != nil {
			return err
		}
	}
	spec.Names = ""
	return nil
}

// checkEraseAlone refuses an erase that comes with the settings of an install.
func checkEraseAlone(preset string, reinstall bool) error {
	if preset != "" || reinstall {
		return fieldProblem("preset", "preset and reinstall cannot be used with an erase")
	}
	return nil
}

// nextName returns the host name that a pattern gives the machine.
func (s *Server) nextName(pattern string, m *fleet.Machine) (string, error) {
	var names *fleet.Namer
	var err error
	s.cfg.Cluster.View(func(st *fleet.State) { names, err = newNamer(st, pattern) })
	if err != nil {
		return "", err
	}
	return names.Next(m)
}

// target finds the machine that a request is for, and the MAC that the task names it by.
func (s *Server) target(w types.TaskRequest) (m *fleet.Machine, mac string, err error) {
	if w.TargetMAC == "" && w.MachineID == "" {
		return nil, "", fieldProblem("target_mac", "target_mac or machine_id is required")
	}
	if w.TargetMAC != "" {
		if mac, err = wire.ParseMAC(w.TargetMAC); err != nil {
			return nil, "", fieldProblem("target_mac", err.Error())
		}
	}
	var owner *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) {
		if owner = st.MachineByMAC(mac); w.MachineID != "" {
			m, err = findMachine(st, w.MachineID)
		}
	})
	switch {
	case m == nil:
		return owner, mac, err
	case mac != "" && owner != m:
		return nil, "", fieldProblem("target_mac", "MAC "+mac+" does not belong to machine "+m.Name)
	}
	return m, cmp.Or(mac, m.TargetMAC()), nil
}

// checkTaskRequest refuses what no task could use, and what would make the log large: a task
// is kept, and sent to every viewer. The rules refuse the rest.
func checkTaskRequest(w types.TaskRequest) error {
	if !printable(w.RegionID, 64) {
		return fieldProblem("region_id", "region_id contains unprintable characters")
	}
	for k, v := range w.Tags {
		if k == "" || !printable(k, 64) || !printable(v, 256) {
			return fieldProblem("tags", fmt.Sprintf("tag %.64q: must be printable, with at most 64 bytes in the name and 256 in the value", k))
		}
	}
	return nil
}

const maxSSHKeys = 100

// tidySettings normalises typed or pasted text (byte-order marks, line endings, several keys in one
// string) and refuses keys and disk rules that cannot work.
func tidySettings(set fleet.Settings) (_ fleet.Settings, err error) {
	if set.UserData, err = textfile.Decode("user data", []byte(set.UserData)); err != nil {
		return set, fieldProblem("user_data", err.Error())
	}
	if set.NetworkConfig, err = textfile.Decode("network configuration", []byte(set.NetworkConfig)); err != nil {
		return set, fieldProblem("network_config", err.Error())
	}
	var keys []string
	for _, pasted := range set.SSHKeys {
		for _, line := range textfile.Lines(pasted) {
			keys = append(keys, cloudinit.WithoutDash(line))
		}
	}
	if len(keys) > maxSSHKeys {
		return set, fieldProblem("ssh_keys", fmt.Sprintf("too many SSH keys (%d); the limit is %d", len(keys), maxSSHKeys))
	}
	for i, key := range keys {
		if err := cloudinit.CheckKey(key); err != nil {
			return set, fieldProblem(fmt.Sprintf("ssh_keys[%d]", i), fmt.Sprintf("SSH key %d: %v", i+1, err))
		}
	}
	set.SSHKeys, set.Disk, set.Names = keys, strings.TrimSpace(set.Disk), strings.TrimSpace(set.Names)
	set.Network = view.WithFullMACs(set.Network)
	if !printable(set.Disk, 256) {
		return set, fieldProblem("disk", "disk must be a serial number or WWN")
	}
	set = set.WithTidyDisks()
	return set, settings.CheckDisk(set.Disk)
}

// printable reports whether s is short enough and free of control characters.
func printable(s string, most int) bool {
	return len(s) <= most && strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0
}

func fieldProblem(field, message string) *types.Problem {
	p := types.NewProblem(http.StatusBadRequest, message)
	p.Errors = []types.FieldError{{Location: strings.TrimSuffix("body."+field, "."), Message: message}}
	return p
}
