package damage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/ui/api/types"
)

// version is what a node showed after it had acknowledged a change.
type version struct {
	index   uint64 // of the log
	records []string
}

// sample is an intact data directory, with all that its node had acknowledged.
type sample struct {
	name     string
	site     byte
	files    map[string]file
	versions []version
	tokens   []types.CreatedAPIToken
	leases   map[string]netip.Addr // by MAC

	// What a node shows that starts on the intact directory.
	history []string
	images  map[string]string
}

// story makes changes through a node, and keeps samples of its data directory.
type story struct {
	*node
	random  *rand.Rand
	serial  int
	current sample
	samples []*sample
}

// collectSamples covers a log without snapshots, with one and with two, and the files that only a cluster writes.
func collectSamples(t *testing.T, random *rand.Rand) []*sample {
	s := &story{random: random, current: sample{leases: map[string]netip.Addr{}}}
	first := host{network: newNetwork(), site: 1, dir: t.TempDir(), cachesKernel: true}
	for run := 1; run <= 3; run++ {
		s.node = first.mustStart(t, cluster.Invitation{})
		if run == 1 {
			s.importImage()
		}
		s.work()
		s.keep(fmt.Sprint("crash ", run))
		s.stop()
		s.keep(fmt.Sprint("clean stop ", run))
	}

	s.outliveFirstNode(first)
	s.keep("recovery")
	s.node = s.mustStart(t, cluster.Invitation{})
	s.work()
	s.keep("crash after a recovery")
	s.stop()
	return s.samples
}

func (s *story) keep(name string) {
	synctest.Wait() // nothing writes while the files are read
	kept := s.current
	kept.name = name
	kept.site = s.site
	kept.files = readTree(s.t, s.dir)
	kept.leases = maps.Clone(kept.leases)
	s.samples = append(s.samples, &kept)
}

// acknowledged notes the result of a change.
func (s *story) acknowledged(err error) {
	s.t.Helper()
	check(s.t, err)
	health, err := s.root.Health(s.t.Context())
	check(s.t, err)
	s.current.versions = append(s.current.versions, version{health.Index, s.records(s.current.tokens)})
}

func (s *story) newMAC() string {
	s.serial++
	return fmt.Sprintf("52:54:00:00:00:%02x", s.serial)
}

// work ends with a revocation, which is the worst change to lose and the easiest.
func (s *story) work() {
	ctx := s.t.Context()
	s.acknowledged(nil)
	for range 2 + s.random.IntN(4) {
		s.addLease()
	}
	check(s.t, s.root.Backup(ctx, io.Discard))
	s.addToken()
	revoked := s.addToken()
	time.Sleep(3 * time.Second) // for what the node writes in the background
	for range 2 + s.random.IntN(4) {
		mac := s.newMAC()
		record := types.MachineRecord{Name: fmt.Sprint("server", s.serial), MACs: []string{mac},
			Address: new(s.address(byte(10 + s.serial)).String())}
		_, err := s.root.PutMachine(ctx, mac, record)
		s.acknowledged(err)
	}
	s.acknowledged(s.root.RevokeAPIToken(ctx, revoked.ID))
	last := s.current.versions[len(s.current.versions)-2:]
	if got := without(last[0].records, last[1].records); !slices.Equal(got, []string{acceptedToken + revoked.Name}) {
		s.t.Fatalf("the revocation of %s has removed %q", revoked.Name, got)
	}
}

func (s *story) addLease() {
	mac := s.newMAC()
	await(s.t, "a lease", func() (err error) {
		s.current.leases[mac], err = s.lease(mac, s.address(100))
		return err
	})
}

func (s *story) addToken() types.CreatedAPIToken {
	name := fmt.Sprint("token", len(s.current.tokens))
	token, err := s.root.CreateAPIToken(s.t.Context(), types.NewAPIToken{Name: name, Role: "admin"})
	s.current.tokens = append(s.current.tokens, token)
	s.acknowledged(err)
	return token
}

func (s *story) importImage() {
	const size = 128 << 10
	file, err := os.Create(filepath.Join(s.t.TempDir(), "image"))
	check(s.t, err)
	root := disk.Partition{Kind: disk.TypeLinux, Unique: disk.MakeGUID("root"), Label: "root", Start: 32 << 10, Size: 64 << 10}
	_, err = file.WriteAt(bytes.Repeat([]byte("a root filesystem "), 100), int64(root.Start))
	check(s.t, errors.Join(err, file.Truncate(size)))
	check(s.t, disk.WriteGPT(file, size, 512, disk.MakeGUID("disk"), []byte("GRUB"), []disk.Partition{root}))
	s.acknowledged(nil)
	_, err = s.root.UploadImage(s.t.Context(), types.ImageOrder{Name: "debian"}, file)
	s.acknowledged(err)
	_ = file.Close() // the upload may have closed it
}

// outliveFirstNode lets a second node join, work without quorum for a while, and become the only node.
func (s *story) outliveFirstNode(first host) {
	t, ctx := s.t, s.t.Context()
	founder := first.mustStart(t, cluster.Invitation{})
	token, err := founder.root.NewToken(ctx)
	check(t, err)
	second := host{network: first.network, site: 2, dir: t.TempDir()}
	s.node = second.mustStart(t, cluster.Invitation{Token: token.Token, Address: token.Address, AnyName: true})
	s.current.leases = map[string]netip.Addr{}
	s.addLease()
	await(t, "a copy of the image", func() error {
		images, err := s.root.Images(ctx)
		if err == nil && len(images[0].Copies.Complete) < 2 {
			return errors.New(images[0].Copies.Text)
		}
		return err
	})
	founder.stop()
	await(t, "a sign-in without quorum", func() error {
		link, err := s.root.NewLoginCode(ctx, "")
		if err != nil {
			return err
		}
		_, _, err = s.web.SignIn(ctx, types.SignIn{Code: link.Code})
		return err
	})
	for range 2 {
		time.Sleep(time.Second)
		check(t, s.root.Backup(ctx, io.Discard))
	}
	s.stop()

	recovery := backup.Recover{DataDir: s.dir, Force: true, By: "ann", Log: quiet, Confirm: func(*consensus.Survivor) error { return nil }}
	_, index, err := recovery.Run(ctx)
	check(t, err)
	last := s.current.versions[len(s.current.versions)-1]
	s.current.versions = append(s.current.versions, version{index, withoutTokens(last.records)})
}
