package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

type userDataHash [sha256.Size]byte

// failedHashes caches the user data of each failed install by task ID, because an older task is stored compressed.
type failedHashes struct {
	mu     sync.Mutex
	byTask map[string]userDataHash
}

// repeatCheck finds the installs that would repeat a mistake. One check serves all machines of a request.
type repeatCheck struct {
	state *fleet.State
	// The names of the machines on which user data has failed: all of them, and those that the caller may install.
	failed, usable map[userDataHash][]string
}

func (s *Server) newRepeatCheck(ctx context.Context, st *fleet.State) repeatCheck {
	c := repeatCheck{st, map[userDataHash][]string{}, map[userDataHash][]string{}}
	caller, hashes := actorOf(ctx), map[string]userDataHash{}
	s.failedHashes.mu.Lock()
	defer s.failedHashes.mu.Unlock()
	// The caller learns of a failure if they may use the machine m.
	add := func(taskID, name string, m *fleet.Machine, spec func() fleet.Spec) {
		hash, isCached := s.failedHashes.byTask[taskID]
		if !isCached {
			hash = sha256.Sum256([]byte(spec().UserData))
		}
		hashes[taskID] = hash
		c.failed[hash] = append(c.failed[hash], name)
		if st.CheckUse(m, caller) == nil {
			c.usable[hash] = append(c.usable[hash], name)
		}
	}
	for _, m := range st.Machines() {
		if hasFailedUserData(m) {
			add(m.Installed.TaskID, m.Name, m, func() fleet.Spec {
				spec, _ := st.InstalledWith(m)
				return spec
			})
		}
	}
	// A failure outlasts the reinstall of its machine for as long as other machines of its batch could repeat it.
	for _, b := range st.Batches() {
		place := slices.Index(b.Results, fleet.UserDataFailed)
		if place < 0 || installedBy(st, b.Items[place]) != nil {
			continue
		}
		item, waiting := b.Items[place], awaitingCorrection(st, b)
		if waiting == nil {
			continue
		}
		add(item.TaskID, item.Name, waiting, func() fleet.Spec { return cmp.Or(st.Task(item.TaskID), &fleet.Task{}).Spec })
	}
	s.failedHashes.byTask = hashes
	return c
}

// hasFailedUserData is false for a nil machine.
func hasFailedUserData(m *fleet.Machine) bool {
	return m != nil && view.HasInstalledOS(m) && fleet.HasUserDataFailure(m.Installed)
}

// notices are for the review of a task, which has no ID if it is only drafted. m may be nil.
func (c repeatCheck) notices(m *fleet.Machine, t *fleet.Task) []types.Notice {
	notices := c.failureNotices(t.Spec)
	if t.ID != "" {
		notices = append(notices, changedPresetNotices(c.state, cmp.Or(m, &fleet.Machine{}), t.Spec)...)
	}
	return notices
}

func (c repeatCheck) failureNotices(sp fleet.Spec) []types.Notice {
	if sp.UserData == "" || len(c.failed) == 0 {
		return nil
	}
	// A match with somebody else's machine would confirm a guess at its user data. That of a preset is no guess.
	machines := c.usable
	if preset := c.state.Preset(sp.Preset); preset != nil && preset.UserData == sp.UserData {
		machines = c.failed
	}
	names := machines[sha256.Sum256([]byte(sp.UserData))]
	if len(names) == 0 {
		return nil
	}
	text := "the same user data failed on " + someOf(names) + ", and may fail again; correct it before you install"
	return view.Notices(types.NoticeDanger, "This user data has already failed", text)
}

// changedPresetNotices names the settings in which a task lags behind its preset, without their values.
func changedPresetNotices(st *fleet.State, m *fleet.Machine, sp fleet.Spec) []types.Notice {
	preset := st.Preset(sp.Preset)
	if preset == nil {
		return nil
	}
	changed := slices.DeleteFunc(differingFromPreset(st, m, sp), func(name string) bool {
		isNotFromPreset := (name == "image" && preset.Image == "") || (name == "disk" && m.Disk != "")
		return isNotFromPreset || includesSetting(sp.Overrides, name)
	})
	if mayRepeatSettings(m, sp) && m.Preset == "" && len(changed) > 0 {
		saved, _ := st.InstalledWith(m)
		if saved.Preset == sp.Preset { // savedSettingsNotices has the rest
			changed = filterSettings(changed, differingSettings(saved.Settings, sp.Settings))
		}
	}
	if len(changed) == 0 {
		return nil
	}
	text := fmt.Sprintf("preset %s has changed since this task was created, and the task keeps the old %s; "+
		"to use the current preset, start a new install instead", sp.Preset, strings.Join(changed, ", "))
	return view.Notices(types.NoticeDanger, "Preset has changed", text)
}

// warnOfRetries adds the notices to the preview of a retry, which for a failed start is the only review.
func (s *Server) warnOfRetries(ctx context.Context, machines []*fleet.Machine, out []types.Outcome) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		check := s.newRepeatCheck(ctx, st)
		for i, m := range machines {
			t := st.Task(m.TaskID)
			if t != nil && out[i].Effect != nil && st.CheckUse(m, actorOf(ctx)) == nil {
				out[i].Warnings = view.NoticeTexts(check.notices(m, t))
			}
		}
	})
}
