package install

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/grant"
	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/mount"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// Options is what an install needs from its surroundings. Grant, Allowed, Source and Disks are
// required; the rest has defaults.
type Options struct {
	Grant  wire.Grant
	Source Source

	// Allowed is called right before the first write, after all slow steps. An error means that the
	// grant has expired. If it is nil, nothing is written.
	Allowed func() error

	// Disks lists the machine's disks as they are at the time of the call.
	Disks func() ([]Candidate, error)
	// Inspect looks at what is on a disk; without it a candidate's own
	// Contents count.
	Inspect func(Candidate) (wire.Contents, error)
	// Open opens a disk for writing; OpenDevice if nil.
	Open func(c Candidate) (Device, error)
	// Drive opens a disk for the commands by which it erases itself. Without it, none takes any.
	Drive func(c Candidate) (*erase.Drive, error)
	// LoadDrivers has the kernel learn a file system that it cannot mount yet. It may be nil.
	LoadDrivers func(ctx context.Context, filesystem string) error
	// PreloadKernel runs while the image is written, if the plan has a fast boot and memory allows. Its reads wait
	// until the disk has those bytes. The install may still fail afterwards. It may be nil.
	PreloadKernel func(image io.ReaderAt)

	// TPMSlot returns a keyslot that the machine's TPM unlocks, and RecoveryKey the key that the cluster has committed
	// for this grant. Only an encrypted install calls them, and it is refused if either is nil.
	TPMSlot     func() (luks.Slot, error)
	RecoveryKey func(ctx context.Context) (string, error)

	// EFIVars is the directory of the mounted efivarfs; empty on a machine
	// that was started by a BIOS, and no boot entry is written.
	EFIVars string
	// WithoutPXE says that the agent was started over SSH or from a boot ISO.
	WithoutPXE bool
	// BootMAC is the interface the machine netbooted from. The installed
	// system gets an address on it unless the plan says otherwise.
	BootMAC string

	// OwnProcess says that no other install runs in this process, so this one may keep threads to itself.
	OwnProcess bool

	// StallTimeout is how long a source may send nothing; 30 s if zero.
	StallTimeout time.Duration

	// EraseTick is the time between two reports of an erase; a second if zero.
	EraseTick time.Duration

	// Report receives progress, from one goroutine at a time, and must not block.
	Report func(wire.Progress)
	// Logf is given lines for the machine's console.
	Logf func(format string, args ...any)
	// Changed receives, on success, the ranges where the first disk differs from the image on purpose.
	Changed func([]Range)
	// HostKey receives the public SSH host key that is on the disk, or "": on success, and with ErrInstalled.
	HostKey func(public string)

	Now   func() time.Time                       // time.Now if nil
	After func(d time.Duration) <-chan time.Time // time.After if nil
}

// Reasons for refusing a grant that was once valid. Nothing was written.
var (
	// ErrInstalled says that the disk holds the finished install this very grant was for: the machine
	// went down before it could report it.
	ErrInstalled error = &wire.TaskError{
		Code:    wire.CodePlanMismatch,
		Message: "this approval was already used for a completed install on this disk",
	}
	// ErrGrantUsed says that the disk holds the work of a later grant of the
	// same task.
	ErrGrantUsed error = &wire.TaskError{
		Code:    wire.CodePlanMismatch,
		Message: "this approval is no longer valid: the disk was written under a newer approval",
	}
	// ErrGrantLate says that something was installed on the disk since the grant was
	// given: whoever approved it has not seen that.
	ErrGrantLate error = &wire.TaskError{
		Code:    wire.CodePlanMismatch,
		Message: "this approval is out of date: another task has since installed to this disk; approve the task again",
	}
)

// installer is one install under way.
type installer struct {
	Options
	plan    wire.Plan
	man     wire.Manifest
	target            // the first disk
	targets []*target // it, the second disk of a mirror, and the new data disks
	copies  []*target // those of them that get the image
	emptied []*emptied
	begun   bool         // this grant has written to a disk, in this run or in one before it
	early   *chunkReader // the chunks that were needed for planning
	cache   *share.Cache
	fetch   *fetcher
	// espNamed says that the image's files name the EFI system partition by its GUID.
	espNamed atomic.Bool
	edited   *mount.Volume // the filesystem that gets first-boot data; nil if the seed is enough
	hostKey  hostKey       // new in each run, which always writes the first-boot data again
	meter    *meter
	logf     func(string, ...any)
	after    func(time.Duration) <-chan time.Time

	encrypted encryptedVolumes
}

// Run installs and erases what the grant says. The caller has already moved the task to
// installing, and nobody else writes the disk.
//
// The error is a *wire.TaskError that says why the task failed, or the context's error when it
// ended first: the same grant may then be run again and resumes where it stopped. plan_mismatch,
// disk_too_small and disk_busy mean that this run has written nothing; one before it may have.
// grant.ErrEnded means that too, and that another grant can be requested.
func Run(ctx context.Context, opt Options) error {
	in := newInstaller(opt)
	defer func() {
		if in.fetch != nil {
			in.fetch.stop()
		}
		closeDisks(in.targets)
		in.releaseEmptied()
	}()
	err := in.run(ctx)
	var failed *wire.TaskError
	switch {
	case err == nil || errors.Is(err, grant.ErrEnded):
		return err
	case errors.As(err, &failed):
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		err = fail(wire.CodeInternal, err, "the install failed")
		errors.As(err, &failed)
	}
	// plan_mismatch already implies this, and its errors are compared by identity.
	if in.begun || failed.Code == wire.CodePlanMismatch {
		return err
	}
	said := *failed // copy it: the source may return it again
	said.Untouched = true
	return &said
}

func newInstaller(opt Options) *installer {
	opt.Grant = withOwnStorage(opt.Grant)
	in := &installer{Options: opt, plan: opt.Grant.Plan, target: target{buffers: new(chunkBuffers)}}
	in.begun = len(opt.Grant.Erased) > 0
	if opt.Grant.HostKey {
		in.hostKey = newHostKey()
	}
	if in.HostKey == nil {
		in.HostKey = func(string) {}
	}
	if in.StallTimeout <= 0 {
		in.StallTimeout = 30 * time.Second
	}
	if in.Open == nil {
		in.Open = func(c Candidate) (Device, error) { return OpenDevice(c.Path, c.LogicalSector) }
	}
	if in.Inspect == nil {
		in.Inspect = func(c Candidate) (wire.Contents, error) { return c.Contents, nil }
	}
	if in.logf = opt.Logf; in.logf == nil {
		in.logf = func(string, ...any) {}
	}
	if in.after = opt.After; in.after == nil {
		in.after = time.After
	}
	in.meter = &meter{report: opt.Report, now: opt.Now}
	in.meter.current.Disks = opt.Grant.Erased // or the first report would make the cluster forget it
	if in.meter.report == nil {
		in.meter.report = func(wire.Progress) {}
	}
	if in.meter.now == nil {
		in.meter.now = time.Now
	}
	return in
}

func (in *installer) run(ctx context.Context) error {
	if !in.plan.Installs() {
		return in.eraseOnly(ctx)
	}
	in.meter.stage(wire.StagePartitioning, "checking the disk")
	switch err := in.check(ctx); {
	case errors.Is(err, ErrInstalled):
		if in.isMine(in.left) {
			in.HostKey(in.left.HostKey)
		}
		return in.confirmEmptied(ctx)
	case err != nil:
		return err
	}
	if err := in.makeHeaders(ctx); err != nil {
		return err
	}
	// Signatures that are the image's own are not wiped.
	kept := new(keptChunks)
	for _, t := range in.copies {
		if len(in.plan.Cleared()) > 0 {
			break // whatever is found now would be gone
		}
		if err := in.search(ctx, kept, chunksIn(in.man, in.toWipe(t))); err != nil {
			return err
		}
	}
	if err := in.begin(); err != nil {
		return err
	}
	if err := in.clear(ctx); err != nil {
		return err
	}
	if err := in.prepare(kept.ChunkSet); err != nil {
		return err
	}
	awaitEmptied, stopEmptying := in.emptyBeside(ctx)
	defer stopEmptying()
	// This may take minutes, so it follows the wipe: once the old table is gone, nothing would tell another
	// install where the old partitions were.
	if err := in.findKept(ctx, kept); err != nil {
		return err
	}
	detach := in.cache.Attach(in.readChunk)
	defer detach()
	if err := in.write(ctx, kept); err != nil {
		return err
	}
	if err := awaitEmptied(); err != nil {
		return err
	}
	in.renewESP()
	in.bootEntry()
	in.meter.stage(wire.StageConfiguring, "making the disk bootable")
	if in.edited != nil || len(in.patches) > 0 {
		detach() // neighbours must not read chunks that are about to change
	}
	if err := in.writeFiles(); err != nil {
		return err
	}
	if err := together(in.copies, (*target).writePatches); err != nil {
		return err
	}
	if err := in.retireOldSeeds(); err != nil {
		return err
	}
	if err := in.commit(); err != nil {
		return err
	}
	in.meter.message("installed")
	in.HostKey(in.hostKey.public)
	if in.Changed != nil {
		in.Changed(in.changed())
	}
	return nil
}

// begin is the last step before the first write.
func (in *installer) begin() error {
	if in.Allowed == nil {
		return fail(wire.CodeInternal, nil, "the approval grant was not verified")
	}
	if err := in.Allowed(); err != nil {
		return err
	}
	in.begun = true
	return nil
}

// prepare makes the disks ready for chunks and tables. Nothing else on any of them is wiped before all
// have lost their first sectors, so an old system that can still start is whole.
func (in *installer) prepare(kept wire.ChunkSet) error {
	for _, t := range in.targets {
		if err := t.makeUnbootable(); err != nil {
			return err
		}
	}
	return together(in.targets, func(t *target) error {
		if !t.resume {
			spans := in.toWipe(t)
			if slices.Contains(in.copies, t) {
				spans = sparing(spans, kept, int64(in.man.SizeBytes))
			}
			if err := in.wipe(t, spans); err != nil {
				return err
			}
		}
		return t.note(stateWriting)
	})
}

// makeUnbootable wipes the first sector, once the journal says who did.
func (t *target) makeUnbootable() error {
	if t.resume && !t.reopen {
		return nil
	}
	if !t.resume {
		if err := t.note(stateWiping); err != nil {
			return err
		}
	}
	if err := wipeFirstSector(t.disk); err != nil {
		return t.diskFailed(err, cannotWipe, 0)
	}
	return nil
}

// toWipe lists where old signatures may lie. That includes the ends of the new partitions, where the image
// does not cover them: an old array's superblock may be there, whatever the old table says.
func (in *installer) toWipe(t *target) []span {
	spans := wipeSpans(t.disk.Size(), t.approved.Contents.Partitions)
	covered := int64(0)
	if slices.Contains(in.copies, t) {
		covered = int64(in.man.SizeBytes)
	}
	for _, p := range t.table.partitions {
		n := min(mib, p.Size)
		for _, s := range []span{{p.Start, n}, {p.End() - n, n}} {
			if s.off+s.n > covered && p.Start != t.table.seedOff {
				spans = append(spans, s)
			}
		}
	}
	return spans
}

// wipe removes the old table and signatures.
func (in *installer) wipe(t *target, spans []span) error {
	in.meter.message("wiping old signatures")
	if err := wipe(t.disk, spans, func(part float64) { in.meter.progress(0.5 * part) }); err != nil {
		var failed *ioError
		if errors.As(err, &failed) {
			return t.diskFailed(failed.err, failed.did, failed.at)
		}
		return t.diskFailed(err, cannotWipe, noPlace)
	}
	if err := t.disk.Reread(); err != nil {
		in.logf("the kernel failed to reread the partition table of %s: %v", diskName(t.cand), err)
	}
	return nil
}

// note advances the journal.
func (t *target) note(s journalState) error {
	t.journal.State = s
	if err := t.journal.write(t.disk); err != nil {
		return t.diskFailed(err, cannotWrite, journalOffset(t.disk.Size()))
	}
	return nil
}

// changed lists where the first disk differs from the image on purpose.
func (in *installer) changed() []Range {
	list := append(slices.Clone(in.table.Changed), Range{Offset: journalOffset(in.disk.Size()), Length: journalCopies * journalBytes, Reason: "install journal"})
	if in.seed != nil {
		list = append(list, Range{Offset: in.table.seedOff, Length: int64(len(in.seed)), Reason: "first-boot seed"})
	}
	for _, p := range in.patches {
		list = append(list, Range{Offset: p.off, Length: int64(len(p.data)), Reason: p.what})
	}
	for _, v := range in.encrypted {
		list = append(list, Range{Offset: v.data.off, Length: v.data.n, Reason: "encrypted"})
	}
	if in.edited != nil {
		list = append(list, Range{Offset: in.edited.Start, Length: in.edited.Size, Reason: "filesystem containing " + in.editedFile()})
	}
	return list
}
