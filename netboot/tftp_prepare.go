package netboot

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// One goroutine accepts all TFTP requests, so slow work for profiles runs in the background:
// committing the boot request, or fetching a file from a peer. Meanwhile the request goes unanswered,
// and GRUB retries for half a minute.

const (
	maxPrepared = 64
	// prepareWait is how long a new job blocks other requests. Most finish, saving EDK2 a 4 s retry.
	prepareWait    = 30 * time.Millisecond
	preparedKept   = 10 * time.Minute // for a file, which many machines may want
	missingKept    = time.Minute      // for a failure, until the client retries
	prepareTimeout = 10 * time.Minute // to fetch one
)

// prepared is what a request is answered with.
type prepared struct {
	file   *io.SectionReader
	served func()
	ok     bool
}

// preparer tracks background jobs and their results. The zero value is ready.
type preparer struct {
	mu   sync.Mutex
	jobs map[string]*prepared // nil: not done yet
}

// get returns the result of do, or false while it runs. With once, only the first caller gets it.
func (l *preparer) get(key string, once bool, do func() prepared) (prepared, bool) {
	if done := l.begin(key, do); done != nil {
		select {
		case <-done:
		case <-time.After(prepareWait):
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	got := l.jobs[key]
	if got == nil {
		return prepared{}, false
	}
	if once || !got.ok {
		delete(l.jobs, key)
	}
	return *got, true
}

// begin starts a job. done is nil if it already exists or there are too many.
func (l *preparer) begin(key string, do func() prepared) (done chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, begun := l.jobs[key]; begun || len(l.jobs) >= maxPrepared {
		return nil
	}
	if l.jobs == nil {
		l.jobs = map[string]*prepared{}
	}
	l.jobs[key] = nil
	done = make(chan struct{})
	go func() {
		defer close(done)
		got := do()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.jobs[key] = &got
		kept := preparedKept
		if !got.ok { // or requests for missing files would fill all slots
			kept = missingKept
		}
		time.AfterFunc(kept, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.jobs[key] == &got {
				delete(l.jobs, key)
			}
		})
	}()
	return done
}

// begun reports whether a job is running or its result is waiting.
func (l *preparer) begun(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.jobs[key]
	return ok
}

// lookup finds a requested file. done is false while it is being prepared.
func (t *tftpFiles) lookup(name string, from netip.Addr) (got prepared, done bool) {
	name = strings.TrimLeft(name, "/")
	find := func() (got prepared) {
		got.file, got.served, got.ok = t.find(name, from)
		return got
	}
	if t.scripts.profiles == nil {
		return find(), true
	}
	// Once the boot request is consumed, only the job shows that the machine had one.
	if key := name + " " + from.String(); t.preparer.begun(key) || t.asksForProfile(name, from) {
		return t.preparer.get(key, true, func() prepared {
			defer t.contained(name, from)
			return find()
		})
	}
	if open := t.stored(name, from); open != nil {
		return t.preparer.get(name, false, func() (got prepared) {
			defer t.contained(name, from)
			file, err := t.copied(open)
			if err != nil {
				t.log.Warn("cannot send a file over TFTP", "file", path.Base(name), "to", from, "reason", err)
				return prepared{}
			}
			return prepared{file: file, ok: true}
		})
	}
	return find(), true
}

// asksForProfile reports whether GRUB asks for the script of a machine that is to boot one.
func (t *tftpFiles) asksForProfile(name string, from netip.Addr) bool {
	ask, ok := (grub{}).asks(name)
	mac, known := ParseMAC(ask.mac)
	return ok && known && t.scripts.paths.wellFormed(ask.path) &&
		t.scripts.fleet.Decide(context.Background(), Machine{MAC: mac, Addr: from}).Action == pxe.BootProfile
}

// stored returns an opener for a file in the image store (a profile's, or an operator's loader), or
// nil.
func (t *tftpFiles) stored(name string, from netip.Addr) func(context.Context) (io.ReaderAt, int64, error) {
	profiles := t.scripts.profiles
	if f, ok := ownLoader(profiles, siblingOf(t.loaders.TookLast(t.events.MACAt(from)), name)); ok {
		name = profileFiles + f.Digest + "/" + f.Name
	}
	kind, rest, _ := strings.Cut(name, "/")
	id, base, _ := strings.Cut(rest, "/")
	switch {
	case base == "" || consoleText(base) == "":
	case kind+"/" == profileFiles:
		return func(ctx context.Context) (io.ReaderAt, int64, error) { return profiles.File(ctx, id, "") }
	case kind+"/" == profileAnswers && strings.HasSuffix(base, ".iso"):
		return func(ctx context.Context) (io.ReaderAt, int64, error) {
			return profiles.Disc(ctx, id, base, t.node(), from)
		}
	}
	return nil
}

// contained recovers from a panic in a background job.
func (t *tftpFiles) contained(what string, from netip.Addr) {
	if p := recover(); p != nil {
		t.stats.add("tftp.panic")
		t.log.Error("panic during a TFTP file lookup", "file", tftpDisplayName(what), "from", from, "panic", p)
	}
}

// copied copies a file from the image store to an unlinked temporary file, which reads without
// waiting.
func (t *tftpFiles) copied(open func(context.Context) (io.ReaderAt, int64, error)) (*io.SectionReader, error) {
	ctx, cancel := context.WithTimeout(context.Background(), prepareTimeout)
	defer cancel()
	from, size, err := open(ctx)
	if err != nil {
		return nil, err
	}
	on, err := os.CreateTemp(t.copies, bootfile.NewCopy)
	if err != nil {
		return nil, fmt.Errorf("copy the file for sending: %w", err)
	}
	if err = os.Remove(on.Name()); err == nil {
		_, err = io.Copy(on, io.NewSectionReader(from, 0, size))
	}
	if err != nil {
		on.Close()
		return nil, fmt.Errorf("copy the file for sending: %w", err)
	}
	return io.NewSectionReader(on, 0, size), nil
}

// ofProfile is the name of a profile's file, without the secret before it.
func ofProfile(name string) (string, bool) {
	if !strings.HasPrefix(name, profileFiles) && !strings.HasPrefix(name, profileAnswers) {
		return "", false
	}
	return path.Base(name), true
}
