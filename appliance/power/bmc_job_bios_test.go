package power

import (
	"crypto/rand"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bios"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

var pxeSettings = map[string]string{bmcsim.Dell: "PxeDev1EnDis=Enabled", bmcsim.HPE: "Slot1NicBoot2=NetworkBoot",
	bmcsim.Lenovo: "NetworkStackSettings_IPv4PXESupport=Enabled"}

type biosJobRig struct {
	*jobRig
	name, value string
}

// inBIOSJobRig has a server that runs its OS.
func inBIOSJobRig(t *testing.T, vendor string, test func(biosJobRig)) {
	inJobRig(t, func(*jobRig) bmcsim.Config { return bmcsim.Config{Vendor: vendor, PXEOff: true} }, func(r *jobRig) {
		r.server.bootOS()
		name, value, _ := strings.Cut(pxeSettings[vendor], "=")
		test(biosJobRig{r, name, value})
	})
}

func (r biosJobRig) service() *bios.Service {
	node := r.newNode()
	return &bios.Service{Cluster: node, Connect: node.WithBIOS, NewID: rand.Text, Pause: time.Second}
}

func (r biosJobRig) change(restart bool) error {
	s := r.service()
	review, err := s.Change(r.ctx, r.machine(), types.BIOSRequest{Settings: map[string]string{r.name: r.value}, DryRun: true})
	r.check(err)
	request := review.Request()
	request.Restart, request.Power = restart, fleet.ChangeRestart
	_, err = s.Change(r.ctx, r.machine(), request)
	return err
}

func (r biosJobRig) wantApplied() {
	r.t.Helper()
	writes := r.bmc.BIOSWrites()
	job := r.awaitEnd()
	if job.Stage != fleet.JobDone || job.BIOS.Items[0].State != types.BIOSApplied {
		r.t.Errorf("got stage %s and items %+v, want done and applied", job.Stage, job.BIOS.Items)
	}
	settings, err := r.service().Read(r.ctx, r.machine(), true)
	r.check(err)
	if got := settings.StateOf(types.BIOSChange{Name: r.name, New: r.value}); got != types.BIOSApplied {
		r.t.Errorf("at the BMC the setting is %s, want it applied", got)
	}
	time.Sleep(2 * time.Minute) // for a second reboot
	if boots := r.server.bootCount(); boots != 1 || !r.server.IsOn() {
		r.t.Errorf("got %d boots and power %t, want one boot and the machine on", boots, r.server.IsOn())
	}
	if got := r.bmc.BIOSWrites(); got != writes {
		r.t.Errorf("the leader made %d writes, want none", got-writes)
	}
}

func TestABIOSJobRebootsOnceWithANewLeaderAtEveryStep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	for vendor, what := range map[string]string{bmcsim.Dell: "kill", bmcsim.HPE: "depose", bmcsim.Lenovo: "freeze"} {
		t.Run(vendor, func(t *testing.T) {
			for at, isReached := int64(1), true; isReached && !t.Failed(); at++ {
				inBIOSJobRig(t, vendor, func(r biosJobRig) {
					r.check(r.change(true))
					var steps atomic.Int64
					r.atEachStep(func(l *jobLeader, step string) {
						if steps.Add(1) == at {
							r.log("%s %s", what, step)
							mishaps[what](&raidRun{jobRig: r.jobRig}, l)
						}
					})
					r.wantApplied()
					isReached = steps.Load() >= at
				})
			}
		})
	}
}

func TestABIOSJobWhoseNodeDiedBeforeStagingFailsWithoutAReboot(t *testing.T) {
	t.Parallel()
	for vendor := range pxeSettings {
		inBIOSJobRig(t, vendor, func(r biosJobRig) {
			r.atEachStep(func(l *jobLeader, step string) {
				if step == "after the job's command" {
					l.kill()
				}
			})
			if r.change(true) == nil {
				r.t.Fatal("a dead node has staged the settings")
			}
			if job := r.awaitEnd(); job.Stage != fleet.JobFailed || r.server.bootCount() > 0 || r.bmc.BIOSWrites() > 0 {
				r.t.Errorf("%s: got stage %s, %d boots and %d writes, want a failure and none", vendor, job.Stage, r.server.bootCount(), r.bmc.BIOSWrites())
			}
		})
	}
}

func TestABIOSJobWithoutARebootWaitsForTheNextBoot(t *testing.T) {
	t.Parallel()
	inBIOSJobRig(t, bmcsim.Dell, func(r biosJobRig) {
		r.check(r.change(false))
		time.Sleep(time.Minute)
		before := r.biosReads.Load()
		time.Sleep(idleJobPause - 5*time.Minute)
		if got := r.biosReads.Load() - before; got > 0 || !r.job().IsOpen() || r.server.bootCount() > 0 {
			r.t.Fatalf("got %d readings, stage %s and %d boots, want an open job and none", got, r.job().Stage, r.server.bootCount())
		}
		r.must(fleet.AskPower{MachineID: jobMachine, Action: fleet.PowerCycle})
		r.until("the settings are read back", 3*time.Minute, func() bool { return !r.job().IsOpen() })
		r.wantApplied()
	})
}
