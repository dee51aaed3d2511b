package ui

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// scrapes limits concurrent scrapes.
const scrapes = 4

// metrics serves a node's figures as Prometheus reads them, out of a registry of
// its own: nothing else in the process can add to it.
func metrics(cfg Config, h feedFigures) (http.Handler, error) {
	registry := prometheus.NewRegistry()
	for _, c := range []prometheus.Collector{
		figures{cfg, h}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: scrapes,
		ErrorLog: slog.NewLogLogger(cfg.API.Logger.Handler(), slog.LevelError)}), nil
}

// figures collects what the node knows at the moment it is asked.
type figures struct {
	cfg  Config
	feed feedFigures
}

// feedFigures is the part of live.Hub that is measured.
type feedFigures interface {
	Load() (viewers, lag int)
	Stats() types.Stats
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("lpmos_"+name, help, labels, nil)
}

// Metric names are stable: graphs and alerts depend on them.
var (
	descBuild     = describe("build_info", "Always 1, labeled with the version that this node runs.", "version", "node", "region")
	descTerm      = describe("raft_term", "Current Raft term, which increases with every leader election.")
	descLeads     = describe("raft_is_leader", "1 if this node is the leader.")
	descApplied   = describe("raft_applied_index", "Index of the last entry applied on this node.")
	descCommitted = describe("raft_commit_index", "Highest index known to be committed.")
	descQuorum    = describe("raft_quorum", "1 if a quorum is reachable.")
	descPeerLag   = describe("raft_peer_lag_entries", "Number of entries by which a peer lags the commit index.", "peer", "name")
	descPeerTrip  = describe("raft_peer_round_trip_seconds", "Round-trip time to a peer.", "peer", "name")
	descPeerClock = describe("raft_peer_clock_offset_seconds", "Offset of a peer's clock from this node's clock; positive if the peer is ahead.", "peer", "name")
	descPeerThere = describe("raft_peer_reachable", "1 if a peer is reachable.", "peer", "name")
	descLagging   = describe("raft_peer_lagging", "1 if a reachable peer is missing committed entries or has no contact with the leader.", "peer", "name")
	descSplit     = describe("cluster_split", "1 if a recovery or restore left a second cluster running (split brain).")
	descCertEnd   = describe("certificate_expiry_timestamp_seconds", "Expiry time of a node's certificate.", "peer", "name")
	descCAEnd     = describe("authority_expiry_timestamp_seconds", "Expiry time of the cluster CA certificate.")
	descCommit    = describe("commit_seconds", "Time to commit and apply commands proposed on this node.")
	descFsync     = describe("fsync_seconds", "Time to write and fsync the log.")
	descProgress  = describe("progress_entries_total", "Install progress entries proposed by this node.")
	descWatchers  = describe("feed_watchers", "Dashboards and scripts connected to this node's event stream.")
	descFeedLag   = describe("feed_lag", "Changes not yet sent to the slowest event stream client.")
	descMachines  = describe("machines", "Machines by phase.", "phase")
	descVerdicts  = describe("install_verdict_machines", "Machines by install readiness: ready, concern, or the reason that installs are blocked.", "verdict")
	descNeedy     = describe("machines_needing_person", "Machines that need attention.")
	descBad       = describe("machines_bad", "Machines with failing hardware, including accepted faults.")
	descProblems  = describe("problems", "Problems that need attention anywhere in the cluster, by kind.", "kind")
	descTasks     = describe("tasks", "Tasks by status.", "status")
	descTransfers = describe("boot_transfers", "Running and queued kernel and initramfs transfers.", "state")
	descChunks    = describe("chunk_sent_bytes_total", "Image bytes sent by this node to machines being installed.")
	descBackup    = describe("last_backup_timestamp_seconds", "Time of the cluster's last successful backup, or 0 if there is none.")
	descNetboot   = describe("netboot_events_total", "Requests and replies on this node's boot networks.", "event")
)

// Describe implements prometheus.Collector.
func (f figures) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descBuild, descTerm, descLeads, descApplied, descCommitted, descQuorum,
		descPeerLag, descPeerTrip, descPeerClock, descPeerThere, descCertEnd, descCAEnd, descCommit, descFsync, descProgress,
		descWatchers, descFeedLag, descMachines, descTasks, descNetboot, descTransfers, descChunks,
		descLagging, descSplit, descStorage, descDiskLost, descStorageFaults, descVerdicts, descNeedy, descBad, descProblems,
		descServiceUp, descServiceAlarm, descBackup} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (f figures) Collect(out chan<- prometheus.Metric) {
	cfg := f.cfg.API
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		out <- valid(d)(prometheus.NewConstMetric(d, prometheus.GaugeValue, v, labels...))
	}
	count := func(d *prometheus.Desc, v uint64, labels ...string) {
		out <- valid(d)(prometheus.NewConstMetric(d, prometheus.CounterValue, float64(v), labels...))
	}
	gauge(descBuild, 1, cfg.Version, cfg.Name, cfg.Region)
	if cfg.Membership != nil {
		collectCluster(cfg.Membership.Status(), gauge)
	}
	if f.cfg.Figures != nil {
		n := f.cfg.Figures()
		out <- histogram(descCommit, n.Commit)
		out <- histogram(descFsync, n.Fsync)
		count(descProgress, n.Flushes)
	}
	if f.cfg.ChunkBytes != nil {
		count(descChunks, f.cfg.ChunkBytes())
	}
	watchers, lag := f.feed.Load()
	gauge(descWatchers, float64(watchers))
	gauge(descFeedLag, float64(lag))
	stats := f.feed.Stats()
	gauge(descNeedy, float64(stats.NeedsYou))
	gauge(descBad, float64(stats.Bad))
	for kind, n := range view.ProblemCounts(stats) {
		gauge(descProblems, float64(n), string(kind))
	}
	for verdict, n := range stats.Verdicts {
		gauge(descVerdicts, float64(n), verdict)
	}
	for phase, n := range stats.Machines {
		gauge(descMachines, float64(n), string(phase))
	}
	for status, n := range stats.Tasks {
		gauge(descTasks, float64(n), string(status))
	}
	var machines []*fleet.Machine
	cfg.Cluster.View(func(st *fleet.State) { machines = st.Machines() })
	collectStorage(machines, gauge)
	backedUp := 0.0
	if last := api.LastBackup(cfg); last != nil {
		backedUp = float64(last.At.Unix())
	}
	gauge(descBackup, backedUp)
	collectServices(api.ServiceHealth(cfg), gauge)
	for event, n := range cfg.Sightings.Counters() {
		count(descNetboot, n, event)
	}
	transfers := cfg.Sightings.Transfers()
	gauge(descTransfers, float64(transfers.Running), "running")
	gauge(descTransfers, float64(transfers.Waiting), "waiting")
}

func collectCluster(st roster.Status, gauge func(*prometheus.Desc, float64, ...string)) {
	gauge(descTerm, float64(st.Term))
	gauge(descLeads, oneIf(st.Leader == st.Node))
	gauge(descApplied, float64(st.Applied))
	gauge(descCommitted, float64(st.Committed))
	gauge(descQuorum, oneIf(st.Quorum))
	gauge(descSplit, oneIf(st.Split))
	for _, m := range st.Members {
		if end := m.Described.CertificateExpires; !end.IsZero() {
			gauge(descCertEnd, float64(end.Unix()), m.ID, m.Name)
		}
		if m.ID == st.Node {
			gauge(descCAEnd, float64(m.Described.AuthorityExpires.Unix()))
			continue
		}
		gauge(descPeerLag, float64(m.Lag), m.ID, m.Name)
		gauge(descPeerTrip, m.RoundTrip/1000, m.ID, m.Name)
		gauge(descPeerClock, m.ClockOff, m.ID, m.Name)
		gauge(descPeerThere, oneIf(m.Reachable), m.ID, m.Name)
		gauge(descLagging, oneIf(m.Lagging || m.NoLeader), m.ID, m.Name)
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func histogram(d *prometheus.Desc, h consensus.Histogram) prometheus.Metric {
	buckets := make(map[float64]uint64, len(h.Bounds))
	for i, le := range h.Bounds {
		buckets[le] = h.Counts[i]
	}
	return valid(d)(prometheus.NewConstHistogram(d, h.Count, h.Sum, buckets))
}

// valid turns a bad metric, such as one with a label that is not UTF-8, into a scrape error instead of
// a panic.
func valid(d *prometheus.Desc) func(prometheus.Metric, error) prometheus.Metric {
	return func(m prometheus.Metric, err error) prometheus.Metric {
		if err != nil {
			return prometheus.NewInvalidMetric(d, err)
		}
		return m
	}
}
