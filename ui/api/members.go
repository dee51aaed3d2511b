package api

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Membership lists and changes the cluster's nodes. A *fleet.Error or *Problem means that a change was
// refused, and says what to do instead.
type Membership interface {
	// Status is how the cluster looks from here now.
	Status() roster.Status
	// NewToken creates a token for one node to join. Here and below, by names the caller.
	NewToken(ctx context.Context, by string) (types.JoinToken, error)
	// Promote gives a node a vote, Demote takes it away.
	Promote(ctx context.Context, id, by string) error
	Demote(ctx context.Context, id, by string) error
	// ClearPromotion lets the cluster decide again whether a node votes.
	ClearPromotion(ctx context.Context, id, by string) error
	// Renew makes a node renew its certificate, and returns when the new one expires.
	Renew(ctx context.Context, id, by string) (time.Time, error)
	// IntroduceTo tells the member at an address where this node is.
	IntroduceTo(ctx context.Context, address string) error
	// Remove takes a node out of the cluster for good.
	Remove(ctx context.Context, id, by string) error
	// Transfer lets another voter lead; an empty id means any.
	Transfer(ctx context.Context, to, by string) error
	// Backup writes one file with everything the cluster has agreed on.
	Backup(ctx context.Context, w io.Writer) error
}

// Cluster returns the cluster as this node sees it, or nil without one.
func (s *Server) Cluster() *types.ClusterView {
	if s.cfg.Membership == nil {
		return nil
	}
	v := viewCluster(s.cfg.Membership.Status())
	s.shortenFileDigests(v.Members)
	if v.HeardAt.IsZero() && s.cfg.Emergency != nil { // it has had no leader since it started
		v.HeardAt = s.cfg.Emergency.HeardAt()
	}
	v.Services = ServiceHealth(s.cfg)
	v.Alarms = alarmLines(&v)
	v.Problems = v.Assess().Problems
	return &v
}

// shortenFileDigests leaves only the digests of registered images whole. Nodes also store the files of boot profiles,
// which the boot port serves to anyone who knows their digest.
func (s *Server) shortenFileDigests(members []types.Member) {
	isImage := map[string]bool{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, img := range st.Images() {
			isImage[img.Digest] = true
		}
	})
	for i, m := range members {
		shown := make(map[string]roster.Hold, len(m.Described.Images))
		for digest, hold := range m.Described.Images {
			if !isImage[digest] {
				digest = digest[:min(len(digest), shortDigest)]
			}
			shown[digest] = hold
		}
		members[i].Described.Images = shown
	}
}

// isLagging reports whether this node serves an older state than the leader's.
func (s *Server) isLagging() bool {
	if s.cfg.Membership == nil {
		return false
	}
	st := s.cfg.Membership.Status()
	return slices.ContainsFunc(st.Members, func(m roster.Member) bool { return m.ID == st.Node && m.Lagging })
}

func viewCluster(st roster.Status) types.ClusterView {
	v := types.ClusterView{Status: st, Summary: clusterSummary(st), Members: make([]types.Member, 0, len(st.Members))}
	voters := 0
	for _, m := range st.Members {
		if m.Voter {
			voters++
		}
	}
	for _, m := range st.Members {
		if !m.Reachable {
			m.Described.Problems = nil // they may be long over
		}
		v.Members = append(v.Members, types.Member{Member: m, Warnings: warnings(m), Actions: memberActions(m, voters)})
	}
	v.Sites = sitesSummary(st, voters)
	v.Status.Members = nil // v.Members has them, with their actions
	return v
}

// clusterSummary says how many nodes there are, which leads, and how many more voters may fail.
func clusterSummary(st roster.Status) string {
	voters, up, upVoters, leads := 0, 0, 0, "no leader"
	lagging := 0
	for _, m := range st.Members {
		if m.Voter {
			voters++
		}
		if m.Reachable {
			up++
		}
		if m.Lagging {
			lagging++
		}
		if m.Voter && m.InSync() {
			upVoters++
		}
		if m.ID == st.Leader {
			leads = m.Name + " is the leader"
		}
	}
	if len(st.Members) == 1 {
		return "single node with no redundancy: losing this node loses all its data"
	}
	text := fmt.Sprintf("%d nodes, %d reachable, ", len(st.Members), up)
	if lagging > 0 {
		text += fmt.Sprintf("%d lagging, ", lagging)
	}
	text += plain.Count(voters, "voter") + ", " + leads
	switch spare := upVoters - (voters/2 + 1); {
	case st.Leader == "": // the problem says why
	case spare <= 0:
		text += ". The cluster cannot tolerate the loss of a voter."
	case spare > 0:
		text += ". The cluster can tolerate the loss of " + plain.Count(spare, "voter") + "."
	}
	return text
}

// sitesSummary says which site has quorum on its own.
func sitesSummary(st roster.Status, voters int) string {
	votes := map[string]int{}
	for _, m := range st.Members {
		count := votes[m.Region]
		// A disconnected node cannot tell which of the other nodes are up.
		if m.Voter && (m.Reachable || !st.Quorum) {
			count++
		}
		votes[m.Region] = count
	}
	if len(votes) < 2 {
		return ""
	}
	for region, count := range votes {
		if count > voters/2 {
			return fmt.Sprintf("Only %s keeps working alone during a WAN outage: it has %d of %s.", region, count, plain.Count(voters, "voter"))
		}
	}
	return "No site keeps working alone during a WAN outage: none has enough healthy voters for quorum."
}

func warnings(m roster.Member) []string {
	out := []string{}
	if m.Problem != "" {
		out = append(out, m.Problem)
	}
	if off := math.Abs(m.ClockOff); off > types.ClockWarning {
		way := "ahead"
		if m.ClockOff < 0 {
			way = "behind"
		}
		amount := fmt.Sprintf("%.1f s", off)
		if days := off / (24 * 60 * 60); days >= 2 {
			amount = fmt.Sprintf("%.0f days", days)
		}
		out = append(out, "clock is "+amount+" "+way)
	}
	return out
}

// memberActions lists the actions that make sense for a node. Consensus decides whether one is
// possible when it is tried.
func memberActions(m roster.Member, voters int) []string {
	out := []string{}
	if !m.Voter {
		return append(out, "promote", "remove")
	}
	if voters > 1 {
		// For the leader this means stepping down.
		if m.Leader || m.InSync() {
			out = append(out, "transfer")
		}
		out = append(out, "demote", "remove")
	}
	return out
}

type memberID struct {
	ID string `path:"id" maxLength:"64"`
}

type handoverIn struct{ Body types.Handover }

func (s *Server) memberRoutes() {
	route(s, http.MethodGet, "/cluster", 200, auth.Viewer, "Get the cluster status as seen by this node", s.getCluster)
	route(s, http.MethodGet, "/cluster/authority", 200, auth.Anyone, "Get the cluster CA certificate", s.getAuthority)
	route(s, http.MethodGet, "/cluster/firmware-ca", 200, auth.Viewer, "Get the certificate that firmware must trust for HTTPS boot", s.getFirmwareCA)
	route(s, http.MethodPost, "/cluster/tokens", 201, auth.Admin, "Create a join token", s.newToken)
	route(s, http.MethodPost, "/cluster/nodes/{id}/promote", 204, auth.Admin, "Promote a node to voter", s.changeMember(Membership.Promote))
	route(s, http.MethodDelete, "/cluster/nodes/{id}/promote", 204, auth.Admin, "Clear a node's promotion", s.changeMember(Membership.ClearPromotion))
	route(s, http.MethodPost, "/cluster/nodes/{id}/demote", 204, auth.Admin, "Demote a node to standby", s.changeMember(Membership.Demote))
	route(s, http.MethodDelete, "/cluster/nodes/{id}", 204, auth.Admin, "Remove a node from the cluster", s.changeMember(Membership.Remove))
	route(s, http.MethodPost, "/cluster/transfer", 204, auth.Admin, "Transfer leadership", s.transfer)
	route(s, http.MethodPost, "/cluster/nodes/{id}/renew", 200, auth.Admin, "Renew a node's certificate", s.renewCertificate)
	// Local, because it makes the node connect to any address.
	route(s, http.MethodPost, "/cluster/introduce", 204, auth.Local, "Announce this node's address to another node", s.introduce)
}

// errNoCluster is returned by a server configured without Membership.
func errNoCluster() *types.Problem {
	return types.NewProblem(http.StatusNotImplemented, "this node is not part of a cluster")
}

func (s *Server) getCluster(context.Context, *struct{}) (*struct{ Body types.ClusterView }, error) {
	v := s.Cluster()
	if v == nil {
		return nil, errNoCluster()
	}
	return &struct{ Body types.ClusterView }{*v}, nil
}

func (s *Server) newToken(ctx context.Context, _ *struct{}) (*struct{ Body types.JoinToken }, error) {
	if s.cfg.Membership == nil {
		return nil, errNoCluster()
	}
	t, err := s.cfg.Membership.NewToken(ctx, who(ctx))
	if err != nil {
		return nil, err
	}
	return &struct{ Body types.JoinToken }{t}, nil
}

func (s *Server) changeMember(f func(m Membership, ctx context.Context, id, by string) error) func(context.Context, *memberID) (*nothing, error) {
	return func(ctx context.Context, in *memberID) (*nothing, error) {
		if s.cfg.Membership == nil {
			return nil, errNoCluster()
		}
		return nil, f(s.cfg.Membership, ctx, in.ID, who(ctx))
	}
}

func (s *Server) transfer(ctx context.Context, in *handoverIn) (*nothing, error) {
	if s.cfg.Membership == nil {
		return nil, errNoCluster()
	}
	return nil, s.cfg.Membership.Transfer(ctx, in.Body.To, who(ctx))
}

func (s *Server) renewCertificate(ctx context.Context, in *memberID) (*struct{ Body types.Renewal }, error) {
	if s.cfg.Membership == nil {
		return nil, errNoCluster()
	}
	expires, err := s.cfg.Membership.Renew(ctx, in.ID, who(ctx))
	return &struct{ Body types.Renewal }{types.Renewal{ExpiresAt: expires}}, err
}

func (s *Server) introduce(ctx context.Context, in *struct{ Body types.Introduction }) (*nothing, error) {
	if s.cfg.Membership == nil {
		return nil, errNoCluster()
	}
	return nil, s.cfg.Membership.IntroduceTo(ctx, in.Body.Address)
}
