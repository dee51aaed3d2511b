package lease

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/lpmos/lpmos/agent/plain/service"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return b
}

func openAt(t *testing.T, path string, clock *fakeClock) *Store {
	t.Helper()
	l, err := Open(path, clock.now)
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

var wholeRange = span("10.77.16.0", "10.77.19.255")

// keep is a client that asks to keep an address.
func keep(l *Store, mac string, addr netip.Addr) error {
	terms := all(l, wholeRange)
	terms.Adopt = true
	return l.Commit(mac, addr, l.now().Add(time.Hour), terms)
}

// history is a lease file with the leases that were acknowledged from it.
type history struct {
	file, mark []byte
	older      []byte // the file at an earlier write
	active     map[string]netip.Addr
}

func newHistory(t *testing.T, rng *rand.Rand, clock *fakeClock) history {
	path := filepath.Join(t.TempDir(), FileName)
	l := openAt(t, path, clock)
	h := history{active: map[string]netip.Addr{}}
	const writes = 4
	olderAt, perWrite := rng.IntN(writes), 1+rng.IntN(1<<rng.IntN(8))
	for w := range writes {
		if w == olderAt {
			h.older = readFile(t, path)
		}
		clock.pass(time.Second)
		for mac, addr := range h.active {
			if addr.As4()[3] == byte(w) {
				_, err := l.Release(mac, addr)
				must(t, err)
				delete(h.active, mac)
			}
		}
		clock.pass(time.Second)
		results := make(chan error, perWrite)
		for range perWrite {
			mac := fmt.Sprintf("02:00:%02x:%02x:%02x:%02x", rng.IntN(256), rng.IntN(256), rng.IntN(256), rng.IntN(256))
			addr, _ := l.Offer(mac, all(l, wholeRange), netip.Addr{})
			l.Grant(mac, addr, clock.now().Add(time.Hour), all(l, wholeRange), func(_ Granted, err error) { results <- err })
			h.active[mac] = addr
		}
		for range perWrite {
			must(t, <-results)
		}
	}
	must(t, l.Close())
	h.file, h.mark = readFile(t, path), readFile(t, markPath(path))
	return h
}

// damages returns damaged versions of the files. A nil file has vanished.
func (h history) damages(rng *rand.Rand) map[string]history {
	out := map[string]history{}
	add := func(file, mark []byte, format string, args ...any) {
		out[fmt.Sprintf(format, args...)] = history{file: file, mark: mark}
	}
	flipped := func(b []byte, at int) []byte {
		b = bytes.Clone(b)
		b[at] ^= 1 << rng.IntN(8)
		return b
	}
	add(nil, h.mark, "vanished")
	add([]byte{}, h.mark, "emptied")
	add(h.older, h.mark, "an older copy")
	add(h.file, flipped(h.mark, rng.IntN(markLen)), "a bit of the mark")
	add(h.file, h.mark[:rng.IntN(markLen)], "a truncated mark")
	page := os.Getpagesize()
	used := len(bytes.TrimRight(h.file, "\x00"))
	cut := rng.IntN(used)
	add(h.file[:cut], h.mark, "truncated to %d bytes", cut)
	for range 3 {
		anywhere := rng.IntN(used)
		add(flipped(h.file, anywhere), h.mark, "a bit of byte %d", anywhere)
		// The structure is at the start of each page.
		inHeader := rng.IntN(used)/page*page + rng.IntN(8<<rng.IntN(6))
		add(flipped(h.file, inHeader), h.mark, "a bit of byte %d", inHeader)
	}
	lost := rng.IntN(min(used, len(h.older))) / page * page
	stale := bytes.Clone(h.file)
	copy(stale[lost:lost+page], h.older[lost:])
	add(stale, h.mark, "a lost write of the page at %d", lost)
	return out
}

// checkDamage opens the damaged files, which must yield either every lease, or an alarm and a hold.
func (h history) checkDamage(t *testing.T, damaged history, clock *fakeClock) (noticed bool) {
	path := filepath.Join(t.TempDir(), FileName)
	must(t, os.WriteFile(markPath(path), damaged.mark, 0o600))
	if damaged.file != nil {
		must(t, os.WriteFile(path, damaged.file, 0o600))
	}
	_, readErr := Read(path)
	l := openAt(t, path, clock)
	noticed = l.Damage() != nil
	if errors.Is(readErr, ErrDamaged) != noticed || (l.Health().State != service.OK) != noticed {
		t.Errorf("Read returned %v and the health is %+v, but Open found %v", readErr, l.Health(), l.Damage())
	}
	if noticed && damaged.file != nil && !bytes.Equal(readFile(t, l.lost.aside), damaged.file) {
		t.Error("the damaged file was not kept as it was")
	}
	offered, ok := l.Offer(macA, all(l, wholeRange), wholeRange.First)
	if ok == noticed {
		t.Errorf("a new client got an offer: %v, want %v", ok, !noticed)
	}
	terms := all(l, wholeRange)
	terms.Adopt = noticed
	results := make(chan error, len(h.active))
	for mac, addr := range h.active {
		if got, _ := l.Of(mac); !noticed && (got.Addr != addr || !l.Holds(mac, terms) || addr == offered) {
			t.Errorf("%s has %+v and a new client is offered %s, want an active lease of %s", mac, got, offered, addr)
		}
		l.Grant(mac, addr, clock.now().Add(time.Hour), terms, func(_ Granted, err error) { results <- err })
	}
	for range h.active {
		if err := <-results; err != nil {
			t.Errorf("a renewal failed: %v", err)
		}
	}
	must(t, l.Close())
	if c, err := Read(path); err != nil || len(c.Leases) < len(h.active) {
		t.Errorf("after the renewals the file has %d leases (%v), want at least %d", len(c.Leases), err, len(h.active))
	}
	return noticed
}

func runDamage(t *testing.T, rounds int) {
	first := uint64(1)
	if text := os.Getenv("LPMOS_SEED"); text != "" {
		var err error
		first, err = strconv.ParseUint(text, 10, 64)
		must(t, err)
	}
	for seed := first; seed < first+uint64(rounds); seed++ {
		t.Run(fmt.Sprint("LPMOS_SEED=", seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 0))
			clock := &fakeClock{t: time.Unix(1700000000, 0).UTC()}
			h := newHistory(t, rng, clock)
			for name, damaged := range h.damages(rng) {
				t.Run(name, func(t *testing.T) {
					if h.checkDamage(t, damaged, clock) && bytes.Equal(damaged.file, h.file) {
						t.Error("an intact lease file was set aside")
					}
				})
			}
		})
	}
}

func TestDamageIsNoticedOrHarmless(t *testing.T) {
	t.Parallel()
	runDamage(t, 4)
}

// Both leave every record valid. After the second, bbolt would corrupt the file with its next write.
func TestDamageToTheStructureIsNoticed(t *testing.T) {
	t.Parallel()
	clock := &fakeClock{t: time.Unix(1700000000, 0).UTC()}
	path := filepath.Join(t.TempDir(), FileName)
	l := openAt(t, path, clock)
	var batch []entry
	for i := range 100 {
		mac, addr := nth(i<<8 | 1)
		value, err := writeLease(Lease{MAC: mac, Addr: addr})
		must(t, err)
		batch = append(batch, entry{lease: Lease{MAC: mac}, value: value})
	}
	must(t, l.writer.write(batch))
	var root int
	must(t, l.db.View(func(tx *bolt.Tx) error { root = int(tx.Bucket(leaseBucket).Root()); return nil }))
	must(t, l.Close())
	good := readFile(t, path)
	branch := root * os.Getpagesize()
	for name, at := range map[string]int{
		"the number of leaves": branch + 10,
		"the key of a leaf":    branch + bytes.Index(good[branch:], []byte(":01")) + 2,
	} {
		b := bytes.Clone(good)
		b[at]--
		must(t, os.WriteFile(path, b, 0o600))
		if _, err := Read(path); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %v, want ErrDamaged", name, err)
		}
	}
}

func TestTheHoldCountsOnlyRunningTime(t *testing.T) {
	t.Parallel()
	clock := &fakeClock{t: time.Unix(1700000000, 0).UTC()}
	path := filepath.Join(t.TempDir(), FileName)
	l := openAt(t, path, clock)
	mac, addr := nth(0)
	otherMAC, otherAddr := nth(1)
	must(t, keep(l, mac, addr))
	older := readFile(t, path)
	must(t, keep(l, otherMAC, otherAddr))
	must(t, l.Close())
	must(t, os.WriteFile(path, older, 0o600))

	for _, clockStep := range []time.Duration{0, 1000 * time.Hour, -2000 * time.Hour} {
		clock.pass(clockStep)
		l = openAt(t, path, clock)
		clock.pass(MaxTime/3 - time.Second)
		if got, ok := l.Offer(macA, all(l, wholeRange), otherAddr); ok {
			t.Fatalf("a new client is offered %s", got)
		}
		if err := keep(l, macB, addr); !errors.Is(err, ErrUnavailable) {
			t.Fatalf("a client claims the address of a lease that is still readable: got %v, want ErrUnavailable", err)
		}
		if l.Vacate(Range{otherAddr, otherAddr}) {
			t.Fatal("a block that may be leased can be handed to another node")
		}
		clock.pass(time.Second)
		must(t, l.Close())
	}
	l = openAt(t, path, clock)
	if _, ok := l.Offer(macA, all(l, wholeRange), netip.Addr{}); !ok || l.Health().State != service.OK {
		t.Errorf("after the hold, a new client gets an offer: %v, and the health is %+v", ok, l.Health())
	}
}

func TestAFileThatIsPutBackIsSetAsideAgain(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), FileName)
	l, clock := openBook(t, path)
	for i := range 5 {
		mac, addr := nth(i)
		must(t, keep(l, mac, addr))
	}
	must(t, l.Close())
	must(t, os.Rename(path, path+".moved"))
	must(t, openAt(t, path, clock).Close())
	must(t, os.Rename(path+".moved", path))
	if l = openAt(t, path, clock); l.HoldLeft() != MaxTime {
		t.Errorf("got a hold of %v, want %v", l.HoldLeft(), MaxTime)
	}
}

// Releases up to 0.5.0 update neither the stamp nor the mark.
func TestWritesOfAnOlderReleaseAreNoDamage(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), FileName)
	l, clock := openBook(t, path)
	mac, addr := nth(0)
	value, err := writeLease(Lease{MAC: mac, Addr: addr, Until: clock.now().Add(time.Hour)})
	must(t, err)
	must(t, l.db.Update(func(tx *bolt.Tx) error { return tx.Bucket(leaseBucket).Put([]byte(mac), value) }))
	for range 2 {
		must(t, l.Close())
		l = openAt(t, path, clock)
		if !l.Holds(mac, all(l, wholeRange)) {
			t.Fatalf("the lease is gone: %v", l.Damage())
		}
	}
}

func TestAFailedWriteIsReported(t *testing.T) {
	t.Parallel()
	l, _ := openBook(t, filepath.Join(t.TempDir(), FileName))
	mac, addr := nth(0)
	update := l.writer.update
	l.writer.update = func(func(*bolt.Tx) error) error { return errors.New("no space left") }
	if err := keep(l, mac, addr); err == nil || l.Health().State != service.Down {
		t.Errorf("got %v and %+v, want an error and the state down", err, l.Health())
	}
	l.writer.update = update
	if err := keep(l, mac, addr); err != nil || l.Health().State != service.OK {
		t.Errorf("got %v and %+v, want no error and the state ok", err, l.Health())
	}
}

func FuzzMarkAndSalvage(f *testing.F) {
	record, _ := writeLease(Lease{MAC: macA, Addr: wholeRange.First, Until: time.Unix(1700000000, 0), Seconds: 60})
	f.Add(record)
	f.Add(mark{txID: 7, generation: 1}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if m := decodeMark(b); m != (mark{}) && !bytes.Equal(m.encode(), b) {
			t.Errorf("%x was read as %+v", b, m)
		}
		for addr, mac := range salvage(b) {
			if !addr.Is4() || !bytes.Contains(b, []byte(mac)) {
				t.Errorf("salvaged %s for %q", addr, mac)
			}
		}
	})
}
