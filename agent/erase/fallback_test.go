package erase

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/wire"
)

func withFallback(disks []Disk) []Disk {
	for i := range disks {
		disks[i].Plan.Fallback = wire.CommandOverwrite
	}
	return disks
}

// hurried is a clock by which an overwrite flushes after every write.
func hurried() func() time.Time {
	var seconds atomic.Int64
	return func() time.Time { return time.Unix(seconds.Add(1), 0) }
}

func TestARefusedCommandIsFollowedByAnOverwriteOnlyIfThePlanSaysSo(t *testing.T) {
	eachProtocol(t, func(t *testing.T, protocol string) {
		fake := erasetest.New(mib)
		fake.Refusing = true
		err := new(boot).run(t, disksOf(t, fake, protocol, wire.CommandSanitizeBlock)...)
		if codeOf(err) != wire.CodeEraseFailed || !strings.Contains(err.Error(), "--command overwrite") || !fake.Namespaces[0].HoldsData() {
			t.Errorf("without a fallback: %v", err)
		}
		var b boot
		err = b.run(t, withFallback(disksOf(t, fake, protocol, wire.CommandSanitizeBlock))...)
		if d := b.last.Disks[0]; err != nil || d.Command != wire.CommandOverwrite || d.Status == "" || !allZero(fake.Namespaces[0].Bytes()) {
			t.Errorf("with one: %v, %+v", err, d)
		}
	})
}

func TestADiskThatCannotBeAskedGetsItsFallback(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(mib)
	var b boot
	err := b.run(t, withFallback(disksOf(t, fake, "", wire.CommandFormat))...)
	if err != nil || b.last.Disks[0].Command != wire.CommandOverwrite || fake.Namespaces[0].HoldsData() {
		t.Errorf("%v, %+v", err, b.last.Disks)
	}
}

func TestAFallbackGoesOnAfterAPowerCutForTheWholeDevice(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(mib, 2*mib)
	fake.Refusing = true
	first := boot{cut: func(p wire.Progress) bool {
		return p.Disks[0].Command == wire.CommandOverwrite && p.Disks[0].State == wire.EraseRunning
	}}
	if err := first.run(t, withFallback(disksOf(t, fake, "nvme", wire.CommandSanitizeBlock))...); err == nil {
		t.Fatal("the power was cut too late")
	}
	fake.Refusing = false // a sanitize now would belie what the first namespace has reported
	disks := first.after(withFallback(disksOf(t, fake, "nvme", wire.CommandSanitizeBlock)))
	disks[1].Before = wire.DiskErasure{Command: wire.CommandSanitizeBlock, State: wire.EraseRunning}
	var second boot
	if err := second.run(t, disks...); err != nil || len(fake.Issued()) > 0 {
		t.Fatal(err, fake.Issued())
	}
	for i, d := range second.last.Disks {
		if d.Command != wire.CommandOverwrite || !strings.Contains(d.Status, "access denied") || !allZero(fake.Namespaces[i].Bytes()) {
			t.Errorf("namespace %d: %+v", i+1, d)
		}
	}
}

func TestADiskThatHasToBeWrittenAfterItsSanitizeIsWrittenAcrossAPowerCut(t *testing.T) {
	t.Parallel()
	const size = 3 * writeBytes
	fake := erasetest.New(size)
	fake.WriteAfter = true
	n, cut := fake.Namespaces[0], make(chan struct{})
	// The second write waits for the power cut, which comes when the first is reported as flushed.
	n.Write = func(off int64, p []byte) (bool, error) {
		if off == writeBytes && len(p) == writeBytes {
			<-cut
		}
		return false, nil
	}
	first := boot{now: hurried(), cut: func(p wire.Progress) bool { return p.Disks[0].FlushedBytes > 0 }}
	first.afterCut = func() { close(cut) }
	if err := first.run(t, disksOf(t, fake, "scsi", wire.CommandSanitizeCrypto)...); err == nil {
		t.Fatal("the power was cut too late")
	}
	written := 0
	n.Write = func(_ int64, p []byte) (bool, error) {
		written += len(p)
		return false, nil
	}
	var second boot
	if err := second.run(t, first.after(disksOf(t, fake, "scsi", wire.CommandSanitizeCrypto))...); err != nil {
		t.Fatal(err)
	}
	_, err := n.ReadAt(make([]byte, size), 0)
	if d := second.last.Disks[0]; err != nil || d.Command != wire.CommandSanitizeCrypto || len(fake.Issued()) != 1 || written >= size {
		t.Errorf("it reads with %v, after %v and %d more bytes: %+v", err, fake.Issued(), written, d)
	}
}
