package netreport

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	// Path is where a node asks a peer for its report.
	Path = "/x/networks"

	peerTimeout    = 5 * time.Second
	maxReportBytes = 128 << 20
)

// Cluster is what an Exchange needs of the consensus node.
type Cluster interface {
	ID() string
	Status() roster.Status
	Call(nodeID string) (client *http.Client, baseURL string, err error)
}

// Exchange serves this node's report and fetches those of its peers.
type Exchange struct {
	Cluster Cluster
	Own     func() Report // without leases
	Leases  func() []types.Lease
	Log     *slog.Logger

	RouteWarnings func(netip.Prefix) map[string]string // optional; see Report
}

// Reports is a Source. It asks all reachable peers at once.
func (e Exchange) Reports(ctx context.Context, leasesIn netip.Prefix) []Report {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	members := e.Cluster.Status().Members
	reports := make([]Report, len(members))
	var requests sync.WaitGroup
	for i, peer := range members {
		if peer.ID == e.Cluster.ID() || !peer.Reachable {
			continue
		}
		requests.Go(func() {
			report, err := e.fetch(ctx, peer.ID, leasesIn)
			if err != nil { // the API lists the node as unreachable
				e.Log.Debug("failed to get the network status from a node", "node", peer.Name, "error", err)
				return
			}
			reports[i] = report
		})
	}
	own := e.report(leasesIn)
	requests.Wait()
	return append([]Report{own}, slices.DeleteFunc(reports, func(r Report) bool { return r.ID == "" })...)
}

func (e Exchange) report(leasesIn netip.Prefix) Report {
	report := e.Own()
	report.ID = e.Cluster.ID()
	if !leasesIn.IsValid() {
		return report
	}
	if e.RouteWarnings != nil && leasesIn.Bits() > 0 { // the request is about one network
		report.RouteWarnings = e.RouteWarnings(leasesIn)
	}
	for _, lease := range e.Leases() {
		if addr, err := netip.ParseAddr(lease.Address); err == nil && leasesIn.Contains(addr) {
			report.Leases = append(report.Leases, lease)
		}
	}
	return report
}

func (e Exchange) fetch(ctx context.Context, nodeID string, leasesIn netip.Prefix) (report Report, err error) {
	client, base, err := e.Cluster.Call(nodeID)
	if err != nil {
		return report, err
	}
	address := base + Path
	if leasesIn.IsValid() {
		address += "?leases=" + url.QueryEscape(leasesIn.String())
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return report, err
	}
	res, err := client.Do(req)
	if err != nil {
		return report, err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK { // it is starting
		return report, fmt.Errorf("the node returned %s", res.Status)
	}
	body, err := gzip.NewReader(res.Body)
	if err != nil {
		return report, err
	}
	err = json.NewDecoder(io.LimitReader(body, maxReportBytes)).Decode(&report)
	return report, err
}

// ServeHTTP responds to a peer. The report is compressed, because thousands of leases may have to cross a WAN link.
func (e Exchange) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	leasesIn, _ := netip.ParsePrefix(r.URL.Query().Get("leases")) // absent for no leases
	w.Header().Set("Content-Type", "application/gzip")
	body := gzip.NewWriter(w)
	// Writing fails only if the peer has hung up.
	_ = json.NewEncoder(body).Encode(e.report(leasesIn))
	_ = body.Close()
}
