package power

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

func simulatedMirror() *bmcsim.RAID {
	return &bmcsim.RAID{Drives: []bmcsim.Drive{{Serial: "S0", Bytes: 1 << 40}, {Serial: "S1", Bytes: 1 << 40}},
		Volumes: []bmcsim.Volume{{Level: "1", Bays: []int{0, 1}}}}
}

// addMirror adds a running HPE server. Its dead drives report no serial number.
func (r *rig) addMirror() *host {
	r.count++
	consensustest.Server(r.count, r.do)
	h := &host{id: consensustest.MachineID(r.count), on: true}
	ids := r.machine(h).IDs
	h.BMC = bmcsim.New(bmcsim.Config{Host: h, User: "admin", Password: password, UUID: ids.UUID, Serial: ids.Serial,
		Vendor: bmcsim.HPE, RAID: simulatedMirror()})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	r.check(err)
	h.address = fmt.Sprint("redfish://", l.Addr())
	r.running.Go(func() { _ = h.ServeRedfish(r.t.Context(), l) })
	r.do(fleet.PutBMC{MachineID: h.id, Address: &h.address})
	return h
}

// storageSpy counts sessions and readings. While hangs is set, a reading never ends by itself.
type storageSpy struct {
	sessions, readings atomic.Int64
	hangs              atomic.Bool
}

type spiedDriver struct {
	bmc.Driver
	spy *storageSpy
}

func (s *storageSpy) watch(c *Controller) {
	c.open = func(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
		d, err := bmc.Open(ctx, t)
		if err != nil {
			return nil, err
		}
		s.sessions.Add(1)
		return spiedDriver{d, s}, nil
	}
}

func (d spiedDriver) Storage(ctx context.Context) (hwraid.Storage, error) {
	d.spy.readings.Add(1)
	if d.spy.hangs.Load() {
		<-ctx.Done()
	}
	return d.Driver.(bmc.StorageReader).Storage(ctx)
}

func (s *storageSpy) awaitPolls(r *rig) {
	before := s.sessions.Load()
	r.Until("three more polls", func() bool { return s.sessions.Load() > before+3 })
}

func TestPollsFollowAFailedDrive(t *testing.T) {
	t.Parallel()
	var spy storageSpy
	r := newRig(t, 1, func(c *Controller) {
		spy.watch(c)
		c.waits.poll = 10 * time.Millisecond
	})
	h := r.addMirror()
	r.Until("the first reading", func() bool { return r.machine(h).RAID != nil })
	spy.awaitPolls(r)
	if n, faults := spy.readings.Load(), r.machine(h).Faults(); n != 1 || len(faults) != 0 {
		t.Fatalf("healthy storage was read %d times and has the faults %+v; want once and none", n, faults)
	}

	r.check(h.SetFaults("drive-failed"))
	r.Until("the drive and the volume are faults", func() bool { return len(r.machine(h).RAID.Faults()) == 2 })
	failed := r.machine(h).RAID
	if part := failed.Faults()[0].RAID; part.Serial != "S1" || part.Bay == "" {
		t.Errorf("the dead drive is %+v; want its bay and the serial S1", part)
	}
	r.check(r.controller.ReadStorage(t.Context(), r.machine(h)))
	if r.machine(h).RAID != failed {
		t.Error("an unchanged reading was logged")
	}

	r.check(h.PowerOff())
	r.check(h.SetFaults())
	spy.awaitPolls(r)
	if err := r.controller.ReadStorage(t.Context(), r.machine(h)); err == nil || r.machine(h).RAID != failed {
		t.Errorf("a machine that is off was read, with error %v", err)
	}
	r.check(h.PowerOn(false))
	r.Until("the faults end", func() bool { return len(r.machine(h).Faults()) == 0 })
}

func TestDrivesAreReadAgainAfterTheInterval(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) { c.waits.poll, c.waits.storage = 10*time.Millisecond, 50*time.Millisecond })
	h := r.addMirror()
	r.Until("the first reading", func() bool { return r.machine(h).RAID != nil })
	h.SetDrive(0, bmcsim.Drive{Serial: "NEW", Bytes: 1 << 40})
	r.Until("the new drive", func() bool { return r.machine(h).RAID.Controllers[0].Drives[0].Serial == "NEW" })
}

func TestAReadingYieldsToAPowerRequest(t *testing.T) {
	t.Parallel()
	var spy storageSpy
	spy.hangs.Store(true)
	var controllers []*Controller
	r := newRig(t, 3, func(c *Controller) {
		spy.watch(c)
		c.waits.firstStorage = 0
		controllers = append(controllers, c)
	})
	h := r.addMirror()
	identify := func(m *host) {
		r.do(fleet.AskPower{MachineID: m.id, Action: fleet.PowerIdentify})
		r.Until("the request ends", func() bool { return r.machine(m).Power.Request == nil })
	}
	r.Until("the first contact starts a reading", func() bool { return spy.readings.Load() == 1 })
	identify(h)

	interrupt := func(c *Controller, request func()) {
		seq := r.machine(h).Power.Seq
		r.Until("the node knows of the last request", func() (knows bool) {
			c.Cluster.View(func(s *fleet.State) { knows = s.Machine(h.id).Power.Seq == seq })
			return knows
		})
		before, ended := spy.readings.Load(), make(chan error, 1)
		go func() { ended <- c.ReadStorage(t.Context(), r.machine(h)) }()
		r.Until("the reading starts", func() bool { return spy.readings.Load() > before })
		request()
		if err := <-ended; !errors.Is(err, errStorageYielded) {
			t.Errorf("the reading on %s ended with %v; want it to yield", c.Cluster.ID(), err)
		}
	}
	for _, c := range controllers {
		interrupt(c, func() { identify(h) })
	}
	interrupt(controllers[r.Leader()], func() { // the machines of a chassis take turns at one BMC
		sibling := r.newHost("redfish", true)
		r.do(fleet.PutBMC{MachineID: sibling.id, Address: &h.address})
	})
}
