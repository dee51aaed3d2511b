package api_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

// membersOf names every node with what may be done with it.
func membersOf(v *types.ClusterView) map[string]string {
	out := map[string]string{}
	for _, m := range v.Members {
		out[m.Name] = strings.Join(m.Actions, " ")
	}
	return out
}

func TestClusterSaysWhatMayBeDone(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(*roster.Status)
		want map[string]string
	}{
		"three voters": {func(*roster.Status) {}, map[string]string{"n1": "transfer demote remove", "n2": "transfer demote remove", "n3": "transfer demote remove"}},
		"a silent one cannot lead": {func(s *roster.Status) { s.Members[2].Reachable = false },
			map[string]string{"n1": "transfer demote remove", "n2": "transfer demote remove", "n3": "demote remove"}},
		"one that stands by": {func(s *roster.Status) { s.Members[1].Voter = false },
			map[string]string{"n1": "transfer demote remove", "n2": "promote remove", "n3": "transfer demote remove"}},
		"the last voter stays": {func(s *roster.Status) { s.Members[1].Voter, s.Members[2].Voter = false, false },
			map[string]string{"n1": "", "n2": "promote remove", "n3": "promote remove"}},
		"a cluster of one": {func(s *roster.Status) { s.Members = s.Members[:1] }, map[string]string{"n1": ""}},
	} {
		node, s := newGallery(t)
		node.Membership.Set(c.set)
		got := membersOf(s.Cluster())
		if fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestClusterShowsWholeDigestsOnlyForImages(t *testing.T) {
	node, s := newGallery(t)
	var image string
	node.Cluster.View(func(st *fleet.State) { image = st.Images()[0].Digest })
	file := strings.Repeat("5e", 32)
	hold := roster.Hold{Have: 1, Total: 2}
	node.Membership.Set(func(st *roster.Status) {
		st.Members[0].Described.Images = map[string]roster.Hold{image: hold, file: hold}
	})
	got, want := s.Cluster().Members[0].Described.Images, map[string]roster.Hold{image: hold, file[:12]: hold}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestClusterSaysWhatIsNotAsItShouldBe(t *testing.T) {
	node, s := newGallery(t)
	for off, want := range map[float64][]string{0: {}, 1.9: {}, -1.9: {}, 3.25: {"clock is 3.2 s ahead"}, -90: {"clock is 90.0 s behind"}} {
		node.Membership.Set(func(s *roster.Status) { s.Members[1].ClockOff = off })
		if got := s.Cluster().Members[1].Warnings; !slices.Equal(got, want) {
			t.Errorf("a clock %v s off: %q, want %q", off, got, want)
		}
	}
	node.Membership.Set(func(s *roster.Status) { s.Members[2].Problem = "its disk is full" })
	if got := s.Cluster().Members[2].Warnings; !slices.Equal(got, []string{"its disk is full"}) {
		t.Errorf("its own words are not told: %q", got)
	}
}

func TestClusterInOneSentence(t *testing.T) {
	for _, c := range []struct {
		set  func(*roster.Status)
		want string
	}{
		{func(*roster.Status) {}, "3 nodes, 3 reachable, 3 voters, n1 is the leader. The cluster can tolerate the loss of 1 voter."},
		{func(s *roster.Status) { s.Members[2].Reachable = false }, "3 nodes, 2 reachable, 3 voters, n1 is the leader. The cluster cannot tolerate the loss of a voter."},
		{func(s *roster.Status) { s.Members[2].Lagging = true }, "3 nodes, 3 reachable, 1 lagging, 3 voters, n1 is the leader. The cluster cannot tolerate the loss of a voter."},
		{func(s *roster.Status) { s.Members[2].NoLeader = true }, "3 nodes, 3 reachable, 3 voters, n1 is the leader. The cluster cannot tolerate the loss of a voter."},
		{func(s *roster.Status) { s.Members[1].Voter, s.Members[2].Voter = false, false }, "3 nodes, 3 reachable, 1 voter, n1 is the leader. The cluster cannot tolerate the loss of a voter."},
		{func(s *roster.Status) {
			s.Leader, s.Members[1].Reachable, s.Members[2].Reachable = "", false, false
		}, "3 nodes, 1 reachable, 3 voters, no leader"},
		{func(s *roster.Status) { s.Members = s.Members[:1] }, "single node with no redundancy: losing this node loses all its data"},
	} {
		node, s := newGallery(t)
		node.Membership.Set(c.set)
		if got := s.Cluster().Summary; got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestClusterSaysWhichSiteWorksAlone(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(*roster.Status)
		want string
	}{
		"two of three voters": {func(*roster.Status) {}, "Only dc1 keeps working alone during a WAN outage"},
		"one region":          {func(s *roster.Status) { s.Members[2].Region = "dc1" }, ""},
		"three regions":       {func(s *roster.Status) { s.Members[1].Region = "dc3" }, "No site keeps working alone during a WAN outage"},
		"one of the two down": {func(s *roster.Status) { s.Members[1].Reachable = false }, "No site keeps working alone during a WAN outage"},
		"seen from a disconnected branch": {func(s *roster.Status) {
			s.Quorum, s.Members[0].Reachable, s.Members[1].Reachable = false, false, false
		}, "Only dc1 keeps working alone during a WAN outage"},
	} {
		node, s := newGallery(t)
		node.Membership.Set(c.set)
		if got, _, _ := strings.Cut(s.Cluster().Sites, ":"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestMembersChange(t *testing.T) {
	node, s := newGallery(t)
	token := answer(t, s, "POST", "/api/v1/cluster/tokens", "", 201)
	if token["token"] == "" || token["address"] != "10.77.1.1:4747" || token["expires_at"] == nil {
		t.Errorf("the token is %v", token)
	}
	answer(t, s, "POST", "/api/v1/cluster/transfer", `{"to":"n-2"}`, 204)
	answer(t, s, "POST", "/api/v1/cluster/nodes/n-3/demote", "", 204)
	v := s.Cluster()
	if v.Leader != "n-2" || v.Members[2].Voter {
		t.Errorf("after handing over to n2 and demoting n3: %+v", v)
	}
	answer(t, s, "POST", "/api/v1/cluster/nodes/n-3/promote", "", 204)
	answer(t, s, "POST", "/api/v1/cluster/transfer", `{"to":""}`, 204)
	answer(t, s, "DELETE", "/api/v1/cluster/nodes/n-2", "", 204)
	if v := s.Cluster(); v.Leader == "n-2" || len(v.Members) != 2 {
		t.Errorf("after removing n2: %+v", v)
	}
	answer(t, s, "DELETE", "/api/v1/cluster/nodes/n-3", "", 204)
	if got := node.Membership.Status().Members; len(got) != 1 {
		t.Errorf("%d members are left", len(got))
	}
}

// TestRefusedChangesSayTheWayOut: a refusal says what to do instead.
func TestRefusedChangesSayTheWayOut(t *testing.T) {
	node, s := newGallery(t)
	node.Membership.Set(func(s *roster.Status) { s.Members[1].Voter, s.Members[2].Voter = false, false })
	for _, c := range []struct {
		method, path, body string
		status             int
		says               string
	}{
		{"DELETE", "/api/v1/cluster/nodes/n-1", "", 409, "promote another node first"},
		{"POST", "/api/v1/cluster/nodes/n-1/demote", "", 409, "promote another node first"},
		{"POST", "/api/v1/cluster/transfer", `{"to":"n-2"}`, 409, "promote it first"},
		{"POST", "/api/v1/cluster/transfer", `{"to":"n-9"}`, 404, "n-9 is no node of this cluster"},
		{"DELETE", "/api/v1/cluster/nodes/n-9", "", 404, "lpmos node list"},
		{"POST", "/api/v1/cluster/nodes/n-9/promote", "", 404, "n-9 is no node of this cluster"},
		{"POST", "/api/v1/cluster/transfer", `{}`, 400, "to"},
		{"POST", "/api/v1/cluster/transfer", `{"to":"` + strings.Repeat("x", 65) + `"}`, 400, "to"},
		{"DELETE", "/api/v1/cluster/nodes/" + strings.Repeat("x", 65), "", 400, "id"},
	} {
		p := answer(t, s, c.method, c.path, c.body, c.status)
		if !strings.Contains(fmt.Sprint(p["detail"]), c.says) {
			t.Errorf("%s %s %s: %v, want %q", c.method, c.path, c.body, p["detail"], c.says)
		}
	}
}

func TestHealthNamesTheLeader(t *testing.T) {
	node, s := newGallery(t)
	node.Membership.CutOff()
	if h := answer(t, s, "GET", "/api/v1/health", "", 200); h["leader"] != "" {
		t.Errorf("cut off, and the leader is %v", h["leader"])
	}
}

func TestNodeWithoutClusterSaysSo(t *testing.T) {
	cfg := apitest.NewNode().Config()
	cfg.Membership = nil
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ method, path, body string }{
		{"GET", "/api/v1/cluster", ""}, {"POST", "/api/v1/cluster/tokens", ""}, {"POST", "/api/v1/cluster/transfer", `{"to":""}`},
		{"DELETE", "/api/v1/cluster/nodes/n-1", ""}, {"GET", "/api/v1/backup", ""},
	} {
		answer(t, s, c.method, c.path, c.body, http.StatusNotImplemented)
	}
	if snap := snapshotOf(t, s); snap.Cluster != nil {
		t.Errorf("the snapshot tells of a cluster: %+v", snap.Cluster)
	}
}

// cutShort writes a part of a backup and fails.
type cutShort struct {
	*apitest.Membership
	wrote string
}

func (c cutShort) Backup(_ context.Context, w io.Writer) error {
	_, err := io.WriteString(w, c.wrote)
	return errors.Join(err, errors.New("the disk is gone"))
}

func TestBackup(t *testing.T) {
	_, s := newGallery(t)
	w := call(s, "GET", "/api/v1/backup", "")
	if w.Code != 200 || w.Body.String() != "a backup" || w.Header().Get("Content-Type") != "application/octet-stream" ||
		!strings.HasPrefix(w.Header().Get("Content-Disposition"), `attachment; filename="lpmos-2026`) {
		t.Errorf("it answered %d %v %q", w.Code, w.Header(), w.Body)
	}
	// An immediate failure is reported; a later one closes the connection,
	// so that nobody takes half a file for a backup.
	for _, wrote := range []string{"", "half"} {
		node := apitest.NewNode()
		cfg := node.Config()
		cfg.Membership = cutShort{node.Membership, wrote}
		s, err := api.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		srv := httptest.NewServer(apitest.SignedIn(s))
		res, err := http.Get(srv.URL + "/api/v1/backup")
		if err != nil {
			if wrote == "" {
				t.Errorf("an error before the first byte cut the connection: %v", err)
			}
			srv.Close()
			continue
		}
		_, err = io.ReadAll(res.Body)
		res.Body.Close()
		if wrote == "" && (res.StatusCode != 500 || err != nil) || wrote != "" && err == nil {
			t.Errorf("after %q it answered %d (%v)", wrote, res.StatusCode, err)
		}
		srv.Close()
	}
}
