package damage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/ui/api/types"
)

type outcome string

const (
	served    outcome = "served"    // with all records, and no alarm
	alarmed   outcome = "alarmed"   // with an alarm for whatever is missing
	refused   outcome = "refused"   // with the file and the fix
	recovered outcome = "recovered" // by lpmos recover
)

// trial is one start on a copy of a sample.
type trial struct {
	*sample
	t       *testing.T
	host    host
	started time.Time
	path    string // of the damaged file
	damage  damage
}

func newTrial(t *testing.T, s *sample) *trial {
	time.Sleep(15 * time.Minute) // each simulated clock starts at the same time, and the story takes less than this
	r := &trial{sample: s, t: t, host: host{network: newNetwork(), site: s.site, dir: t.TempDir()}, started: time.Now()}
	for name, f := range s.files {
		f.write(t, filepath.Join(r.host.dir, name))
	}
	return r
}

// runIntact is the control, and gives the sample what only a start can show.
func (r *trial) runIntact() {
	n := r.host.mustStart(r.t, cluster.Invitation{})
	r.checkRecords(n, r.versions[len(r.versions)-1].records)
	r.checkLeases(n, true)
	r.history = n.history(r.started)
	var err error
	r.images, err = n.readImages()
	check(r.t, err)
	if alarms := n.alarms(); len(alarms) > 0 {
		r.t.Errorf("an intact directory raises %+v", alarms)
	}
}

func (r *trial) runDamaged(path string, d damage) outcome {
	r.path, r.damage = path, d
	r.host.cachesKernel = strings.HasPrefix(path, bootfile.BootFilesDir)
	d.write(r.t, filepath.Join(r.host.dir, path))
	n, err := r.host.start(r.t, cluster.Invitation{})
	switch {
	case err == nil:
	case strings.Contains(err.Error(), "lpmos recover"):
		r.checkRefusal(err)
		r.recover()
		return recovered
	default:
		r.checkRefusal(err)
		return refused
	}
	r.checkRecords(n, r.versions[len(r.versions)-1].records)
	r.checkLeases(n, true)
	r.checkImages(n)
	r.checkHistory(n)
	if r.host.cachesKernel && !readFile(r.t, filepath.Join(n.dir, path)).equal(r.files[path]) {
		r.t.Error("machines would boot from the damaged file")
	}
	alarms := n.alarms()
	for _, alarm := range alarms {
		if alarm.Fix == "" {
			r.t.Errorf("this alarm names no fix: %+v", alarm)
		}
	}
	if len(alarms) > 0 {
		return alarmed
	}
	return served
}

// fixes has a phrase of each fix that a refusal may name.
var fixes = []string{"lpmos recover", "restore it", "must contain", "move that file aside", "delete this file"}

func (r *trial) checkRefusal(err error) {
	name := path.Base(r.path)
	if strings.HasPrefix(r.path, "raft/snapshots/") {
		name = path.Dir(r.path)
	}
	text := strings.ReplaceAll(err.Error(), r.host.dir, "")
	if hinted, ok := errors.AsType[*config.Error](err); ok {
		text += "; " + hinted.Hint
	}
	if !strings.Contains(text, "/"+name) && !strings.Contains(text, `"`+name+`"`) {
		r.t.Errorf("the refusal does not name the file: %v", err)
	}
	if !slices.ContainsFunc(fixes, func(fix string) bool { return strings.Contains(text, fix) }) {
		r.t.Errorf("the refusal names no fix: %v", err)
	}
}

func (r *trial) checkRecords(n *node, want []string) {
	if got := n.records(r.tokens); !slices.Equal(got, want) {
		r.t.Errorf("wrong records: %q\nmissing records: %q", without(got, want), without(want, got))
	}
}

// checkLeases lets new clients ask for the leased addresses before their holders renew them.
func (r *trial) checkLeases(n *node, hasWholeLog bool) {
	lostLeases := n.hasAlarm(service.Leases)
	listed, err := n.root.Leases(r.t.Context(), false)
	check(r.t, err)
	taken := slices.Collect(maps.Values(r.leases))
	for i, mac := range slices.Sorted(maps.Keys(r.leases)) {
		addr := r.leases[mac]
		isListed := slices.ContainsFunc(listed, func(l types.Lease) bool { return l.MAC == mac && l.Address == addr.String() })
		if !isListed && !lostLeases {
			r.t.Errorf("the lease of %s to %s is missing, and there is no alarm", addr, mac)
		}
		newcomer := fmt.Sprintf("52:54:00:00:01:%02x", i)
		got, err := n.lease(newcomer, addr)
		if err != nil && !lostLeases && hasWholeLog {
			await(r.t, "a lease for a new client", func() error {
				got, err = n.lease(newcomer, addr)
				return err
			})
		}
		if err == nil && slices.Contains(taken, got) {
			r.t.Errorf("%s is leased twice", got)
		}
		taken = append(taken, got)
	}
	for mac, addr := range r.leases {
		got, err := n.renew(mac, addr)
		if got != addr && (err == nil || !lostLeases) {
			r.t.Errorf("%s renews %s, and gets %s (%v)", mac, addr, got, err)
		}
	}
	time.Sleep(3 * time.Second) // the node records what was waiting for quorum
}

func (r *trial) checkImages(n *node) {
	content, err := n.readImages()
	for digest, got := range content {
		if got != r.images[digest] {
			r.t.Errorf("the node serves wrong image data for %s", digest)
		}
	}
	if err == nil {
		return
	}
	await(r.t, "an alarm for the image that cannot be read", func() error {
		if n.hasAlarm(service.Images) {
			return nil
		}
		return err
	})
}

func (r *trial) checkHistory(n *node) {
	got := n.history(r.started)
	if wrong := without(got, r.history); len(wrong) > 0 {
		r.t.Errorf("wrong history: %q", wrong)
	}
	isNamed := slices.ContainsFunc(n.alarms(), func(s types.ServiceHealth) bool { return strings.Contains(s.Problem, r.path) })
	if missing := without(r.history, got); len(missing) > 0 && !isNamed {
		r.t.Errorf("this history is missing, and no alarm names the file: %q", missing)
	}
}

// recover follows the advice of the refusal.
func (r *trial) recover() {
	damaged := readFile(r.t, filepath.Join(r.host.dir, r.path)) // bbolt has rewritten its meta page if it could open the file
	var aside string
	recovery := backup.Recover{DataDir: r.host.dir, By: "ann", Log: quiet,
		Confirm:       func(*consensus.Survivor) error { return errors.New("it is asked about lost nodes") },
		ConfirmDamage: func(*consensus.Damaged) error { return nil },
		MovedAside:    func(folder string) { aside = folder }}
	_, kept, err := recovery.Run(r.t.Context())
	check(r.t, err)
	if !slices.ContainsFunc(slices.Collect(maps.Values(readTree(r.t, aside))), damaged.equal) {
		r.t.Errorf("the damaged file is not in %s", aside)
	}
	last := r.versions[len(r.versions)-1]
	if want := min(r.lastBeforeDamage(), last.index); kept < want {
		r.t.Errorf("the recovery keeps entries up to %d, want at least %d", kept, want)
	}

	n := r.host.mustStart(r.t, cluster.Invitation{})
	var want []string
	for _, v := range r.versions {
		if v.index <= kept {
			want = v.records
		}
	}
	got := n.records(r.tokens)
	// A change comes at some entry between two versions, so the next version may be complete too.
	next := slices.IndexFunc(r.versions, func(v version) bool { return v.index > kept })
	if next < 0 || !slices.Equal(got, withoutTokens(r.versions[next].records)) {
		r.checkRecords(n, withoutTokens(want))
	}
	r.checkLeases(n, false)
	r.checkImages(n)
}

// withoutTokens is what a recovery leaves.
func withoutTokens(records []string) []string {
	return slices.DeleteFunc(slices.Clone(records), func(line string) bool { return strings.HasPrefix(line, acceptedToken) })
}

// lastBeforeDamage returns the index up to which the damage has touched no entry that an intact snapshot lacks.
func (r *trial) lastBeforeDamage() uint64 {
	var snapshot uint64
	for name := range r.files {
		var term, index uint64
		_, err := fmt.Sscanf(name, "raft/snapshots/%d-%d-", &term, &index)
		if err == nil && path.Dir(name) != path.Dir(r.path) {
			snapshot = max(snapshot, index)
		}
	}
	if r.path != "raft/raft.db" {
		return snapshot
	}
	// Each part of an entry has up to 1,900 bytes, and then its index and part number in MessagePack.
	const indexField = "\xa5Index\xce"
	log := r.files[r.path].data
	if !r.damage.truncated {
		log = log[:min(len(log), r.damage.at+2100)]
	}
	intact := ^uint64(0)
	for _, rest := range bytes.Split(log[max(0, r.damage.at-40):], []byte(indexField))[1:] {
		if len(rest) < 4 {
			continue
		}
		if index := uint64(binary.BigEndian.Uint16(rest)); index > snapshot {
			intact = min(intact, index-1)
		}
	}
	return intact
}
