package install

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// twoDisks is a machine with a blank disk to install on, and an old seed in partition 2 of another.
type twoDisks struct {
	t           *testing.T
	grant       wire.Grant
	source      *memSource
	target, old *memDisk
	before      []byte                       // the old disk
	change      func(look int, c *Candidate) // of the old disk, as the agent finds it at each look
}

func newTwoDisks(t *testing.T) *twoDisks {
	m := &twoDisks{t: t, source: newSource(t, gptImage(t, 16*mib), 512), target: newMemDisk(32*mib, 512), old: newMemDisk(6*mib, 512)}
	seed, err := disk.MakeFAT(seedBytes, 512, 0, SeedLabel, 1, []disk.File{{Name: "meta-data", Data: []byte("local-hostname: old\n")}})
	if err != nil {
		t.Fatal(err)
	}
	noise(m.old.view, 7)
	copy(m.old.view[mib:], seed)
	m.target.writesLeft = math.MaxInt // its power may go with the other disk's
	m.before = bytes.Clone(m.old.view)
	m.grant = grantFor(m.source.man, m.target.Size(), wire.Contents{})
	old := m.oldDisk()
	m.grant.Plan.Relabel = []wire.SeedDisk{{PlanDisk: wire.PlanDisk{DiskID: old.ID(), Contents: old.Contents}, Seeds: old.Seeds}}
	m.grant.PlanHash = m.grant.Plan.Hash()
	return m
}

func (m *twoDisks) oldDisk() Candidate {
	v := disk.Open(bytes.NewReader(m.old.view), mib, seedBytes)
	p := wire.Partition{Number: 2, StartBytes: mib, SizeBytes: seedBytes}
	p.Filesystem, p.FSLabel = v.Identify()
	c := Candidate{Path: "old", Disk: wire.Disk{Name: "sdz", Serial: "OLD", SizeBytes: 6 * mib, Contents: wire.Contents{Table: "gpt", Partitions: []wire.Partition{p}}}}
	if v.IsSeed() {
		c.Seeds = []int{2}
	}
	return c
}

func (m *twoDisks) install() error {
	looks := 0
	return installTo(m.t.Context(), m.grant, m.source.again(), m.target, func(o *Options) {
		o.Disks = func() ([]Candidate, error) {
			old := m.oldDisk()
			looks++
			if m.change != nil {
				m.change(looks, &old)
			}
			return []Candidate{old, approved(m.grant, "new")}, nil
		}
		o.Open = func(c Candidate) (Device, error) {
			if c.Path == "old" {
				return m.old, nil
			}
			return m.target, nil
		}
	})
}

// Wherever the power goes, the new system cannot start beside the old label, and another run finishes.
func TestOnlyTheLabelOfAnOldSeedChanges(t *testing.T) {
	t.Parallel()
	for writes := range 3 {
		m := newTwoDisks(t)
		m.old.writesLeft = writes
		err := m.install()
		if writes < 2 {
			if err == nil || hasMBR(m.target.view) {
				t.Fatalf("after %d writes to the old disk: %v, and the new one boots: %v", writes, err, hasMBR(m.target.view))
			}
			m.old = m.old.afterPowerLoss(rand.New(rand.NewPCG(1, 1)))
			err = m.install()
		}
		if err != nil || !hasMBR(m.target.view) {
			t.Fatalf("after %d writes: %v", writes, err)
		}
		if want := bytes.ReplaceAll(m.before, []byte("cidata     "), []byte("cidata-old ")); len(m.old.pending) != 0 || !bytes.Equal(m.old.view, want) || bytes.Equal(want, m.before) {
			t.Errorf("after %d writes the old disk differs in more or less than its label", writes)
		}
	}
}

func TestAnInstallGoesOnAfterTheLabelHasChanged(t *testing.T) {
	t.Parallel()
	m := newTwoDisks(t)
	m.old.spoil = func(_ int64, p []byte) []byte {
		m.target.dead = true
		return p
	}
	if err := m.install(); err == nil || len(m.oldDisk().Seeds) > 0 {
		t.Fatalf("the first run: %v, seeds %v", err, m.oldDisk().Seeds)
	}
	m.target, m.old.spoil, m.old.writes = m.target.afterPowerLoss(rand.New(rand.NewPCG(1, 1))), nil, 0
	if err := m.install(); err != nil || m.old.writes > 0 {
		t.Errorf("the second run: %v, with %d writes to the old disk", err, m.old.writes)
	}
}

func TestAnOldSeedThatIsNotAsApprovedIsLeftAlone(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Candidate){
		"another disk":      func(c *Candidate) { c.Serial = "OTHER" },
		"another system":    func(c *Candidate) { c.Contents.OS = "Windows" },
		"a moved partition": func(c *Candidate) { c.Contents.Partitions[0].StartBytes += 512 },
		"one more seed":     func(c *Candidate) { c.Seeds = append(c.Seeds, 0) },
		"write-protected":   func(c *Candidate) { c.ReadOnly = true },
	} {
		for _, fromLook := range []int{1, 5} { // before the install, and while the image is written
			m := newTwoDisks(t)
			m.change = func(look int, c *Candidate) {
				if look >= fromLook {
					change(c)
				}
			}
			var failure *wire.TaskError
			if err := m.install(); !errors.As(err, &failure) || m.old.writes > 0 || hasMBR(m.target.view) {
				t.Fatalf("%s from look %d: %v, with %d writes to it", name, fromLook, err, m.old.writes)
			}
			saysUntouched := failure.Untouched || failure.Code == wire.CodePlanMismatch
			if isUntouched := m.target.writes == 0; isUntouched != (fromLook == 1) || saysUntouched != isUntouched {
				t.Errorf("%s from look %d: %+v after %d writes", name, fromLook, failure, m.target.writes)
			}
		}
	}
}
