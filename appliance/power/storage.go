package power

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// storageTimeout ends a reading at a BMC that answers very slowly.
const storageTimeout = 5 * time.Minute

// storageSchedule says when a machine's polls read its drives again. Only the leader has it, in memory.
type storageSchedule struct {
	source string // Machine.RAIDSource, and the system's health, at the last attempt
	health string
	next   time.Time
}

// pollStorage reads the drives if that is due. The reason for a failure is shown when a user asks for a reading.
func (j *job) pollStorage(ctx context.Context) {
	now := time.Now()
	current := storageSchedule{source: j.m.RAIDSource(), health: j.status.Health, next: now}
	isQuiet := j.m.RAID != nil && len(j.m.RAID.Faults()) == 0 && j.m.RAID.UnreadSince.IsZero() && current.health == "OK"
	switch last := j.storage; {
	case !j.isOn(): // drives are often replaced now
		j.storage = current
		return
	case last.source == "" && isQuiet: // a new leader spreads its readings over the interval
		current.next = now.Add(placeIn(j.waits.storage, j.m))
		j.storage = current
		return
	case last.source == current.source && last.health == current.health && now.Before(last.next):
		return
	}
	switch err := j.readStorage(ctx); {
	case errors.Is(err, errStorageYielded), bmc.KindOf(err) == bmc.KindBusy, ctx.Err() != nil: // the next poll tries again
	case err == nil, bmc.KindOf(err) != "" && !bmc.MayPass(err):
		current.next = now.Add(j.waits.storage)
	default:
		current.next = now.Add(j.waits.storage / 6)
	}
	j.storage = current
}

// awaitsFirstStorage reports whether a request has made the first contact with a BMC that may list drives.
func (j *job) awaitsFirstStorage() bool {
	isNew := j.m.RAID == nil && j.storage.source != j.m.RAIDSource()
	return isNew && j.isOn() && j.reading.Protocol == bmc.Redfish
}

// ReadStorage reads and records a machine's drives now. It works on any node. Concurrent calls share one reading,
// which continues if ctx ends.
func (c *Controller) ReadStorage(ctx context.Context, m *fleet.Machine) error {
	result := c.storageReads.DoChan(m.ID, func() (any, error) {
		if m.Power.Request != nil {
			return nil, errStorageYielded
		}
		c.storageSlots <- struct{}{}
		defer func() { <-c.storageSlots }()
		ctx, stop := c.yieldingToPower(context.WithoutCancel(ctx), m, nil) // the login has to yield too
		defer stop(nil)
		j := &job{Controller: c, m: m}
		err := j.inSession(ctx, func() error { return j.readStorage(ctx) })
		if err != nil && ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, err
	})
	select {
	case r := <-result:
		if e, ok := errors.AsType[*bmc.Error](r.Err); ok {
			return errors.New(e.Text + ". " + e.Hint)
		}
		return r.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

var (
	errStorageYielded = errors.New("a power request is in progress; try again when it has finished")
	errStorageSlow    = errors.New("the BMC took more than 5 minutes to answer; restarting the BMC often helps")
)

// readStorage reads and records the drives in the open session, and gives up as soon as a power request needs the BMC.
func (j *job) readStorage(ctx context.Context) error {
	reader, canRead := j.driver.(bmc.StorageReader)
	if !canRead {
		return j.recordStorage(ctx, hwraid.Storage{}, &bmc.Error{Kind: bmc.KindRefused,
			Text: "reading drives requires Redfish, but the machine is controlled through " + bmc.NameOf(j.reading.Protocol),
			Hint: "If the BMC has Redfish, run lpmos machine bmc " + j.m.Name + " redfish://ADDRESS"})
	}
	reading, stop := j.yieldingToPower(ctx, j.m, j.queue)
	defer stop(nil)
	storage, err := reader.Storage(reading)
	if reading.Err() != nil {
		err = context.Cause(reading)
	}
	if errors.Is(err, errStorageYielded) || ctx.Err() != nil {
		return err
	}
	return j.recordStorage(ctx, storage, err)
}

// yieldingToPower returns a context that ends when a power request needs the BMC, or after storageTimeout.
func (c *Controller) yieldingToPower(ctx context.Context, m *fleet.Machine, queue chan struct{}) (context.Context, context.CancelCauseFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	go func() {
		for began := time.Now(); !c.isNeededForPower(m, queue); {
			if plain.Sleep(ctx, c.waits.scan/4) != nil || time.Since(began) > storageTimeout {
				stop(errStorageSlow)
				return
			}
		}
		stop(errStorageYielded)
	}()
	return ctx, stop
}

// isNeededForPower reports whether the machine has a new request, or another machine of the same BMC waits with one.
func (c *Controller) isNeededForPower(m *fleet.Machine, queue chan struct{}) (isNeeded bool) {
	c.Cluster.View(func(s *fleet.State) {
		current := s.Machine(m.ID)
		isNeeded = current == nil || current.Power.Seq != m.Power.Seq
	})
	for _, awaited := range c.waitingRequests.Range {
		isNeeded = isNeeded || awaited == queue
	}
	return isNeeded
}

// recordStorage logs the result of a reading in this session, if it is news. readErr says why that is incomplete, and
// is returned.
func (j *job) recordStorage(ctx context.Context, storage hwraid.Storage, readErr error) error {
	m := j.m
	j.Cluster.View(func(s *fleet.State) { m = cmp.Or(s.Machine(m.ID), m) })
	stored := cmp.Or(m.RAID, &fleet.RAIDReading{})
	note := fleet.NoteRAID{MachineID: m.ID, Source: j.m.RAIDSource(), Storage: storage,
		Lost: storage.LostSince(stored.Storage, stored.Lost), Incomplete: readErr != nil}
	next := m.RAIDAfter(note, j.now())
	if next == nil || (readErr != nil && !j.isOn()) {
		return readErr
	}
	if !next.EmptySince.IsZero() {
		readErr = &bmc.Error{Kind: bmc.KindRefused, Glitch: true, Text: "the BMC no longer lists the drives of a controller",
			Hint: "If the BMC has just restarted, try again in a few minutes."}
	}
	isNews := plain.JSON(next) != plain.JSON(stored)
	if j.level() < fleet.LevelEvidence { // those nodes would take any reading as the end of the faults that it lacks
		shown := (&fleet.RAIDReading{Storage: storage, Lost: note.Lost}).Faults()
		isNew := func(f fleet.Fault) bool {
			return !slices.ContainsFunc(stored.Faults(), func(known fleet.Fault) bool { return known.Kind == f.Kind && known.RAID == f.RAID })
		}
		keepsAlert := len(shown) == len(next.Open) || slices.ContainsFunc(shown, isNew)
		isNews = readErr == nil && keepsAlert && plain.JSON(storage) != plain.JSON(stored.Storage)
	}
	if !isNews {
		return readErr
	}
	_, err := j.Cluster.Propose(ctx, note)
	return cmp.Or(readErr, err)
}
