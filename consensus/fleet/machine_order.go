package fleet

import (
	"slices"
	"time"
)

// A clock can go back, so a later time does not prove a later event. The rules note where the log's order differs.

// IsRecent reports whether something happened less than limit ago. A time from before the clock went back is old.
func IsRecent(then, now time.Time, limit time.Duration) bool {
	return now.Sub(then) < limit && !IsFuture(then, now)
}

// IsFuture reports whether a stored time is further ahead than the differences between the nodes' clocks explain.
func IsFuture(then, now time.Time) bool { return then.Sub(now) > maxClockSkew }

// followOrder updates m, which is about to replace old.
func (s *State) followOrder(old, m *Machine) {
	if s.level < LevelHistory || old == nil {
		return
	}
	w := &m.Monitoring
	reports, earlier := osReports(m), osReports(old)
	isNew := func(at time.Time) bool { return at.Equal(s.now) && !slices.ContainsFunc(earlier, at.Equal) }
	switch {
	case w.BootedAt.IsZero():
		w.ReportPredatesBoot = false
	case slices.ContainsFunc(reports, isNew):
		w.ReportPredatesBoot = false
		if w.BootedAt.After(s.now) {
			w.BootedAt = s.now
		}
	case !w.BootedAt.Equal(old.Monitoring.BootedAt):
		w.ReportPredatesBoot = slices.ContainsFunc(reports, w.BootedAt.Before)
	}
	switch {
	case m.Installed == nil:
		w.InstallMisdated = false
	case installedTask(old) != installedTask(m):
		w.InstallMisdated = m.ReportedAt.After(s.now) && m.ReportedAt.After(m.Installed.At)
	case !m.ReportedAt.Equal(old.ReportedAt):
		w.InstallMisdated = m.Installed.At.After(m.ReportedAt)
	}
}

// osReports returns when the machine's OS has sent its first-boot reports, or was surveyed over SSH.
func osReports(m *Machine) (reports []time.Time) {
	if in := m.Installed; in != nil {
		reports = append(reports, in.CameUp)
		if in.FirstBoot != nil {
			reports = append(reports, in.FirstBoot.StartedAt)
		}
	}
	if m.LastBoot != nil && m.LastBoot.CameUp != nil {
		reports = append(reports, m.LastBoot.CameUp.At)
	}
	if m.Inventory != nil && m.Inventory.Host != nil && m.BootID == "" {
		reports = append(reports, m.ReportedAt)
	}
	return reports
}

// hasReportedSinceBoot reports whether one of osReports came after Monitoring.BootedAt.
func hasReportedSinceBoot(m *Machine) bool {
	w := m.Monitoring
	return !w.ReportPredatesBoot && slices.ContainsFunc(osReports(m), func(at time.Time) bool { return !at.Before(w.BootedAt) })
}

// hasReportedSinceInstall reports whether the inventory is newer than the install, which must exist.
func hasReportedSinceInstall(m *Machine) bool {
	return m.ReportedAt.After(m.Installed.At) != m.Monitoring.InstallMisdated
}
