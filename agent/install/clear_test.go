package install

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const oldData = "the last owner's data\n"

// usedServer has two disks with old data beyond the image, and a grant that mirrors them and clears the first few.
func usedServer(t *testing.T, src *memSource, cleared int) (*server, wire.Grant) {
	s := newServer(t, 512, 56*mib, 56*mib)
	for _, d := range s.disks {
		d.plant(0, []byte("XFSB"))
		d.plant(44*mib, bytes.Repeat([]byte(oldData), 1000))
	}
	g := s.encrypting(src)
	for _, d := range s.disks[:cleared] {
		g.Plan.Encryption.Clear = append(g.Plan.Encryption.Clear, d.ID())
	}
	return s, g
}

func wantOldData(t *testing.T, s *server, want ...bool) {
	t.Helper()
	for i, d := range s.disks {
		if got := bytes.Contains(d.bytes(0, d.Size()), []byte(oldData)); got != want[i] {
			t.Errorf("old data on %s: got %t, want %t", d.Name, got, want[i])
		}
	}
}

func TestAnEncryptedInstallClearsThePlannedDisks(t *testing.T) {
	t.Parallel()
	src := newSource(t, encryptingImage(t, 512, true), 512)
	for cleared := range 3 {
		s, g := usedServer(t, src, cleared)
		opt := withKeys(s.options(g, src))
		var last wire.Progress
		opt.Report = func(p wire.Progress) { last = p }
		must(t, Run(t.Context(), opt))
		wantOldData(t, s, cleared < 1, cleared < 2)
		done := 0
		for _, d := range last.Disks {
			if d.State == wire.EraseDone {
				done++
			}
		}
		if done != cleared || !s.disks[0].boots() {
			t.Errorf("got %d cleared disks in the last report, want %d and a disk that boots: %+v", done, cleared, last.Disks)
		}
	}
}

func TestNothingIsClearedBeforeBothKeysWork(t *testing.T) {
	t.Parallel()
	src := newSource(t, encryptingImage(t, 512, true), 512)
	for name, spoil := range map[string]func(*Options){
		"the TPM fails": func(opt *Options) {
			opt.TPMSlot = func() (luks.Slot, error) { return luks.Slot{}, errors.New("locked out") }
		},
		"the key is not stored": func(opt *Options) {
			opt.RecoveryKey = func(context.Context) (string, error) { return "", &wire.TaskError{Code: wire.CodeInternal} }
		},
		"the approval is for a plan without the clear": func(opt *Options) {
			approved := opt.Grant.Plan
			approved.Encryption = &wire.Encryption{Partitions: approved.Encryption.Partitions}
			opt.Grant.PlanHash = approved.Hash()
		},
	} {
		s, g := usedServer(t, src, 2)
		opt := withKeys(s.options(g, src))
		spoil(&opt)
		if err := Run(t.Context(), opt); err == nil || s.writes > 0 {
			t.Errorf("%s: got %d writes and error %v, want an error and no write", name, s.writes, err)
		}
	}
}

func TestAnInterruptedClearIsFinished(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	image := encryptingImage(t, 512, true)
	src := newSource(t, image, 512)
	for name, cutAt := range map[string]func(off int64, p []byte) bool{
		"in the markers":    func(off int64, _ []byte) bool { return off > 0 },
		"in the overwrite":  func(off int64, p []byte) bool { return off >= 16*mib && len(p) >= mib },
		"at the journal":    func(_ int64, p []byte) bool { return bytes.HasPrefix(p, []byte(journalMagic)) },
		"in the new volume": func(off int64, p []byte) bool { return off == 24*mib && len(p) >= mib && p[0]|p[1]|p[2] != 0 },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, g := usedServer(t, src, 2)
			s.cut = func(_ *cachedDisk, off int64, p []byte) bool { return cutAt(off, p) }
			opt := withKeys(s.options(g, src))
			opt.Report = func(p wire.Progress) {
				if !s.isOff() {
					g.Erased = p.Disks // as the node stores it
				}
			}
			if Run(t.Context(), opt) == nil {
				t.Fatal("the power did not fail")
			}
			s.restart(rand.New(rand.NewPCG(testkit.Seed(t), 0)))
			must(t, s.installEncrypted(g, src))
			wantOldData(t, s, false, false)
			checkDecrypts(t, s, image)
		})
	}
}

func (s *server) isOff() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.off
}
