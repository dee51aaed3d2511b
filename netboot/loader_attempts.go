package netboot

import (
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// loaderStarts is how long after a bootloader download a new firmware request counts as a rejection of that bootloader.
const loaderStarts = 15 * time.Minute

// maxLoaders bounds what made-up machines can make a node remember.
const maxLoaders = 4096

// loaders follows each bootloader from its download until it has fetched what it was told to. If the firmware shows
// up again before that, the bootloader has failed.
type loaders struct {
	elsewhere func(mac string) []event.Event // may be nil
	changed   chan struct{}                  // gets a value when something is to be saved; may be nil

	mu    sync.Mutex
	byMAC map[string]loading
}

// loading is what is known of one machine.
type loading struct {
	learned Learned
	unsaved bool
	attempt attempt // zero unless a boot is under way
	// stuckSince is when it fetched a bootloader that has not worked. Unlike the attempt, it outlasts the verdict.
	stuckSince time.Time
}

// attempt is one boot of one bootloader.
type attempt struct {
	file     string
	at       time.Time
	overHTTP bool
	started  bool
	answered bool // this node has told it what to fetch
	// beforeDHCP says that iPXE has requested its autoexec script, which it does through the firmware, but has sent
	// nothing since it took over the NIC.
	beforeDHCP bool
}

// update changes a machine's entry, and keeps only the entries that say something.
func (l *loaders) update(mac string, change func(*loading)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.byMAC[mac]
	was := m.learned
	change(&m)
	if m == (loading{}) {
		delete(l.byMAC, mac)
		return
	}
	limits.PutBounded(&l.byMAC, maxLoaders, mac, m)
	if m.unsaved && m.learned != was {
		select {
		case l.changed <- struct{}{}:
		default:
		}
	}
}

func (l *loaders) of(mac string) loading {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMAC[mac]
}

// asks ends the machine's attempt, as when its firmware wants a bootloader. It returns what is known now, and the
// attempt if that has failed.
func (l *loaders) asks(mac string, d Decision, now time.Time) (learned Learned, failed *attempt) {
	l.update(mac, func(m *loading) {
		if d.Learned.Seq >= m.learned.Seq {
			m.learned, m.unsaved = d.Learned, false
		}
		if l.hasFailed(mac, m.attempt, d, now) {
			failed = new(m.attempt)
			m.learned, m.unsaved = m.learned.after(m.attempt, d), true
		} else if m.attempt.file != "" {
			m.stuckSince = time.Time{}
		}
		m.attempt = attempt{}
		learned = m.learned
	})
	return learned, failed
}

// hasFailed blames a bootloader only if no node can be at fault.
func (l *loaders) hasFailed(mac string, a attempt, d Decision, now time.Time) bool {
	if a.file == "" || d.ReportedAt.After(a.at) {
		return false
	}
	wentOn := func(e event.Event) bool {
		if e.Kind == event.KindDHCP {
			return a.beforeDHCP && e.Stage == pxe.StageIPXE && e.At.After(a.at)
		}
		return e.Kind != event.KindStall && e.At.After(a.at)
	}
	if l.elsewhere != nil && slices.ContainsFunc(l.elsewhere(mac), wentOn) {
		return false
	}
	if a.started {
		return a.answered || a.beforeDHCP // otherwise, another node may have died before it could serve it
	}
	// HTTP boot firmware that refuses a file goes on to PXE, where that shows again.
	return !a.overHTTP && now.Sub(a.at) < loaderStarts
}

// fetched is called when a machine has a whole file.
func (l *loaders) fetched(mac, file string, over event.Kind, now time.Time) {
	loader := loaderOfFile(file)
	switch {
	case mac == "":
	case pxe.IsInitrd(file):
		l.worked(mac)
	case loader == "":
	case loader == UEFILoaderShim && over == event.KindHTTP: // iPXE fetches one to verify the kernel
	default:
		l.update(mac, func(m *loading) {
			m.attempt, m.stuckSince = attempt{file: file, at: now, overHTTP: over == event.KindHTTP}, now
		})
	}
}

// started is called when a machine's bootloader shows up. answered says that this node tells it what to fetch.
func (l *loaders) started(mac string, answered bool) {
	l.update(mac, func(m *loading) {
		a := &m.attempt
		if a.file == "" {
			return
		}
		a.started, a.answered = true, a.answered || answered
		a.beforeDHCP = false
		isUnsigned := a.file == pxe.LoaderUEFI || a.file == pxe.LoaderUEFI2019
		if isUnsigned && m.learned.Use == UEFILoaderShim { // so there is no Secure Boot after all
			m.learned, m.unsaved = Learned{Seq: m.learned.Seq + 1}, true
			if a.file == pxe.LoaderUEFI2019 {
				m.learned.Use = UEFILoaderIPXE2019
			}
		}
	})
}

// requestedAutoexec is called at iPXE's first request, which rules out Secure Boot as the cause of a failure.
func (l *loaders) requestedAutoexec(mac string) {
	l.update(mac, func(m *loading) {
		if m.attempt.file == pxe.LoaderUEFI && !m.attempt.started {
			m.attempt.started = true
			m.attempt.beforeDHCP = true
		}
	})
}

// worked is called when a bootloader has fetched all that it was told to.
func (l *loaders) worked(mac string) {
	l.update(mac, func(m *loading) { m.attempt, m.stuckSince = attempt{}, time.Time{} })
}

// saw notes that iPXE runs, even if another node answers it.
func (l *loaders) saw(m Machine) {
	if m.Firmware.Stage == pxe.StageIPXE {
		l.started(m.MAC, false)
	}
}

// excuseAll ends all attempts without a verdict, because this node may have been unreachable.
func (l *loaders) excuseAll() {
	for _, mac := range l.matching(func(m loading) bool { return m.attempt.file != "" }) {
		l.worked(mac)
	}
}

func (l *loaders) matching(matches func(loading) bool) (macs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for mac, m := range l.byMAC {
		if matches(m) {
			macs = append(macs, mac)
		}
	}
	return macs
}

// signed reports whether a machine is known to run only signed bootloaders.
func (l *loaders) signed(mac string, d Decision) bool {
	learned := l.of(mac).learned
	if d.Learned.Seq >= learned.Seq {
		learned = d.Learned
	}
	return d.SecureBoot || d.Loader == UEFILoaderShim || learned.Use == UEFILoaderShim
}

// tookLast is the bootloader of the machine's boot, or "".
func (l *loaders) tookLast(mac string) string { return l.of(mac).attempt.file }
