package regions

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/client"
)

func TestAWeekOfDisconnectionHealsByItself(t *testing.T) {
	playSeeds(t, 1, (*world).spendAWeekApart, renewedDisconnected, emergencyUsed, leasedBySoleNode, powerWorked, installed, erased, probed)
}

// spendAWeekApart cuts a site off in the middle of an install. Afterwards nobody repairs anything but the WAN link.
func (w *world) spendAWeekApart() {
	w.setUp()
	s := pick(w, w.sites)
	n := w.membersAt(s)[0]
	w.allocate(s, 10*24*time.Hour)
	batch, err := w.tryReinstall(s.server, n)
	w.must("reinstall", err)
	w.await("the install to start", time.Minute, func() (err error) {
		w.locked(func() {
			if !s.server.isWriting {
				err = errNotYet
			}
		})
		return err
	})
	w.disconnect(s)
	w.wait(30 * time.Second)

	for day := range 7 {
		w.skip(24 * time.Hour)
		w.plugInDevice(s)
		switch day {
		case 0, 6:
			w.switchPower(s)
		case 2:
			w.restart(n)
		case 4:
			w.switchPower(pick(w, w.nodesWhere(func(other *node) bool { return other != n })).site)
		}
	}

	var switches int
	w.locked(func() { switches = s.switched.switches })
	w.endFaults()
	w.checkInstalledOnce(batch.Machines[0].TaskID)
	w.locked(func() { switches = s.switched.switches - switches })
	if switches > 0 {
		w.abort("%s was switched %d times after reconnecting, want 0", s.switched.name, switches)
	}
	w.checkEverythingWorks()
}

func (w *world) checkInstalledOnce(taskID string) {
	api := w.someRunningMember().api
	w.await("the install's end to reach the log", time.Minute, func() error {
		task, err := api.Task(w.ctx, taskID)
		if err != nil || task.Status != wire.StatusCompleted {
			return errors.Join(err, fmt.Errorf("the task is %s", task.Status))
		}
		return nil
	})
	records, err := api.SearchAudit(w.ctx, client.AuditFilter{Kinds: []string{"task.installed"}, Limit: 10})
	if err != nil || len(records) != 1 || records[0].Task != taskID {
		w.abort("the audit log has %+v (%v), want one record of task %s", records, err, taskID)
	}
}
