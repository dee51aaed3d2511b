package apitest

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Anna is the caller in tests that are about something else.
var Anna = auth.Caller{Name: "anna", Role: people.Admin, From: "192.0.2.1"}

// SignedIn treats every request as Anna's.
func SignedIn(h http.Handler) http.Handler { return auth.As(Anna, h) }

// Node is everything an API depends on, in memory.
type Node struct {
	Catalog    *Catalog
	Cluster    *Cluster
	Images     *Images
	Sightings  *Sightings
	Contact    *Contact
	Membership *Membership
	Leases     *Leases
	Clock      *Clock
	ids        atomic.Int64
}

// NewNode starts with an empty fleet at noon of a day in 2026.
func NewNode() *Node { return NewNodeAt(fleet.Level) }

// NewNodeAt is a node in a cluster whose upgrade has only come as far as a level.
func NewNodeAt(level int) *Node {
	clock := &Clock{at: time.Date(2026, 3, 14, 12, 0, 0, 0, time.UTC)}
	cluster := NewCluster(clock.Tick, 1000)
	cluster.index++
	_, _, _ = cluster.state.Apply(cluster.index, fleet.Command{At: clock.Now(), Body: fleet.RaiseLevel{Level: level}}) // never refused
	images := &Images{stored: map[string]bool{}}
	return &Node{Cluster: cluster, Images: images, Catalog: &Catalog{images: images}, Sightings: NewSightings(), Contact: &Contact{at: map[string]time.Time{}},
		Membership: NewMembership(clock.Now, cluster), Leases: &Leases{}, Clock: clock}
}

// Config of an API backed by the node.
func (n *Node) Config() api.Config {
	return api.Config{
		Cluster: n.Cluster, Images: n.Images, Catalog: n.Catalog, Sightings: n.Sightings, Contact: n.Contact, Membership: n.Membership, Leases: n.Leases, BMCs: bmcs{}, Recorder: recorder{},
		Name: "n1", Region: "dc1", Version: "test", Signer: newSigner, Webhooks: webhooks{}, Sealer: Sealer{}, Services: n.Sightings.health,
		Now:      n.Clock.Now,
		NewID:    func() string { return fmt.Sprintf("t-new%02d", n.ids.Add(1)) },
		NewToken: func() string { return fmt.Sprintf("%032x", n.ids.Add(1)) },

		EncryptBackup: encryptBackup, SupportBundle: supportBundle,
		Examine: func(context.Context) types.DoctorReport {
			return types.DoctorReport{Verdict: "fail", Checks: []types.Check{
				{ID: "configuration", Verdict: "ok", Reason: "it is what this node was started with"},
				{ID: "link", Of: "eth0", Depth: 1, Verdict: "fail", Reason: "it is switched off", Fix: "sudo ip link set eth0 up"},
			}}
		},
	}
}

// bmcs takes any address, and keeps no password.
type bmcs struct{}

func (bmcs) Seal(password string) people.Secret { return people.HashSecret(password) }
func (bmcs) CheckAddress(string) error          { return nil }

func (bmcs) DriverOf(address string) types.PowerDriver {
	if strings.HasPrefix(address, "webhook+") {
		return types.PowerDriver{Driver: "webhook", Name: "webhook", Off: true, Light: true}
	}
	return types.PowerDriver{Off: true, Light: true, Console: true}
}

func (bmcs) EnableIPMI(context.Context, string) (bool, error) { return false, nil }

func (bmcs) HostOf(address string) string { return strings.TrimPrefix(address, "redfish://") }

func (b bmcs) Matches(stored people.Secret, password string) bool { return stored == b.Seal(password) }

// ForeignSecret is a BMC password that was sealed with another cluster secret.
const ForeignSecret people.Secret = "foreign"

func (bmcs) Unseal(stored people.Secret) (string, error) {
	if stored == ForeignSecret {
		return "", errors.New("wrong cluster secret")
	}
	return "", nil
}

func (bmcs) NewAccount(*fleet.Machine) (string, people.Secret) { return "lpmos0a1b2c3d", "sealed" }

// Clock stands still until it is moved.
type Clock struct {
	mu sync.Mutex
	at time.Time
}

// Now is the time it shows.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

// Tick moves it by a second.
func (c *Clock) Tick() time.Time { return c.Move(time.Second) }

// Move moves it.
func (c *Clock) Move(d time.Duration) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = c.at.Add(d)
	return c.at
}

// Images takes anything that begins with "disk" for an image.
type Images struct {
	mu     sync.Mutex
	stored map[string]bool
}

// Import reads to the end.
func (i *Images) Import(_ context.Context, r io.Reader, opts api.ImportOptions) (api.ImportedImage, error) {
	sum, longer, n := sha256.New(), sha512.New(), 0
	var head []byte
	buf := make([]byte, 32<<10)
	for {
		k, err := r.Read(buf)
		if n == 0 {
			head = append(head, buf[:min(k, 4)]...)
		}
		n += k
		sum.Write(buf[:k])
		longer.Write(buf[:k])
		if opts.Progress != nil {
			opts.Progress(uint64(n), opts.FileBytes)
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			return api.ImportedImage{}, err
		}
	}
	digest := hex.EncodeToString(sum.Sum(nil))
	switch {
	case string(head) != "disk":
		return api.ImportedImage{}, errors.New("image refused: it is no disk image")
	case opts.SHA256 != "" && opts.SHA256 != digest:
		return api.ImportedImage{}, errors.New("image refused: its SHA-256 is " + digest)
	case opts.SHA512 != "" && opts.SHA512 != hex.EncodeToString(longer.Sum(nil)):
		return api.ImportedImage{}, errors.New("image refused: it has another SHA-512")
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.stored[digest] = true
	return api.ImportedImage{Digest: digest, SizeBytes: uint64(n), StoredBytes: uint64(n), SectorBytes: 512}, nil
}

// ImportFile keeps nothing but the digest.
func (i *Images) ImportFile(_ context.Context, r io.Reader, _ api.ImportOptions) (string, uint64, error) {
	b, err := io.ReadAll(r)
	if err != nil || len(b) == 0 {
		return "", 0, fmt.Errorf("file refused: %d bytes (%v)", len(b), err)
	}
	sum := sha256.Sum256(b)
	digest := hex.EncodeToString(sum[:])
	i.mu.Lock()
	defer i.mu.Unlock()
	i.stored[digest] = true
	return digest, uint64(len(b)), nil
}

// SignedBy reports no signers.
func (i *Images) SignedBy(context.Context, string, uint64, string) []string { return nil }

// ArchOf implements api.Images.
func (i *Images) ArchOf(context.Context, fleet.ProfileFile) string { return "" }

// Fetch is not connected to anything.
func (i *Images) Fetch(context.Context, string, api.ImportOptions) (api.ImportedImage, error) {
	return api.ImportedImage{}, errors.New("image refused: the server cannot be reached")
}

// Delete forgets.
func (i *Images) Delete(digest string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.stored, digest)
	return nil
}

// Stored is how many images are kept.
func (i *Images) Stored() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return len(i.stored)
}

// Sightings is a log of boot events in memory.
type Sightings struct {
	mu     sync.Mutex
	all    []types.Sighting
	alarms []string
	stalls map[string]*types.Stall
	drops  []types.DroppedRequests
	addrs  map[string]string
	subs   map[int]func(types.Sighting)
	next   int
}

// NewSightings has seen nothing.
func NewSightings() *Sightings {
	return &Sightings{stalls: map[string]*types.Stall{}, addrs: map[string]string{}, subs: map[int]func(types.Sighting){}}
}

// Add publishes an event.
func (s *Sightings) Add(sg types.Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, sg)
	for _, f := range s.subs {
		f(sg)
	}
}

// Of one hardware address.
func (s *Sightings) Of(mac string) (out []types.Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sg := range s.all {
		if sg.MAC == mac {
			out = append(out, sg)
		}
	}
	return out
}

// Recent ones, newest first.
func (s *Sightings) Recent(n int) (out []types.Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(s.all) - 1; i >= 0 && len(out) < n; i-- {
		out = append(out, s.all[i])
	}
	return out
}

// Stalls sets the stall of a machine; nil clears it.
func (s *Sightings) Stalls(mac string, stall *types.Stall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stalls[mac] = stall
}

// SetAddress sets the IP address that a client is listed with.
func (s *Sightings) SetAddress(mac, addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addrs[mac] = addr
}

// Stall of one hardware address.
func (s *Sightings) Stall(mac string) *types.Stall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stalls[mac]
}

// SeenClient is every machine that was seen.
func (s *Sightings) SeenClients(n int) (out []types.SeenClient) {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := map[string]bool{}
	for i := len(s.all) - 1; i >= 0; i-- {
		sg := s.all[i]
		if !seen[sg.MAC] && sg.Kind != "stall" && (len(out) < n || s.stalls[sg.MAC] != nil) {
			out = append(out, types.SeenClient{MAC: sg.MAC, Address: s.addrs[sg.MAC], At: sg.At, Text: sg.Text, Stall: s.stalls[sg.MAC], Node: sg.Node})
			seen[sg.MAC] = true
		}
	}
	return out
}

// Subscribe hears every new one.
func (s *Sightings) Subscribe(f func(types.Sighting)) (cancel func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next++
	id := s.next
	s.subs[id] = f
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.subs, id)
	}
}

// Transfers are made up.
func (s *Sightings) Transfers() types.Transfers { return types.Transfers{Places: 48, Running: 3} }

// Counters are made up.
func (s *Sightings) Counters() map[string]uint64 {
	return map[string]uint64{"dhcp.discover": 12, "dhcp.offer": 9, "dhcp.drop.malformed": 1}
}

// health has the alarms that Alarm was told.
func (s *Sightings) health() (reports []service.Report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.alarms) == 0 {
		return []service.Report{{Service: service.Netboot, State: service.OK}}
	}
	for _, text := range s.alarms {
		reports = append(reports, service.NetbootAlarm(text, text))
	}
	return reports
}

// Alarm is something that is wrong from now on.
func (s *Sightings) Alarm(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alarms = append(s.alarms, text)
}

// Interfaces are made up.
func (s *Sightings) Interfaces() []types.Interface {
	return []types.Interface{{Name: "br0", Mode: "dhcp", Address: "10.77.0.1/24", Range: "10.77.0.100-10.77.0.199"}}
}

// Leases is a lease table in memory.
type Leases struct {
	mu  sync.Mutex
	all []types.Lease
}

// Lend adds a lease.
func (l *Leases) Lend(lease types.Lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, lease)
}

// Leases are all of them.
func (l *Leases) Leases() []types.Lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// Objection is that another machine has the address.
func (l *Leases) Objection(addr netip.Addr, macs, _, leaving []string) string {
	for _, x := range l.Leases() {
		if x.Address == addr.String() && !slices.Contains(macs, x.MAC) && !slices.Contains(leaving, x.MAC) {
			return "is lent to " + x.MAC
		}
	}
	return ""
}

// Release removes a lease.
func (l *Leases) Release(addr netip.Addr) (types.Lease, bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.all, func(x types.Lease) bool { return x.Address == addr.String() })
	if i < 0 {
		return types.Lease{}, false, nil
	}
	was := l.all[i]
	l.all = slices.Delete(l.all, i, i+1)
	return was, true, nil
}

// Contact is when agents last spoke.
type Contact struct {
	mu sync.Mutex
	at map[string]time.Time
}

// Heard notes that a machine's agent spoke.
func (c *Contact) Heard(machineID string, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at[machineID] = at
}

// LastContact of a machine's agent.
func (c *Contact) LastContact(machineID string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at[machineID]
}
