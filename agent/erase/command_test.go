package erase

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/wire"
)

func eachProtocol(t *testing.T, test func(t *testing.T, protocol string)) {
	t.Helper()
	t.Parallel()
	for _, protocol := range []string{"nvme", "ata", "scsi"} {
		t.Run(protocol, func(t *testing.T) { test(t, protocol) })
	}
}

func TestEachSanitizeIsIssuedAsPlannedAndLeavesABlankDisk(t *testing.T) {
	eachProtocol(t, func(t *testing.T, protocol string) {
		for kind, command := range map[string]wire.EraseCommand{
			"block": wire.CommandSanitizeBlock, "crypto": wire.CommandSanitizeCrypto, "overwrite": wire.CommandSanitizeOverwrite,
		} {
			fake := erasetest.New(mib)
			var b boot
			if err := b.run(t, disksOf(t, fake, protocol, command)...); err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			if !slices.Equal(fake.Issued(), []string{kind}) || !allZero(fake.Namespaces[0].Bytes()) {
				t.Errorf("%s: the disk got %v, and is not blank", kind, fake.Issued())
			}
			if d := b.last.Disks[0]; d.State != wire.EraseDone || d.Markers < 2 || d.Status == "" || b.last.Percentage != 100 {
				t.Errorf("%s: %+v", kind, b.last)
			}
		}
	})
}

func TestADiskThatMisbehavesIsNeverDone(t *testing.T) {
	eachProtocol(t, func(t *testing.T, protocol string) {
		for name, c := range map[string]struct {
			faults     erasetest.Faults
			was        erasetest.State
			code, says string
		}{
			"lying":                 {erasetest.Faults{Lying: true}, erasetest.Never, wire.CodeKeptData, "17 of 17 verification markers"},
			"lying, done before":    {erasetest.Faults{Lying: true}, erasetest.Done, wire.CodeKeptData, "17 of 17 verification markers"},
			"failing":               {erasetest.Faults{Failing: true}, erasetest.Never, wire.CodeEraseFailed, "not erased: sanitize failed"},
			"failing, done before":  {erasetest.Faults{Failing: true, Slow: true}, erasetest.Done, wire.CodeEraseFailed, "not erased: sanitize failed"},
			"failing, and so again": {erasetest.Faults{Failing: true}, erasetest.Failed, wire.CodeEraseFailed, "not erased: sanitize failed"},
		} {
			fake, sound := erasetest.New(mib), erasetest.New(2*mib)
			fake.Faults, fake.State = c.faults, c.was
			var b boot
			err := b.run(t, append(disksOf(t, fake, protocol, wire.CommandSanitizeBlock), disksOf(t, sound, "", wire.CommandOverwrite)...)...)
			if codeOf(err) != c.code || !strings.Contains(err.Error(), c.says) || b.last.Disks[0].State == wire.EraseDone {
				t.Errorf("%s: %v, %+v", name, err, b.last.Disks[0])
			}
			if !fake.Namespaces[0].HoldsData() {
				t.Errorf("%s: something that was not approved has erased the disk", name)
			}
			if b.last.Disks[1].State != wire.EraseDone || sound.Namespaces[0].HoldsData() {
				t.Errorf("%s: the other disk: %+v", name, b.last.Disks[1])
			}
		}
	})
}

func TestWhatAnEarlierSanitizeHasLeftIsNotTakenForThisOnes(t *testing.T) {
	eachProtocol(t, func(t *testing.T, protocol string) {
		for was, commands := range map[erasetest.State]int{erasetest.Done: 1, erasetest.Running: 1, erasetest.Failed: 2} {
			fake := erasetest.New(mib)
			fake.State, fake.Slow = was, was == erasetest.Done
			err := new(boot).run(t, disksOf(t, fake, protocol, wire.CommandSanitizeBlock)...)
			if err != nil || len(fake.Issued()) != commands || fake.Namespaces[0].HoldsData() {
				t.Errorf("after state %d: %v, with %v", was, err, fake.Issued())
			}
		}
	})
}

func TestAFrozenOrLockedDiskIsLeftWhole(t *testing.T) {
	t.Parallel()
	for says, faults := range map[string]erasetest.Faults{"frozen": {Frozen: true}, "locked": {Locked: true}} {
		fake := erasetest.New(mib)
		fake.Faults = faults
		whole := fake.Namespaces[0].Bytes()
		err := new(boot).run(t, disksOf(t, fake, "ata", wire.CommandSanitizeBlock)...)
		if codeOf(err) != wire.CodeEraseFailed || namesFailingDisk(err) || !strings.Contains(err.Error(), says) || !slices.Equal(fake.Namespaces[0].Bytes(), whole) {
			t.Errorf("%s: %v", says, err)
		}
	}
}

func TestASanitizeIsFollowedThroughAControllerThatDropsRegisters(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(mib)
	fake.FixedSense = true
	if err := new(boot).run(t, disksOf(t, fake, "ata", wire.CommandSanitizeBlock)...); err != nil {
		t.Error(err)
	}
}

func TestASanitizeThatStandsStillSaysSoAndSurvivesARestart(t *testing.T) {
	eachProtocol(t, func(t *testing.T, protocol string) {
		fake := erasetest.New(mib)
		fake.Stuck = true
		var hours atomic.Int64
		first := boot{
			now: func() time.Time { return time.Unix(hours.Add(1)*3600, 0) },
			cut: func(p wire.Progress) bool {
				return p.Disks[0].Percentage > 0 && p.Disks[0].StillSeconds > 7*24*3600
			},
		}
		if err := first.run(t, disksOf(t, fake, protocol, wire.CommandSanitizeBlock)...); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		if !strings.Contains(first.last.Message, "stuck at 25% for 7 days") || !strings.Contains(first.end.Disks[0].Problem, "cannot be aborted") {
			t.Errorf("%q, and at the end %q", first.last.Message, first.end.Disks[0].Problem)
		}

		fake.Namespaces[0].Unsized = protocol == "scsi"
		disks := first.after(disksOf(t, fake, protocol, wire.CommandSanitizeBlock))
		if !disks[0].Drive.Sanitizing {
			t.Error("the new boot does not see the sanitize")
		}
		fake.Stuck = false
		var second boot
		if err := second.run(t, disks...); err != nil || len(fake.Issued()) != 1 || second.last.Disks[0].Markers == 0 {
			t.Errorf("%v, with %v: %+v", err, fake.Issued(), second.last)
		}
	})
}

func TestPowerCutBetweenTheMarkersAndTheCommand(t *testing.T) {
	eachProtocol(t, func(t *testing.T, protocol string) {
		fake := erasetest.New(mib)
		fake.State = erasetest.Done
		first := boot{cut: func(p wire.Progress) bool { return p.Disks[0].State == wire.EraseRunning }}
		if err := first.run(t, disksOf(t, fake, protocol, wire.CommandSanitizeCrypto)...); err == nil || len(fake.Issued()) > 0 {
			t.Fatal(err, fake.Issued())
		}
		var second boot
		if err := second.run(t, first.after(disksOf(t, fake, protocol, wire.CommandSanitizeCrypto))...); err != nil || fake.Namespaces[0].HoldsData() {
			t.Fatal(err)
		}
		// What is done is not done again, and a firmware may have frozen the disk by now.
		fake.Frozen = true
		if err := new(boot).run(t, second.after(disksOf(t, fake, protocol, wire.CommandSanitizeCrypto))...); err != nil || len(fake.Issued()) != 1 {
			t.Error(err, fake.Issued())
		}
	})
}

func TestARestartDoesNotClearADiskThatLied(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(mib)
	fake.Lying = true
	var first, second boot
	_ = first.run(t, disksOf(t, fake, "nvme", wire.CommandFormat)...)
	fake.Lying = false
	err := second.run(t, first.after(disksOf(t, fake, "nvme", wire.CommandFormat))...)
	if d := second.last.Disks[0]; codeOf(err) != wire.CodeKeptData || d.State != wire.EraseKeptData || d.MarkersLeft == 0 {
		t.Errorf("%v: %+v", err, d)
	}
}

func TestNamespaces(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		command    wire.EraseCommand
		formatsAll bool
		planned    int
		want       []string // nil: refused
	}{
		"one sanitize for both":     {wire.CommandSanitizeBlock, false, 2, []string{"block"}},
		"one format for both":       {wire.CommandFormatCrypto, true, 2, []string{"format ffffffff"}},
		"a format each":             {wire.CommandFormat, false, 2, []string{"format 1", "format 2"}},
		"a format of one":           {wire.CommandFormat, false, 1, []string{"format 1"}},
		"a sanitize of one":         {wire.CommandSanitizeBlock, false, 1, nil},
		"a format of one takes all": {wire.CommandFormat, true, 1, nil},
	} {
		fake := erasetest.New(mib, 2*mib)
		fake.FormatsAll = c.formatsAll
		disks := disksOf(t, fake, "nvme", c.command)[:c.planned]
		if err := CheckReach(disks, nil); (err != nil) != (c.want == nil) {
			t.Errorf("%s: %v", name, err)
		}
		if c.want == nil {
			continue
		}
		if err := new(boot).run(t, disks...); err != nil || !slices.Equal(slices.Sorted(slices.Values(fake.Issued())), c.want) {
			t.Errorf("%s: %v, with %v", name, err, fake.Issued())
		}
		if fake.Namespaces[0].HoldsData() || fake.Namespaces[1].HoldsData() != (c.planned == 1) {
			t.Errorf("%s: the wrong data is left", name)
		}
	}
}

func TestADetachedNamespaceIsErasedOnlyIfItWasApproved(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(mib, 2*mib)
	fake.Namespaces[1].Detached = true
	device, err := AskNVMeDevice(fake)
	list := device.Namespaces
	want := wire.DetachedNamespace{Device: "Fake NVMe FAKE1", Serial: "FAKE1", Number: 2, SizeBytes: 2 * mib}
	if err != nil || len(list) != 2 || !list[0].Attached || list[1] != (Namespace{DetachedNamespace: want}) {
		t.Fatalf("%+v, %v", list, err)
	}
	disks := disksOf(t, fake, "nvme", wire.CommandSanitizeBlock)
	if err := CheckReach(disks, []wire.DetachedNamespace{{Device: "another", Number: 2}}); err == nil || !strings.Contains(err.Error(), "namespace 2") {
		t.Errorf("not approved: %v", err)
	}
	if err := CheckReach(disks, []wire.DetachedNamespace{want}); err != nil {
		t.Errorf("approved: %v", err)
	}
}

// parrot answers every command with the same bytes.
type parrot []byte

func (p parrot) Admin(c diskcmd.NVMeCommand) (uint32, error) { copy(c.Data, p); return 0, nil }
func (p parrot) Send(c diskcmd.SCSICommand) (int, error)     { return copy(c.In, p), nil }

func FuzzAnswersOfDisks(f *testing.F) {
	f.Add([]byte{0, 3, 0, 0, 1, 0, 0, 16, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 2, 0})
	f.Add([]byte{0x70, 3, 2, 0, 0, 0, 0, 10, 0, 0, 0, 0, 4, 0x1b, 0, 0x80, 0x40, 0})
	f.Add(slices.Repeat([]byte{0xff}, 1024))
	f.Add(slices.Repeat([]byte{0x01, 0x4d}, 256))                                          // ATA, with an HPA, an overlay and TCG
	f.Add(slices.Concat([]byte{0, 0, 0, 60}, make([]byte, 44), []byte{0, 2, 0x10, 12, 7})) // locked by TCG
	f.Fuzz(func(t *testing.T, answer []byte) {
		p := parrot(answer)
		if size, sector := OpenSCSI(p).Capacity(); size > 0 && size%uint64(sector) != 0 {
			t.Errorf("%d bytes in sectors of %d", size, sector)
		}
		if drive, err := OpenATA(p); err == nil {
			drive.HiddenSectors()
		}
		_, _ = OpenNVMe(p, 1)
		_, _ = AskNVMeDevice(p)
	})
}
