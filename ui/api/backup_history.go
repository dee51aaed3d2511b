package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/plain/jsonsum"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// rememberedBackups is more than one, because the newest downloads may still fail.
const rememberedBackups = 5

// backupDownload has the arguments of the audit record of a backup.
type backupDownload struct {
	ID      string    `json:"id"`
	Node    string    `json:"node"`
	By      string    `json:"by"`
	At      time.Time `json:"at"`
	Offline bool      `json:"offline"`
}

// scheduleResult is how this node's last scheduled backup ended, unless a later backup has succeeded.
type scheduleResult struct {
	Problem string `json:"problem,omitempty"`
	ByTimer bool   `json:"by_timer,omitempty"` // and not by a schedule that the node cannot see, such as cron
}

type backupHistoryFile struct {
	Downloads []backupDownload `json:"downloads"`
	Schedule  *scheduleResult  `json:"schedule,omitempty"`
}

// BackupHistory keeps the newest backups in a file on this node, because the audit log drops old records. The file also
// has the result of the scheduled backup, which a restart must not clear.
type BackupHistory struct {
	// HasTimer reports whether the backup timer is enabled on this host. It may be nil.
	HasTimer func() bool

	file   string     // empty if nothing is stored
	saving sync.Mutex // separate from mu, so that a hung disk does not block readers

	mu        sync.Mutex
	downloads []backupDownload
	schedule  *scheduleResult // nil before the first result
}

// OpenBackupHistory reads the file. The history is usable even with an error: it starts again from the audit log.
func OpenBackupHistory(file string) (*BackupHistory, error) {
	h := &BackupHistory{file: file}
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	var stored backupHistoryFile
	if err == nil {
		err = jsonsum.Unmarshal(data, &stored)
	}
	if err != nil {
		return h, fmt.Errorf("cannot read %s: %w", file, err)
	}
	h.downloads = stored.Downloads
	h.schedule = stored.Schedule
	return h, nil
}

// remembered may be called on a nil history.
func (h *BackupHistory) remembered() []backupDownload {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.downloads)
}

// Update saves the newest backups of the audit log. Calls must not overlap.
func (h *BackupHistory) Update(trail []*audit.Record) error {
	before := h.remembered()
	downloads := successfulBackups(h.remembered(), trail)
	downloads = downloads[:min(len(downloads), rememberedBackups)]
	if slices.EqualFunc(before, downloads, func(a, b backupDownload) bool { return a.ID == b.ID }) {
		return nil
	}
	h.mu.Lock()
	h.downloads = downloads
	h.mu.Unlock()
	return h.save()
}

// setSchedule stores a problem of the scheduled backup, or with "" that a backup has succeeded.
func (h *BackupHistory) setSchedule(problem string) error {
	result := scheduleResult{Problem: problem, ByTimer: h.hasTimer()}
	h.mu.Lock()
	h.schedule = &result
	h.mu.Unlock()
	return h.save()
}

// scheduleProblem returns the stored problem, unless its timer has been removed.
func (h *BackupHistory) scheduleProblem() (problem string, isKnown bool) {
	h.mu.Lock()
	result := h.schedule
	h.mu.Unlock()
	if result == nil {
		return "", false
	}
	if result.Problem != "" && result.ByTimer && !h.hasTimer() {
		return "", true
	}
	return result.Problem, true
}

func (h *BackupHistory) hasTimer() bool { return h.HasTimer != nil && h.HasTimer() }

func (h *BackupHistory) save() error {
	if h.file == "" {
		return nil
	}
	h.saving.Lock()
	defer h.saving.Unlock()
	h.mu.Lock()
	stored := backupHistoryFile{Downloads: h.downloads, Schedule: h.schedule}
	h.mu.Unlock()
	data, err := jsonsum.Marshal(stored)
	if err != nil {
		return err
	}
	return atomicfile.Write(h.file, data, 0o600)
}

// successfulBackups adds the audit log's downloads to those that are known, and returns the ones that did not fail,
// newest first. Deferred records can be in any order.
func successfulBackups(downloads []backupDownload, trail []*audit.Record) []backupDownload {
	failed := map[string]bool{}
	for _, r := range trail {
		d := backupDownload{By: r.By}
		if !IsBackupRecord(r) || json.Unmarshal(r.Args, &d) != nil {
			continue
		}
		switch r.Kind {
		case "cluster.backup_downloaded":
			downloads = append(downloads, d)
		case "cluster.backup_failed":
			failed[d.ID] = true
		}
	}
	seen := map[string]bool{}
	downloads = slices.DeleteFunc(downloads, func(d backupDownload) bool {
		isRepeat := seen[d.ID]
		seen[d.ID] = true
		return isRepeat || failed[d.ID]
	})
	slices.Reverse(downloads) // of two in the same second, the later record wins
	slices.SortStableFunc(downloads, func(a, b backupDownload) int { return b.At.Compare(a.At) })
	return downloads
}

// IsBackupRecord reports whether an audit record, which may be nil, is about a backup.
func IsBackupRecord(r *audit.Record) bool {
	return r != nil && strings.HasPrefix(r.Kind, "cluster.backup_")
}

// pastBackups returns the backups that did not fail, newest first, and the audit log that it has read.
func pastBackups(cfg Config) (downloads []backupDownload, trail []*audit.Record) {
	cfg.Cluster.View(func(st *fleet.State) { trail = st.AuditTrail() })
	// A backup from a time when the clock was ahead would hide that backups have stopped.
	latest := cfg.Now().Add(time.Hour)
	isInFuture := func(d backupDownload) bool { return !d.At.Before(latest) }
	return slices.DeleteFunc(successfulBackups(cfg.Backups.remembered(), trail), isInFuture), trail
}

// LastBackup returns the newest backup that did not fail, or nil.
func LastBackup(cfg Config) *types.Backup {
	downloads, _ := pastBackups(cfg)
	if len(downloads) == 0 {
		return nil
	}
	d := downloads[0]
	return &types.Backup{At: d.At, By: d.By, Node: d.Node, Unconfirmed: d.Offline}
}
