package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/grant"
	"github.com/lpmos/lpmos/agent/wire"
)

// usedDisk is a file full of data, and its line in a plan that empties it.
func usedDisk(t *testing.T, n, size int, command wire.EraseCommand) (Candidate, wire.PlanDisk) {
	t.Helper()
	c := Candidate{Path: filepath.Join(t.TempDir(), "disk"), Disk: wire.Disk{
		Name: fmt.Sprintf("sd%c", 'c'+n), Serial: fmt.Sprint("USED", n), SizeBytes: uint64(size), LogicalSector: 512,
		Contents: wire.Contents{Signatures: []string{"xfs"}},
	}}
	if err := os.WriteFile(c.Path, bytes.Repeat([]byte{0xda}, size), 0o600); err != nil {
		t.Fatal(err)
	}
	return c, wire.PlanDisk{DiskID: c.ID(), LogicalSector: 512, Contents: c.Contents, Emptied: true, Command: command}
}

func eraseGrant(disks ...wire.PlanDisk) wire.Grant {
	p := wire.Plan{MachineID: "m1", Erase: disks[0], AlsoErase: disks[1:]}
	return wire.Grant{TaskID: "task-1", Generation: 1, Plan: p, PlanHash: p.Hash()}
}

// eraseOn runs the grant on files, and returns the last progress.
func eraseOn(ctx context.Context, g wire.Grant, change func(*Options), disks ...Candidate) (last wire.Progress, err error) {
	opt := Options{
		Grant: g, Allowed: good,
		Disks:  func() ([]Candidate, error) { return disks, nil },
		Report: func(p wire.Progress) { last = p },
	}
	if change != nil {
		change(&opt)
	}
	err = Run(ctx, opt)
	return last, err
}

// dataLeft counts the bytes of a usedDisk that are not zero.
func dataLeft(t *testing.T, c Candidate) int {
	t.Helper()
	b, err := os.ReadFile(c.Path)
	if err != nil {
		t.Fatal(err)
	}
	return len(b) - bytes.Count(b, []byte{0})
}

func codeIn(err error) string {
	var failed *wire.TaskError
	if errors.As(err, &failed) {
		return failed.Code
	}
	return fmt.Sprint(err)
}

func TestAnEraseEmptiesTheDisksOfItsPlanAndNoOther(t *testing.T) {
	t.Parallel()
	a, planA := usedDisk(t, 0, 9*mib+512, wire.CommandOverwrite)
	b, planB := usedDisk(t, 1, 17*mib, wire.CommandSignatures)
	other, _ := usedDisk(t, 2, mib, "")
	last, err := eraseOn(t.Context(), eraseGrant(planA, planB), nil, other, b, a)
	if err != nil {
		t.Fatal(err)
	}
	if dataLeft(t, a) != 0 || dataLeft(t, b) != mib || dataLeft(t, other) != mib {
		t.Errorf("left: %d, %d and %d bytes", dataLeft(t, a), dataLeft(t, b), dataLeft(t, other))
	}
	if last.Stage != wire.StageErasing || last.Percentage != 100 || len(last.Disks) != 2 {
		t.Fatalf("%+v", last)
	}
	for _, d := range last.Disks {
		if d.State != wire.EraseDone || d.Markers == 0 {
			t.Errorf("%+v", d)
		}
	}
}

func TestAnEraseThatIsRefusedWritesToNoDisk(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		spoil func(second *Candidate, plan *wire.PlanDisk, opt *Options)
		want  string
	}{
		"missing": {func(c *Candidate, _ *wire.PlanDisk, _ *Options) { c.Serial = "ANOTHER" }, wire.CodePlanMismatch},
		"changed": {func(c *Candidate, _ *wire.PlanDisk, _ *Options) { c.Contents = wire.Contents{} }, wire.CodePlanMismatch},
		"mounted": {func(c *Candidate, _ *wire.PlanDisk, _ *Options) { c.InUse = "mounted on /mnt" }, wire.CodeDiskBusy},
		"command": {func(_ *Candidate, p *wire.PlanDisk, _ *Options) { p.Command = "shred" }, wire.CodePlanMismatch},
		"twice":   {func(_ *Candidate, p *wire.PlanDisk, _ *Options) { p.Serial = "USED0" }, wire.CodePlanMismatch},
		"expired": {func(_ *Candidate, _ *wire.PlanDisk, o *Options) { o.Allowed = func() error { return grant.ErrEnded } }, grant.ErrEnded.Error()},
	} {
		a, planA := usedDisk(t, 0, mib, wire.CommandOverwrite)
		b, planB := usedDisk(t, 1, mib, wire.CommandOverwrite)
		spoiled := Options{Allowed: good}
		c.spoil(&b, &planB, &spoiled)
		_, err := eraseOn(t.Context(), eraseGrant(planA, planB), func(o *Options) { o.Allowed = spoiled.Allowed }, a, b)
		if codeIn(err) != c.want || dataLeft(t, a) != mib || dataLeft(t, b) != mib {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDisksThatCannotBeErasedAsPlannedStopNoOther(t *testing.T) {
	t.Parallel()
	protected, planA := usedDisk(t, 0, mib, wire.CommandOverwrite)
	protected.ReadOnly = true
	plain, planB := usedDisk(t, 1, mib, wire.CommandSanitizeBlock)
	sound, planC := usedDisk(t, 2, mib, wire.CommandOverwrite)
	last, err := eraseOn(t.Context(), eraseGrant(planA, planB, planC), nil, protected, plain, sound)
	if codeIn(err) != wire.CodeEraseFailed || !strings.Contains(err.Error(), "failed to erase 2 of 3 disks: disk sdc (serial USED0) was not erased: the disk is write-protected") {
		t.Error(err)
	}
	if dataLeft(t, plain) != mib || dataLeft(t, sound) != 0 || last.Disks[2].State != wire.EraseDone {
		t.Errorf("%+v", last)
	}
}

func TestADiskWithTwoPathsIsErasedByTheOneThatWorks(t *testing.T) {
	t.Parallel()
	active, plan := usedDisk(t, 0, mib, wire.CommandOverwrite)
	active.WWN, plan.WWN = "naa.1", "naa.1"
	passive := active
	passive.Name, passive.Path = "sdx", filepath.Join(t.TempDir(), "gone")
	last, err := eraseOn(t.Context(), eraseGrant(plan), nil, passive, active, passive)
	if err != nil || dataLeft(t, active) != 0 || len(last.Disks) != 1 {
		t.Errorf("%v, %+v", err, last)
	}
}

func TestAfterAPowerCutOnlyWhatAnEraseLeavesIsAccepted(t *testing.T) {
	t.Parallel()
	for signature, want := range map[string]string{wire.UnknownData: "<nil>", "btrfs": wire.CodePlanMismatch} {
		c, plan := usedDisk(t, 0, mib, wire.CommandOverwrite)
		ctx, cut := context.WithCancel(t.Context())
		_, err := eraseOn(ctx, eraseGrant(plan), func(o *Options) {
			o.Report = func(p wire.Progress) {
				if len(p.Disks) > 0 && p.Disks[0].State == wire.EraseRunning {
					cut()
				}
			}
		}, c)
		cut()
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		// The cluster has heard nothing of it.
		c.Contents = wire.Contents{Signatures: []string{signature}}
		if _, err := eraseOn(t.Context(), eraseGrant(plan), nil, c); codeIn(err) != want || (dataLeft(t, c) == 0) != (err == nil) {
			t.Errorf("%s: %v", signature, err)
		}
	}
}

func TestASanitizeThatWouldTakeAnotherNamespaceIsRefused(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(mib, mib)
	fake.Namespaces[1].Detached = true
	c, plan := usedDisk(t, 0, mib, wire.CommandSanitizeBlock)
	onFake := func(o *Options) {
		o.EraseTick = time.Millisecond
		o.Open = func(Candidate) (Device, error) { return fake.Namespaces[0], nil }
		o.Drive = func(Candidate) (*erase.Drive, error) { return erase.OpenNVMe(fake, 1) }
	}
	g := eraseGrant(plan)
	if _, err := eraseOn(t.Context(), g, onFake, c); codeIn(err) != wire.CodePlanMismatch || len(fake.Issued()) > 0 {
		t.Fatal(err)
	}
	g.Plan.Erasure = &wire.Erasure{Detached: []wire.DetachedNamespace{{Device: "Fake NVMe FAKE1", Number: 2}}}
	g.PlanHash = g.Plan.Hash()
	if _, err := eraseOn(t.Context(), g, onFake, c); err != nil || fake.Namespaces[1].HoldsData() {
		t.Error(err)
	}
}

func TestAnInstallBootsOnlyOnceTheOtherDisksAreEmpty(t *testing.T) {
	t.Parallel()
	source := newSource(t, gptImage(t, 16*mib), 512)
	for _, lying := range []bool{false, true} {
		target, other := newMemDisk(32*mib, 512), erasetest.New(mib).Namespaces[0]
		other.Write = func(_ int64, p []byte) (bool, error) { return lying && allZero(p), nil }
		c, plan := usedDisk(t, 0, mib, wire.CommandOverwrite)
		g := grantFor(source.man, target.Size(), wire.Contents{})
		g.Plan.AlsoErase = []wire.PlanDisk{plan}
		g.PlanHash = g.Plan.Hash()
		install := func() (wire.Progress, error) {
			return eraseOn(t.Context(), g, func(o *Options) {
				o.Source, o.After = source.again(), atOnce
				o.Open = func(open Candidate) (Device, error) {
					if open.Path == c.Path {
						return other, nil
					}
					return target, nil
				}
			}, approved(g, ""), c)
		}
		last, err := install()
		boots := !allZero(target.view[:512])
		if lying {
			if codeIn(err) != wire.CodeKeptData || boots || last.Disks[0].State != wire.EraseKeptData {
				t.Errorf("beside a disk that lies: %v, %+v", err, last)
			}
			continue
		}
		if err != nil || !boots || other.HoldsData() || last.Stage != wire.StageConfiguring || last.Disks[0].State != wire.EraseDone {
			t.Fatalf("%v, %+v", err, last)
		}
		// The machine went down before it could report that.
		c.Contents, g.Erased = wire.Contents{}, last.Disks
		if last, err := install(); !errors.Is(err, ErrInstalled) || last.Disks[0].State != wire.EraseDone {
			t.Errorf("again: %v, %+v", err, last)
		}
	}
}

func TestADiskThatWasSetUpAgainAsBeforeIsNotTakenForHalfErased(t *testing.T) {
	t.Parallel()
	for _, command := range []wire.EraseCommand{wire.CommandOverwrite, wire.CommandSignatures} {
		for _, state := range []wire.EraseState{wire.EraseRunning, wire.EraseVerifying, wire.EraseDone} {
			if command == wire.CommandSignatures && state == wire.EraseRunning {
				continue // it removes the table last
			}
			c, plan := usedDisk(t, 0, mib, command)
			g := eraseGrant(plan)
			g.Erased = []wire.DiskErasure{{Disk: plan.DiskID, Command: command, State: state}}
			if _, err := eraseOn(t.Context(), g, nil, c); codeIn(err) != wire.CodePlanMismatch || dataLeft(t, c) != mib {
				t.Errorf("%s, %s: %v", command, state, err)
			}
		}
	}
}

func TestTwoDisksWithOneWWNDoNotPassForOne(t *testing.T) {
	t.Parallel()
	first, plan := usedDisk(t, 0, mib, wire.CommandOverwrite)
	second, _ := usedDisk(t, 0, mib, wire.CommandOverwrite)
	first.WWN, second.WWN, plan.WWN, second.Name = "naa.1", "naa.1", "naa.1", "sdx"
	if _, err := eraseOn(t.Context(), eraseGrant(plan), nil, first, second); codeIn(err) != wire.CodeEraseFailed {
		t.Errorf("%v, and the second still holds %d bytes", err, dataLeft(t, second))
	}
	second.Path = first.Path + "-again"
	if err := os.Link(first.Path, second.Path); err != nil {
		t.Fatal(err)
	}
	if _, err := eraseOn(t.Context(), eraseGrant(plan), nil, first, second); err != nil {
		t.Errorf("with two paths to one disk: %v", err)
	}
}

func TestADiskThatCannotBeAskedIsOverwrittenOnceIfItsPlanHasAFallback(t *testing.T) {
	t.Parallel()
	c, plan := usedDisk(t, 0, mib, wire.CommandFormat)
	plan.Fallback = wire.CommandOverwrite
	g, reached := eraseGrant(plan), []wire.EraseState(nil)
	noDrive := func(o *Options) {
		o.Drive = func(Candidate) (*erase.Drive, error) { return nil, os.ErrPermission }
	}
	last, err := eraseOn(t.Context(), g, noDrive, c)
	if err != nil || dataLeft(t, c) != 0 || last.Disks[0].Command != wire.CommandOverwrite {
		t.Fatalf("%v: %+v", err, last.Disks)
	}
	// The power goes before the node hears of the end.
	g.Erased, c.Contents = last.Disks, wire.Contents{}
	_, err = eraseOn(t.Context(), g, func(o *Options) {
		noDrive(o)
		o.Report = func(p wire.Progress) {
			for _, d := range p.Disks {
				reached = append(reached, d.State)
			}
		}
	}, c)
	if err != nil || slices.Contains(reached, wire.EraseMarking) {
		t.Errorf("%v, by way of %q", err, reached)
	}
}
