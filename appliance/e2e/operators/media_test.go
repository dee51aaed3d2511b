package operators

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/bootmedia"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	bootedFromBMC   milestone = "an agent reported from virtual media"
	bootedFromStick milestone = "an agent reported from a USB stick"
	stickRefused    milestone = "a USB stick was refused that was no longer valid"
	stickBesideISO  milestone = "a USB stick was made while the BMC had an ISO"
	isoOutlivedNode milestone = "the node that served an inserted ISO was lost"
)

const stickLife = 10 * time.Minute

// stick is a boot ISO that a person has made.
type stick struct {
	code       string
	owner      *host
	expires    time.Time
	allocation string // of its machine when it was made
	voided     string // why it must no longer work, if not by its age
}

func TestRandomBootMedia(t *testing.T) { playMedia(t, sequencesOf(t, usual/5)) }

func playMedia(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).bootFromMedia, map[milestone]int{
		bootedFromBMC: 30, bootedFromStick: 20, stickRefused: 20, stickBesideISO: 3, isoOutlivedNode: 10, installed: 10})
}

func (w *world) bootFromMedia() {
	w.hosts = []*host{w.newHost(1), w.newHost(2)}
	w.setUp()
	for _, h := range w.hosts {
		w.must(anna, "PUT /machines/"+h.mac, types.MachineRecord{BootsBy: new("virtual-media")})
	}
	moves := []func(){w.install, w.installBatch, w.approve, w.approve, w.bootSeveral, w.bootSeveral, w.cancel, w.power,
		w.makeStick, w.makeStick, w.giveUpOnBMC, w.bootStick, w.bootStick, w.loseLeader, w.restore, w.breakBMC, w.mendBMCs}
	for step := 0; step < 30 && w.failure == ""; step++ {
		pick(w, moves)()
		w.wait(w.between(0, time.Minute))
	}
	w.mendBMCs()
	w.settle()
	w.judgeDrives()
}

// newMedia is the real service with tiny boot files. Its URLs name a node, and are never dialled.
func newMedia(cluster bootmedia.Cluster, nodeID string) *bootmedia.Service {
	file := func() *io.SectionReader { return io.NewSectionReader(strings.NewReader("boot"), 0, 4) }
	return &bootmedia.Service{
		Cluster: cluster,
		Own:     func() []netip.AddrPort { return nil },
		Others:  func(netip.AddrPort) []string { return []string{"https://" + nodeID + ".invalid:8443"} },
		Files: func(string) (bootfile.Agent, bool) {
			return bootfile.Agent{Kernel: file(), Initrd: file(), Shim: file(), GRUB: file()}, true
		},
	}
}

func (d driver) Insert(ctx context.Context, url string) error {
	return d.request(ctx, func() error {
		d.h.say("LPMOS inserts an ISO into the BMC of %s", d.h.name)
		d.h.inserted, d.h.insertedAt = url, time.Now()
		return nil
	})
}

func (d driver) Inserted(ctx context.Context) (url string, err error) {
	err = d.request(ctx, func() error {
		url = d.h.inserted
		return nil
	})
	return url, err
}

func (d driver) Eject(ctx context.Context) error {
	return d.request(ctx, func() error {
		d.h.say("LPMOS ejects the ISO from the BMC of %s", d.h.name)
		d.h.inserted = ""
		return nil
	})
}

func (d driver) BootMediumOnce(ctx context.Context) error {
	return d.request(ctx, func() error {
		d.h.bootsISO = true
		return nil
	})
}

// bootISO reports whether the firmware can read the BMC's ISO, and starts the agent if so.
func (h *host) bootISO() bool {
	if h.inserted == "" {
		return false
	}
	answer := httptest.NewRecorder()
	h.media.ServeMedium(answer, httptest.NewRequest(http.MethodHead, h.inserted, nil))
	if answer.Code != http.StatusOK || h.leader().lost.Load() {
		return false
	}
	if !strings.Contains(h.inserted, "//"+h.leader().id+".") {
		hadTime := time.Since(h.leader().electedAt) > 30*time.Second && h.brokeAt.IsZero()
		// An ISO that is left from a cancelled install need not be replaced.
		isWanted := slices.ContainsFunc(h.consents, func(c *consent) bool { return c.lasts() && c.subject != oneTimeBoot })
		if hadTime && isWanted && h.record().Power.Doing != "" {
			h.fail("law 14: %s boots an ISO whose node is gone, and the new leader has not replaced it", h.name)
		}
		return false
	}
	code := strings.TrimSuffix(strings.TrimPrefix(path.Base(h.inserted), bmc.MediumPrefix), ".iso")
	h.next(5*time.Second, 30*time.Second, func() { h.startAgentWith(code) })
	return true
}

func (w *world) makeStick() { pick(w, w.hosts).makeStickAs(anna) }

// giveUpOnBMC is an admin who cancels a boot from virtual media, and makes a USB stick at once.
func (w *world) giveUpOnBMC() {
	for _, h := range w.hosts {
		if h.inserted != "" && w.send(anna, "DELETE /machines/"+h.mac+"/boot", nil, nil) {
			h.cancelled(oneTimeBoot)
			h.makeStickAs(anna)
		}
	}
}

func (h *host) makeStickAs(p person) {
	var iso []byte
	if !h.send(p, "POST /machines/"+h.mac+"/medium", types.Medium{ValidSeconds: int(stickLife.Seconds())}, &iso) {
		return
	}
	_, rest, _ := bytes.Cut(iso, []byte("lpmos.claim="))
	code, _, _ := bytes.Cut(rest, []byte("'"))
	h.voidSticks("a newer one was made")
	h.sticks = append(h.sticks, &stick{code: string(code), owner: h, allocation: h.allocationID(), expires: time.Now().Add(stickLife)})
	if h.inserted != "" {
		h.count(stickBesideISO)
	}
}

func (h *host) allocationID() string { return cmp.Or(h.record().Pool.Held(), &types.Allocation{}).ID }

func (h *host) voidSticks(why string) {
	for _, s := range h.sticks {
		if s.owner == h {
			s.voided = why
		}
	}
}

// bootStick is a technician who boots one of the last sticks, now and then in the wrong machine.
func (w *world) bootStick() {
	if len(w.sticks) == 0 {
		return
	}
	s := pick(w, w.sticks[max(0, len(w.sticks)-2):])
	h := s.owner
	if w.chance(15) {
		h = pick(w, w.hosts)
	}
	w.say("somebody boots %s from a USB stick for %s", h.name, s.owner.name)
	h.startedBy, h.owed = nil, nil
	h.boot++
	h.enter(inFirmware)
	h.next(25*time.Second, 40*time.Second, func() { h.startAgentWith(s.code) })
}

// judgeCode is called with the answer to the first report of an agent from a medium.
func (h *host) judgeCode(code string, admitted bool) {
	for _, s := range h.sticks {
		if s.code != code {
			continue
		}
		why := s.voided
		if s.owner != h {
			why = "it is for " + s.owner.name
		} else if time.Now().After(s.expires) {
			why = "it has expired"
		} else if s.allocation != h.allocationID() {
			why = "the machine has changed hands"
		}
		switch {
		case admitted && why != "":
			h.fail("law 14: %s is admitted with a USB stick, although %s", h.name, why)
		case admitted:
			s.voided = "it has been used"
			h.count(bootedFromStick)
		case why != "":
			h.count(stickRefused)
		}
		return
	}
	if admitted {
		h.count(bootedFromBMC)
	}
}

// judgeDrives is called when things have settled.
func (w *world) judgeDrives() {
	for _, h := range w.hosts {
		if h.inserted == "" || h.insertedAt.Before(w.restoredAt) { // the backup may know nothing of it
			continue
		}
		w.send(anna, "PUT /machines/"+h.mac+"/bmc", types.BMCChange{Password: new("secret")}, nil) // in case it was refused
		w.wait(requestLife)
		if h.inserted != "" {
			w.fail("law 14: the BMC of %s still has the ISO from %s", h.name, h.insertedAt.Format(clock))
		}
	}
}
