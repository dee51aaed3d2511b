package regions

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	imageName    = "debian"
	approvalLife = 2 * time.Hour
)

// layout is how the sites are set up. Sites a and b always use one subnet for their separate BMC networks.
type layout struct {
	sameBootSubnet bool // at sites a and b
	oneRegion      bool // all nodes are left in dc1
	sameHosts      bool // the nodes of each site have the same addresses within its subnets
	longLeases     bool
}

// hidesSites reports whether nothing that the nodes can see tells their BMC networks apart: they could as well be
// racks of one data centre that share a BMC network. Then only a BMC's identity shows whose it is.
func (l layout) hidesSites() bool { return l.oneRegion && !l.sameBootSubnet }

// layoutOf gives any eight seeds in a row all combinations of the first three.
func (w *world) layoutOf(seed int) layout {
	return layout{sameBootSubnet: seed%2 == 0, oneRegion: seed%4 >= 2, sameHosts: seed%8 < 4, longLeases: w.chance(50)}
}

func (w *world) newSite(i int) *site {
	s := &site{name: string(rune('a' + i)), firstHost: 1, latency: w.between(2*time.Millisecond, 30*time.Millisecond)}
	s.region = "site-" + s.name
	if w.layout.oneRegion {
		s.region = "dc1"
	}
	if !w.layout.sameHosts {
		s.firstHost += 5 * i
	}
	s.boot = netip.MustParsePrefix(fmt.Sprintf("10.%d.0.0/24", i+1))
	if w.layout.sameBootSubnet && i == 1 {
		s.boot = w.sites[0].boot
	}
	s.bmcs = netip.MustParsePrefix(fmt.Sprintf("10.9.%d.0/24", i/2))
	s.server = w.newMachine(s, "server")
	s.pooled = w.newMachine(s, "pooled")
	s.switched = w.newMachine(s, "switched")
	s.declared = w.newMachine(s, "declared")
	s.pooled.disk = wire.Contents{}
	return s
}

func (w *world) must(what string, err error) {
	if err != nil {
		w.abort("%s: %v", what, err)
	}
}

// setUp builds the cluster and its fleet, without faults.
func (w *world) setUp() {
	w.say("the layout is %+v", w.layout)
	for i := range 3 {
		w.sites = append(w.sites, w.newSite(i))
	}
	for _, s := range w.sites {
		w.serveRack(s)
	}
	first := w.newNode(w.sites[0], w.sites[0].newName())
	first.start(cluster.Invitation{})
	for _, s := range w.sites[1:] {
		w.join(s, s.newName())
	}

	_, err := first.api.SetPolicy(w.ctx, types.PolicyRequest{ApprovalCap: 100, ApprovalWindowMinutes: 10, SecondApprover: "never",
		ApprovalLifeMinutes: int(approvalLife.Minutes()), PowerGapSeconds: new(1)})
	w.must("set the policy", err)
	_, err = first.api.PutBMCNetwork(w.ctx, types.BMCNetworkChange{Network: "10.9.0.0/16", User: new("admin"), Password: new(bmcSecret)})
	w.must("add the BMC network", err)
	w.must("import the image", w.importImage(first))
	w.converge()

	for _, s := range w.sites {
		for _, m := range []*machine{s.server, s.pooled, s.switched} {
			m.netbootNext = true
			m.powerOn()
		}
		for range 5 {
			w.newDevice(s).plugIn()
		}
	}
	for _, s := range w.sites {
		w.register(s)
	}
}

func (w *world) importImage(n *node) error {
	const size = 4 << 20
	file, err := os.Create(filepath.Join(w.tempDir(), "image"))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	root := disk.Partition{Kind: disk.TypeLinux, Unique: disk.MakeGUID("root"), Label: "root", Start: 1 << 20, Size: 2 << 20}
	incompressible := make([]byte, 200<<10) // it takes a while on a throttled link
	for i := range incompressible {
		incompressible[i] = byte(w.random.Uint32())
	}
	_, err = file.WriteAt(incompressible, int64(root.Start))
	if err := errors.Join(err, file.Truncate(size), disk.WriteGPT(file, size, 512, disk.MakeGUID("disk"), []byte("GRUB"), []disk.Partition{root})); err != nil {
		return err
	}
	image, err := n.api.UploadImage(w.ctx, types.ImageOrder{Name: imageName}, file)
	if err != nil {
		return err
	}
	w.imagePartitions = image.Facts.Partitions
	return nil
}

// register enters a site's machines. It asks another site's node, so that the node asked gives no hint of the site.
func (w *world) register(s *site) {
	api := pick(w, w.nodesWhere(func(n *node) bool { return n.site != s })).api
	for i, m := range []*machine{s.server, s.pooled, s.switched, s.declared} {
		record := types.MachineRecord{Name: m.name}
		if m == s.declared {
			record = w.declaration(m)
		} else {
			w.await(m.name+" to report", time.Minute, func() error {
				_, err := api.Machine(w.ctx, m.mac.String())
				return err
			})
		}
		recorded, err := api.PutMachine(w.ctx, m.mac.String(), record)
		w.must("name "+m.name, err)
		m.id = recorded.ID

		address := fmt.Sprintf("webhook+http://%s/power", hostIn(s.bmcs, 50+i))
		if m.wakesOnLAN() {
			address = fleet.WakeOnLAN
		}
		_, err = api.SetBMC(w.ctx, m.id, types.BMCChange{Address: &address})
		w.must("set the BMC of "+m.name, err)
	}

	_, err := api.PutPool(w.ctx, s.poolName(), types.PoolChange{Machines: []string{s.pooled.id}})
	w.must("create a pool", err)
	review, err := api.ReviewPool(w.ctx, s.poolName())
	w.must("review a pool", err)
	w.locked(func() { s.pooled.inPool = true })
	_, err = api.ApprovePool(w.ctx, s.poolName(), types.ApprovalOf(review.Machines))
	w.must("approve a pool", err)
}

func (s *site) poolName() string { return "pool-" + s.name }

// wakesOnLAN leaves site a's declared machine with a BMC, whose address has only a decoy at site b.
func (m *machine) wakesOnLAN() bool { return m == m.site.declared && m.site != m.sites[0] }

// declaration tells the site of a machine that never netboots: by its region if that says anything, else by an address.
func (w *world) declaration(m *machine) types.MachineRecord {
	record := types.MachineRecord{Name: m.name, MACs: []string{m.mac.String()}}
	if w.layout.oneRegion {
		record.Address = new(hostIn(m.site.boot, 200+strings.Index("abc", m.site.name)).String())
	} else {
		record.Region = &m.site.region
	}
	return record
}

// isLocatable is false for a machine whose site nothing tells. Requests for it have to fail.
func (m *machine) isLocatable() bool {
	return m != m.site.declared || !m.layout.oneRegion || !m.layout.sameBootSubnet || m.site == m.sites[2]
}

func (w *world) newDevice(s *site) *device {
	d := &device{nic: w.newNIC(s, fmt.Sprint(s.name, "-device-", len(s.nics)))}
	s.devices = append(s.devices, d)
	return d
}
