//go:build system

package journey

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// With default settings, a discovered server is sent to its disks after a minute, although it has none.
//
//tier:no-qemu
func TestServersWithoutVolumesGetMirrorsAfterTheirRelease(t *testing.T) {
	t.Parallel()
	const machines = 12
	r := newRack(t, lab.Options{Simulated: true})
	r.startFleet("--raid", "--machines", "12")
	r.awaitMatches("state=discovered power=on", machines)
	released := time.Now().Add(30 * time.Second) // after every first report, and before any release
	testkit.Wait{Patience: 5 * time.Minute, Every: time.Second}.Until(t, "every server is back in the agent", func() bool {
		var all []machine
		r.list("/api/v1/machines", "machines", &all)
		return len(all) == machines && !slices.ContainsFunc(all, func(m machine) bool { return m.ReportedAt.Before(released) })
	})
	r.run(r.lpmos("machine", "raid", "create", "--select", "*", "--level", "1", "--drives", "count=2 ssd",
		"--erase-data", "--over-cap", "--confirm", "24"))
	r.run(r.lpmos("install", "--select", "*", "--over-cap", "--confirm", "12", "--wait"))
	for _, b := range r.bmcs() {
		if len(b.Storage.Requests) != 1 || len(b.Storage.Volumes) != 1 {
			t.Errorf("%s: got %+v, want one request and one volume", b.Machine, b.Storage)
		}
	}
}
