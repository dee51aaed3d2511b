package health

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	patience = 10 * time.Second // for all disks together
	askAgain = time.Minute
	// A command that times out makes the kernel reset the disk, and perhaps its neighbours.
	askSilentAgain = time.Hour
)

type diskKey struct {
	name string
	id   wire.DiskID
}

// question is the latest asking of one disk.
type question struct {
	expires time.Time
	silent  bool          // no answer came in time; one that comes later is incomplete
	done    chan struct{} // closed when answer is set
	answer  wire.DiskHealth
}

func (q *question) isDone() bool {
	select {
	case <-q.done:
		return true
	default:
		return false
	}
}

// Forget expires the cached results, so that the next Read queries the disks again.
func (r *Reader) Forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range r.asked {
		q.expires = time.Time{}
	}
}

// disks asks all disks at once, each in a goroutine that may stay in the kernel for good.
func (r *Reader) disks(ctx context.Context, disks []wire.Disk) []wire.DiskHealth {
	r.mu.Lock()
	defer r.mu.Unlock()
	asking, cancel := context.WithTimeout(ctx, r.patience)
	defer cancel()
	var questions []*question
	for _, d := range disks {
		questions = append(questions, r.question(asking, d))
	}
	var list []wire.DiskHealth
	places := placesOf(r.files())
	for i, q := range questions {
		if !q.silent {
			r.await(asking, q)
		}
		h := unknownDisk("the disk did not respond to health queries")
		if !q.silent {
			h = q.answer
		}
		h.Disk, h.Place = disks[i].ID(), places.of(disks[i])
		list = append(list, h)
	}
	return list
}

// question returns the last question to a disk, or puts a new one if that is old and has ended.
func (r *Reader) question(ctx context.Context, d wire.Disk) *question {
	key := diskKey{d.Name, d.ID()}
	if last := r.asked[key]; last != nil {
		if !last.isDone() || r.now().Before(last.expires) {
			return last
		}
	}
	q := &question{expires: r.now().Add(askAgain), done: make(chan struct{})}
	if r.asked == nil {
		r.asked = map[diskKey]*question{}
	}
	r.asked[key] = q
	go func() {
		defer close(q.done)
		h := r.ask(ctx, d)
		if ctx.Err() == nil {
			q.answer = h
		}
	}()
	return q
}

func (r *Reader) await(ctx context.Context, q *question) {
	select {
	case <-q.done:
	case <-ctx.Done():
	}
	if q.isDone() && q.answer.Grade != "" {
		return
	}
	q.silent, q.expires = true, time.Time{}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		q.expires = r.now().Add(askSilentAgain)
	}
}

// ask chooses the protocol.
func (r *Reader) ask(ctx context.Context, d wire.Disk) wire.DiskHealth {
	var offer wire.EraseOffer
	if d.Erasing != nil {
		offer = *d.Erasing
	}
	isNVMe := d.Transport == "nvme"
	switch {
	case inventory.Sanitizing(d):
		return unknownDisk(d.Contents.Unreadable)
	case offer.Remote:
		return unknownDisk("the disk is not local to this machine")
	case d.Transport == "usb":
		return unknownDisk("USB disks are not queried because some USB bridges hang")
	case !isNVMe && !strings.HasPrefix(d.Name, "sd"):
		return unknownDisk("this disk type does not report health data")
	}
	dev, err := r.open(d.Name)
	if err != nil {
		return unknownDisk("cannot open the disk (" + err.Error() + ")")
	}
	defer func() { _ = dev.Close() }()

	var h wire.DiskHealth
	switch disk := (guarded{ctx, dev}); {
	case isNVMe:
		h = nvmeHealth(disk)
	case d.Transport == "sata" || d.Vendor == "": // the inventory drops the vendor "ATA"
		h = ataHealth(disk, d.Rotational)
	default:
		h = scsiHealth(disk, d)
	}
	if offer.RAID != "" && h.Grade != wire.GradeBad {
		h.Grade, h.Reason = wire.GradeUnknown, "the disk is a hardware RAID volume ("+offer.RAID+"), so the health of the physical disks is not visible"
	}
	return h
}

func unknownDisk(reason string) wire.DiskHealth {
	return wire.DiskHealth{Grade: wire.GradeUnknown, Reason: reason}
}

func refusedDisk(err error) wire.DiskHealth {
	return unknownDisk("cannot read health data (" + err.Error() + ")")
}

// guarded sends no command once its context has ended: the disk may be about to be erased.
type guarded struct {
	ctx context.Context
	dev device
}

func (g guarded) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	if err := g.ctx.Err(); err != nil {
		return 0, err
	}
	return g.dev.Admin(c)
}

// Send repeats a command that was answered with old news, such as that of a reset.
func (g guarded) Send(c diskcmd.SCSICommand) (int, error) {
	const mostNews = 3
	for news := 0; ; news++ {
		if err := g.ctx.Err(); err != nil {
			return 0, err
		}
		n, err := g.dev.Send(c)
		var answer *diskcmd.SCSIError
		isNews := errors.As(err, &answer) && answer.Sense.Key == diskcmd.KeyUnitAttention
		if !isNews || news == mostNews {
			return n, err
		}
	}
}
