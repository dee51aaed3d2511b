package appliance

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/bootevents"
	"github.com/lpmos/lpmos/appliance/bootmedia"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/emergency"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/host/memory"
	"github.com/lpmos/lpmos/appliance/host/systemd"
	"github.com/lpmos/lpmos/appliance/internal/connlimit"
	"github.com/lpmos/lpmos/appliance/internal/feed"
	"github.com/lpmos/lpmos/appliance/internal/imagesync"
	"github.com/lpmos/lpmos/appliance/netcheck"
	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/bios"
	"github.com/lpmos/lpmos/appliance/power/console"
	"github.com/lpmos/lpmos/appliance/power/discover"
	"github.com/lpmos/lpmos/appliance/power/raid"
	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/appliance/reconciler"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/traffic"
	"github.com/lpmos/lpmos/appliance/webhook"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/ui"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/firstboot"
)

// Run runs a node until ctx ends. It returns nil after an orderly stop, even during startup. A new
// data directory becomes a single-node cluster. process may be nil.
func Run(ctx context.Context, cfg config.Config, version string, log *slog.Logger, process *Process, welcome Welcome) error {
	return run(ctx, cfg, cluster.Invitation{}, version, log, process, welcome)
}

// Join is like Run, but a new data directory joins the cluster of the invitation. A node that is
// already a member just runs.
func Join(ctx context.Context, cfg config.Config, inv cluster.Invitation, version string, log *slog.Logger, process *Process) error {
	return run(ctx, cfg, inv, version, log, process, Welcome{})
}

// node holds the parts of a running node, grouped by the step that opens them.
type node struct {
	cfg     config.Config // as at startup
	live    atomic.Pointer[settings]
	process *Process
	version string
	log     *slog.Logger
	started time.Time
	opened  []io.Closer // listeners, closed when the node stops
	// bootFiles are hashed while the log is read, which leaves a core idle.
	bootFiles func() (*bootfile.Files, error)

	watch  hostWatch
	memory memory.Watcher

	// openStore
	forPeers peerService
	member   *cluster.Member
	store    *images.Store
	replica  *images.Replicator
	hold     *imagesync.ShutdownHold
	backups  *api.BackupHistory

	// openPorts
	limits                *connlimit.Limits
	chunks                traffic.Limits
	dashboard             atomic.Pointer[string] // URL
	dashboardPort, socket net.Listener
	networks              *liveNetworks
	bootPorts             bootPorts
	https                 *httpsBoot // nil if it is off

	// openServers
	peers    *cluster.Peers
	sharing  *cluster.SharingWatcher
	grants   *grantor
	agents   *agents.Server
	recorder *recorder
	boot     *netboot.Server
	netcheck netcheck.Watcher
	tlsCert  tlsCertWatch
	doors    *bootmedia.Service
	events   *bootevents.Hub
	hooks    *webhook.Sender
	relay    *relay.Router
	witness  *presence.Witness
	power    *power.Controller
	discover *discover.Service
	consoles *console.Hub
	page     *ui.UI

	emergency *emergency.Access
}

func run(ctx context.Context, cfg config.Config, inv cluster.Invitation, version string, log *slog.Logger, process *Process, welcome Welcome) (err error) {
	manager, err := process.notifier()
	if err != nil {
		return err
	}
	lock, err := datadir.Lock(cfg.DataDir)
	if err != nil {
		return err
	}
	defer lock.Close()
	n := &node{cfg: cfg, process: process, version: version, log: log, started: time.Now()}
	defer func() { err = errors.Join(err, n.close()) }()
	n.bootFiles = sync.OnceValues(func() (*bootfile.Files, error) { return bootfile.LoadFiles(n.bootImage()) })
	go n.bootFiles() //nolint:errcheck // openServers gets the same result

	n.watch.used = n.host().recall(cfg, log)
	if err := n.openStore(ctx, inv); err != nil {
		if ctx.Err() != nil {
			return nil // stopped while waiting for the cluster
		}
		return err
	}
	if err := n.openPorts(); err != nil {
		return err
	}
	if err := n.openServers(n.examiner()); err != nil {
		return err
	}
	return n.serve(ctx, manager, welcome)
}

// openStore opens the replicated log and, once that has shown the directory to belong to this
// cluster, the image store.
func (n *node) openStore(ctx context.Context, inv cluster.Invitation) error {
	if _, _, err := net.SplitHostPort(n.cfg.ClusterListen); err != nil { // empty would mean every address
		return fmt.Errorf("cluster_listen: %w", err)
	}
	var err error
	if n.cfg.ClusterListen, err = cluster.ListenAddress(ctx, n.cfg, inv); err != nil {
		return err
	}
	// Listen first, so that a port in use is noticed before a join token is spent.
	l, err := n.listenOwn("cluster_listen", n.cfg.ClusterListen, func(address string) (net.Listener, error) {
		return n.host().listen("cluster_listen", address)
	})
	if err != nil {
		return err
	}
	n.member, err = cluster.Open(ctx, n.cfg, inv, l, consensus.Config{
		Name: n.cfg.Name, Region: n.cfg.Region, Version: n.version, Logger: n.log, Heartbeat: n.cfg.ElectionTimeout,
		Now: n.host().now, Monotonic: n.host().monotonic,
		Calls: &n.forPeers, Describe: n.forPeers.describe, News: n.forPeers.news, Contacts: n.forPeers.contacts, Heard: n.forPeers.contacted})
	if err != nil {
		return err
	}
	n.cfg.Name = n.member.Name
	if n.store, err = images.OpenStore(n.imageDir(), images.StoreOptions{Log: n.log}); err != nil {
		return err
	}
	n.replica = imagesync.NewReplicator(n.cfg, n.member.Node, n.store, n.log)
	if n.process.private() == nil { // a private node's store is only a cache
		record := cluster.Record(n.member.Node)
		n.replica.KeepUnknown(datadir.KnownImages(n.cfg.DataDir), fmt.Sprintf("%s/%d", record.ID, record.Epoch))
	}
	n.hold = imagesync.NewShutdownHold(n.member.Node, n.replica)
	n.openBackupHistory()
	return nil
}

// openPorts opens the listeners for users and machines. Clients wait in their queues until serve.
func (n *node) openPorts() error {
	n.limits = connlimit.New(n.log)
	n.chunks.SetTotal(n.cfg.SendLimit)
	l, err := n.listenOwn("listen", n.cfg.Listen, n.host().listenDashboard)
	if err != nil {
		return err
	}
	secure, err := dashboardTLS(n.cfg, n.member, l.Addr(), n.log)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	secure = n.reloadable(secure)
	n.dashboard.Store(new(dashboardURL(l.Addr(), n.cfg)))
	n.dashboardPort = n.limits.ForDashboard(l, secure)
	n.opened = append(n.opened, n.dashboardPort)
	if n.socket, err = n.host().listenLocal(n.cfg.DataDir); err != nil {
		return err
	}
	n.opened = append(n.opened, n.socket)

	if err := n.findNetworks(); err != nil {
		return err
	}
	if n.https, err = newHTTPSBoot(n.cfg, n.member, n.log); err != nil {
		return err
	}
	faults := n.openBootPorts()
	for _, in := range n.cfg.Interfaces {
		if faults[in.Name] != nil {
			return faults[in.Name]
		}
	}
	return nil
}

// openServers creates the servers for agents, firmware and users.
func (n *node) openServers(examine func(context.Context) types.DoctorReport) error {
	cfg, state := n.cfg, n.member.Node
	n.peers = cluster.NewPeers(state, n.networks.served())
	n.grants = &grantor{cluster: state, secret: n.member.Identity.Secret, log: n.log}
	scheduler := images.NewScheduler(n.replica)
	if !cfg.NoSharing {
		scheduler.Share(n.locate, n.log)
	}
	n.agents = agents.New(agents.Config{
		Cluster: state, Scheduler: schedulerAdapter{scheduler}, Region: cfg.Region, NodeID: state.ID(), Nodes: n.peers.NodesOf,
		Claim: n.readCode, SameNetwork: n.peers.SameNetwork, Sign: n.signGrant, Ready: imagesync.ImageCheck(state, n.replica),
		Lines:  func(id string, lines []string) { n.consoles.AgentLines(id, lines) }, // consoles need power, which needs agents
		Unseal: func(password people.Secret) (string, error) { return n.power.Unseal(password) },
		Asked:  n.asked,

		Sealer: n.member.Identity.Secret, ShowRecoveryKey: cmp.Or(n.process.private(), &Private{}).ShowRecoveryKey,

		DualStack: n.isDualStack, IPv4URL: n.networks.ipv4URL,

		KeepsHostKey: firstboot.KeepsHostKey,
		CanWait:      func(m *fleet.Machine, t *fleet.Task, ip string) bool { return n.emergency.CanWait(m, t, ip) },

		RelayScheduler: schedulerAdapter{images.NewScheduler(n.replica)},

		Dashboard: *n.dashboard.Load(), ReleaseAfter: cfg.ReleaseAfter, ReleaseUnasked: cfg.ReleaseUnasked(),
		Now: state.Now, Logger: n.log})
	n.recorder = newRecorder(state, n.agents)

	c, err := n.netbootConfig()
	if err != nil {
		return err
	}
	if n.boot, n.events, err = bootevents.NewServer(c); err != nil {
		return err
	}

	n.refreshNetworks()
	n.sharing = cluster.NewSharingWatcher(state, n.boot, n.log)
	n.doors = n.newDoors()

	static, reload := ui.Static(), false
	if cfg.UIDir != "" {
		static, reload = os.DirFS(cfg.UIDir), true
	}
	var manual fs.FS
	if n.process != nil {
		manual = n.process.Manual
	}
	boot := netbootAdapter{n.events, n.boot, n.limits, n.networks}
	n.relay = n.newRelay(boot)
	n.witness = &presence.Witness{Cluster: state, Topology: n.relay.Topology, Networks: n.servedNetworks, Reach: n.boot.RollCall().ReachMACs}
	n.power = power.New(power.Config{Cluster: state, Secret: n.member.Identity.Secret, Contact: n.agents.LastContact, Asked: n.asked, Leased: boot.leased, Medium: n.doors.VirtualMedium, Relay: n.relay, Log: n.log})
	n.discover = &discover.Service{Power: n.power, Region: cfg.Region, NewID: newMachineID}
	fetcher := images.NewFetcher(cfg.FetchPrefixes())
	n.hooks = &webhook.Sender{Cluster: state, Secret: n.member.Identity.Secret, Transport: fetcher.Transport(), Guard: fetcher.Refuses, Log: n.log}
	n.consoles = console.New(state, consoleAdapter{n.power})
	n.power.Now = state.Now
	n.power.Booting, n.power.Crowded = n.consoles.RecordBoot, n.consoles.Yield
	if err := n.openEmergency(); err != nil {
		return errors.Join(err, n.boot.Close())
	}
	n.page, err = ui.New(ui.Config{
		OnViewer: n.limits.ExemptViewer,
		API: api.Config{
			Cluster: shownCluster{clusterAdapter{state}, n.emergency}, Emergency: n.emergency, Networks: n.networksForAPI(),
			Images: imageAdapter{n.store, fetcher}, ImageData: n.replica.Handler(), Webhooks: n.hooks, BMCs: n.power, Discoverer: n.discover,
			BIOS:        &bios.Service{Cluster: state, Connect: n.power.WithBIOS, Pause: 2 * time.Second, NewID: newTaskID},
			Firmware:    bios.FirmwareService{Inventory: n.power.FirmwareInventory},
			RAIDPlanner: raid.Reviewer{View: state.View, Connect: n.power.WithSession},
			Catalog:     catalogAdapter{cfg.Catalog, cfg.CatalogMirror, imageAdapter{n.store, fetcher}},
			ProbeOS:     n.witness.ProbeOS,
			Sightings:   boot, Leases: boot, Contact: n.agents, Recorder: n.recorder, Doors: n.doors, Membership: memberAdapter{n.member}, Examine: examine,
			Name: cfg.Name, Region: cfg.Region, Version: n.version, Holdings: state.Status, CheckDHCP: checkMachineOptions, Signer: n.grants.signer, Sealer: n.member.Identity.Secret,
			EncryptBackup: encryptBackup, Defer: state.Defer, Services: n.services, SupportBundle: n.supportBundler(),
			Unregistered: unregisteredAdapter{n.store},
			Backups:      n.backups, ImageIntact: n.replica.Intact, ImageLacksLogin: n.store.LacksLogin, ReadStorage: n.power.ReadStorage,
			Now: state.Now, NewID: newTaskID, NewToken: newToken, Logger: n.log},
		Static: static, Reload: reload, Manual: manual, Hosts: cfg.Hosts, Proxy: ui.Proxy{Public: cfg.Public(), Trusted: cfg.Proxies()}, Consoles: n.consoles, Figures: state.Figures, ChunkBytes: n.chunks.Sent,
		ServeRelayed: n.serveRelayed})
	if err != nil {
		return errors.Join(err, n.boot.Close()) // otherwise its Run closes it
	}
	return nil
}

// serve runs every part until ctx ends or one of them fails.
func (n *node) serve(ctx context.Context, manager systemd.Notifier, welcome Welcome) error {
	defer n.consoles.Close()
	defer n.page.Close()
	state := n.member.Node
	group, ctx := errgroup.WithContext(ctx)

	// Peers.
	n.forPeers.node.Store(n)
	joins, admit := n.member.Joins()
	group.Go(func() error { return serve(ctx, joins, admit, nil, n.log) })
	group.Go(func() error { return n.member.Register(ctx, n.record, n.networks.changed) })
	group.Go(func() error { return n.member.KeepCertificate(ctx) })
	group.Go(func() error { return n.events.PollPeers(ctx, state) })
	group.Go(func() error { n.forPeers.shareProblems(ctx, n.page.API().LocalProblems); return nil })
	group.Go(func() error {
		select {
		case err := <-state.Failed():
			return fmt.Errorf("the Raft log failed: %w", err)
		case <-ctx.Done():
			return nil
		}
	})

	// People.
	group.Go(func() error { n.page.Auth().KeepRechecking(ctx); return nil })
	group.Go(func() error { return n.emergency.Run(ctx) })
	group.Go(func() error { return n.followBackups(ctx) })

	// Images.
	group.Go(func() error { n.replica.Run(ctx); return nil })
	group.Go(func() error { return imagesync.FeedReplicator(ctx, state, n.replica) })
	group.Go(func() error { return imagesync.DescribeImages(ctx, state, n.store, n.log) })

	// Machines.
	group.Go(func() error { return n.followNetworkSettings(ctx) })
	group.Go(func() error {
		pools := cluster.NewPoolKeeper(state, n.boot, n.peers, n.log)
		pools.Refresh = n.refreshNetworks
		pools.Claim(ctx) // before DHCP starts: a node leases only addresses that it has claimed
		group.Go(func() error { return pools.Run(ctx) })
		group.Go(func() error { return pools.ServeDeclared(ctx, n.boot.AddressConflict) })
		group.Go(func() error { return pools.ShareReservations(ctx, n.reservationsByMAC, n.boot.AddressConflict) })
		group.Go(func() error { return pools.KeepBMCAddresses(ctx, n.power.HostOf, n.boot.LeaseHolder) })
		return n.host().runNetboot(ctx, n.boot)
	})
	group.Go(func() error { return n.sharing.Run(ctx) })
	group.Go(func() error { return n.checkHostNetwork(ctx) })
	group.Go(func() error { return n.grants.run(ctx) })
	group.Go(func() error { return n.endDiskLoops(ctx) })
	group.Go(func() error { return feed.Follow(ctx, state, n.agents.Notify) })
	group.Go(func() error {
		return feed.Follow(ctx, state, func(events []fleet.Event) { forgetConsoles(state, n.consoles, events) })
	})
	members := &presence.RolloutProber{Witness: n.witness, Asked: n.asked, Now: state.Now, Started: time.Now()}
	duties := &reconciler.Steward{Cluster: state, Every: 250 * time.Millisecond, NewTaskID: newTaskID, Drain: n.hooks.Drain, Topology: n.relay.Topology, Log: n.log,
		Probe: reconciler.Prober{Elsewhere: n.hooks.Transport, Dial: n.host().dial}.Probe, Now: state.Now, Hold: n.hold.HoldsTask,
		Silent: members.Silent}
	n.power.Hold = func(m *fleet.Machine) bool { return n.hold.HoldsPower(m) || duties.HoldsPower(m) }
	group.Go(func() error { return duties.Run(ctx) })
	group.Go(func() error { return n.https.run(ctx) })
	group.Go(func() error { return n.relay.Run(ctx) })
	group.Go(func() error { return n.power.Run(ctx) })
	group.Go(func() error { return n.discover.Run(ctx) })
	hasQuorum := func() bool { return state.Status().Quorum }
	systems := presence.Watcher{Cluster: state, RollCall: n.boot.RollCall(), ARP: n.boot.RollCall(), Topology: n.relay.Topology, Networks: n.watchedNetworks,
		Asked: n.asked, Quorum: hasQuorum, Witness: n.witness, HasAnswered: n.boot.RollCall().HasAnswered}
	group.Go(func() error { return systems.Run(ctx) })
	outages := presence.OutageWatcher{Cluster: state, ReadPower: n.power.Read, Contact: n.agents.LastContact, Witness: n.witness, Asked: n.asked}
	group.Go(func() error { return outages.Run(ctx) })
	talos := presence.TalosWatcher{Cluster: state, Topology: n.relay.Topology, Networks: n.watchedNetworks, Dial: n.host().dial}
	group.Go(func() error { return talos.Run(ctx) })
	fastBoots := presence.FastBootWatcher{Cluster: state, Quorum: hasQuorum, Topology: n.relay.Topology, Networks: n.watchedNetworks,
		Contact: n.agents.LastContact, Asked: n.asked, Reach: n.boot.RollCall().Reach}
	group.Go(func() error { return fastBoots.Run(ctx) })
	storage := presence.StorageWatcher{Cluster: state, Quorum: hasQuorum, LastReport: n.agents.LastStorageReport}
	group.Go(func() error { return storage.Run(ctx) })
	group.Go(func() error { n.followHost(ctx); return nil })
	group.Go(func() error { n.memory.Run(ctx); return nil })

	// Users, their programs and systemd.
	group.Go(func() error { return n.hooks.Run(ctx) })
	problems := webhook.ProblemReporter{Cluster: state, List: n.page.API().Problems, Now: state.Now, Log: n.log}
	group.Go(func() error { return problems.Run(ctx) })
	group.Go(func() error { n.watchTLSCert(ctx); return nil })
	group.Go(func() error { n.reloadOnRequest(ctx); return nil })
	group.Go(func() error {
		return serve(ctx, n.dashboardPort, n.limits.LimitBodyTime(n.page), ui.LimitUnsent, n.log)
	})
	group.Go(func() error { return serveLocal(ctx, n.socket, n.page, n.log) })
	group.Go(func() error { return manager.Run(ctx, n.boot.Ready(), func() { state.View(func(*fleet.State) {}) }) })
	select {
	case <-n.boot.Ready():
		printWelcome(ctx, n.member, n.page.Auth(), *n.dashboard.Load(), welcome, n.log)
		n.log.Info("node is ready", "dashboard", *n.dashboard.Load(), "region", n.cfg.Region, "version", n.version, "after", time.Since(n.started).Round(time.Millisecond))
		if n.process.private() != nil {
			n.process.Private.Ready()
		}
		go n.host().limitMemory() // not earlier: it would slow down the start, and leave its garbage
	case <-ctx.Done():
	}
	return group.Wait()
}

// close closes the listeners and then the log, as far as they were opened.
func (n *node) close() error {
	for _, l := range n.opened {
		l.Close()
	}
	n.bootPorts.close()
	if n.member == nil {
		return nil
	}
	return n.member.Close()
}

// record is what peers and their machines need to know about this node.
func (n *node) record() fleet.Node {
	r := fleet.Node{ID: n.member.ID(), Name: n.cfg.Name, RegionID: n.cfg.Region, Version: n.version, Level: fleet.Level,
		Address: *n.dashboard.Load(), ClusterAddress: n.member.Address(), DHCPOptions: map[string]map[string]string{}}
	for _, port := range n.bootPorts.addresses() {
		r.BootURLs = append(r.BootURLs, "http://"+port.String())
	}
	for _, s := range n.networks.served() {
		r.Networks = append(r.Networks, s.Prefix.String())
		if options := staticOptions(s); len(options) > 0 {
			r.DHCPOptions[s.Prefix.String()] = options
		}
		if s.NoProbe {
			r.Unprobed = append(r.Unprobed, s.Prefix.String())
		}
	}
	for _, network := range n.networks6() {
		r.Networks6 = append(r.Networks6, network.Prefix.String())
		if network.NoProbe {
			r.Unprobed = append(r.Unprobed, network.Prefix.String())
		}
	}
	return r
}

// netbootConfig configures the boot server. Only a node without interfaces may lack the boot
// image: any other would leave machines stuck.
func (n *node) netbootConfig() (c netboot.Config, err error) {
	cfg, state, serves := n.cfg, n.member.Node, len(n.cfg.Interfaces) > 0
	image := n.bootImage()
	if serves && !bootimage.HasARM64(image) {
		n.log.Warn("the boot image does not include the arm64 agent; arm64 machines cannot be booted")
	}
	files, err := n.bootFiles()
	if err != nil && serves {
		return c, err
	}
	known := fleetAdapter{state, state.Now}
	c = netboot.Config{
		Interfaces: n.networks.interfaces(), DataDir: cfg.DataDir, BootPort: cfg.BootPort, Files: files, Log: n.log, Peers: n.peers, LongLeases: &longLeases{cluster: state, now: state.Now},
		Fleet: withReleased{known, n.agents.Released}, Owners: known.owners, Record: known.record, Profiles: profileAdapter{state, n.replica, state.Now, n.networks.ipv4URL}, Journey: machineStates{state, n.agents}.of,
		Now: state.Now, LeaseClock: n.host().monotonic, NodeID: state.ID(),
		KernelArgs: cfg.KernelArgs, UEFILoader: bootloader.UEFILoader(cfg.UEFILoader), NoRouterAdverts: cfg.QuietRouters, TFTPSinglePort: cfg.TFTPOnePort}
	c.HostFault = n.netcheck.FaultFor
	c.OnHandled = n.netcheck.Handled
	c.LoaderFleet = loaderFleet{n}
	c.Fleet = rescueFleet{c.Fleet, n}
	c.Profiles = rescueProfiles{c.Profiles, n}
	if c.Reservations, err = cfg.NetbootReservations(); err != nil {
		return c, err
	}
	if n.https != nil {
		c.HTTPSHost = n.https.host
	}
	bootTrust(n.member.Identity, &c)
	return c, nil
}

func newTaskID() string { return "t-" + strings.ToLower(ulid.Make().String()) }

func newMachineID() string { return "m-" + strings.ToLower(ulid.Make().String()) }

func newToken() string {
	b := make([]byte, 16)
	rand.Read(b) //nolint:errcheck // never fails
	return hex.EncodeToString(b)
}
