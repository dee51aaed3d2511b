package consensus_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// company is a cluster whose nodes n1, n2 and so on are in the given regions.
type company struct {
	*consensustest.Cluster
	t *testing.T
}

func withCompany(t *testing.T, regions string, test func(*testing.T, company)) {
	t.Helper()
	t.Parallel()
	testkit.Slow(t)
	consensustest.Bubble(t, func(t *testing.T) {
		names := strings.Fields(regions)
		c := company{consensustest.NewCluster(t, len(names), func(_ int, cfg *consensus.Config) { cfg.SettleAfter = time.Second }), t}
		consensustest.Propose[any](t, c.Nodes[0], fleet.RaiseLevel{Level: fleet.Level})
		for i, region := range names {
			name := consensustest.Name(i)
			consensustest.Propose[any](t, c.Nodes[0], fleet.PutNode{Node: fleet.Node{ID: name, Name: name, RegionID: region, Level: fleet.Level}})
		}
		c.settle()
		test(t, c)
	})
}

// settle lets the leader do whatever it is going to do. The time is simulated.
func (c company) settle() { time.Sleep(8 * time.Second) }

func (c company) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c company) promote(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.must(c.Nodes[c.Leader()].Promote(c.t.Context(), name, "ann"))
	}
}

// roles returns the leader, the voters and the promoted nodes once nothing changes any more.
func (c company) roles() (leader string, voters, promoted []string) {
	c.settle()
	status := c.Nodes[c.Leader()].Status()
	for _, m := range status.Members {
		if m.Voter {
			voters = append(voters, m.ID)
		}
		if m.Promoted {
			promoted = append(promoted, m.ID)
		}
	}
	return status.Leader, voters, promoted
}

func (c company) wantLeader(oneOf ...string) {
	c.t.Helper()
	if leader, _, _ := c.roles(); !slices.Contains(oneOf, leader) {
		c.t.Fatalf("%s leads, want one of %v", leader, oneOf)
	}
}

// wantHeadOfficeVotes counts the votes of n1 and n2 among three voters.
func (c company) wantHeadOfficeVotes(want int) {
	c.t.Helper()
	_, voters, _ := c.roles()
	atHeadOffice := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return id != "n1" && id != "n2" })
	if len(voters) != 3 || len(atHeadOffice) != want {
		c.t.Fatalf("the voters are %v, want three with %d at the head office", voters, want)
	}
}

func TestPromotedNodesKeepQuorumAtTheirSite(t *testing.T) {
	withCompany(t, "hq hq ams fra", func(t *testing.T, c company) {
		c.wantHeadOfficeVotes(1)
		c.promote("n1", "n2")
		c.wantHeadOfficeVotes(2)
		c.Isolate(2)
		c.Isolate(3)
		c.settle()
		consensustest.Propose[any](t, c.Nodes[1], putNode("during the outage"))
		c.Net.Heal()

		c.must(c.Nodes[0].ClearPromotion(t.Context(), "n2", "ann"))
		c.wantHeadOfficeVotes(1)
	})
}

func TestAPromotedVoterIsReplacedAndRegainsItsVoteAndTheLeadership(t *testing.T) {
	withCompany(t, "hq hq ams fra", func(t *testing.T, c company) {
		c.promote("n2")
		c.wantLeader("n2")
		c.must(c.Stop(1))
		if _, voters, _ := c.roles(); !slices.Equal(voters, []string{"n1", "n3", "n4"}) {
			t.Fatalf("the voters are %v, want all but n2", voters)
		}
		c.Start(1)
		c.Ready(1)
		c.wantLeader("n2")
	})
}

func TestATransferOverridesThePreferenceForPromotedLeaders(t *testing.T) {
	withCompany(t, "hq hq ams", func(t *testing.T, c company) {
		c.promote("n1", "n2")
		c.must(c.Nodes[1].TransferLeadership(t.Context(), "n3", "ann"))
		c.wantLeader("n3")
		c.promote("n1")
		c.wantLeader("n1", "n2")

		// Without a name, the other promoted node takes over.
		was := c.Leader()
		c.must(c.Nodes[2].TransferLeadership(t.Context(), "", "ann"))
		c.wantLeader(consensustest.Name(1 - was))

		// The only promoted node can step down too, for example before a reboot.
		c.must(c.Nodes[2].ClearPromotion(t.Context(), consensustest.Name(was), "ann"))
		c.must(c.Nodes[2].TransferLeadership(t.Context(), "", "ann"))
		c.wantLeader(consensustest.Name(was), "n3")
	})
}

func TestAPromotedNodeThatCannotReachAllOthersIsNotPreferred(t *testing.T) {
	withCompany(t, "hq ams fra", func(t *testing.T, c company) {
		c.wantLeader("n1")
		c.Net.Cut("n2", "n3")
		c.settle()
		c.promote("n2")
		c.wantLeader("n1")
		c.Net.Heal()
		c.wantLeader("n2")
	})
}

func TestPromotingADemotedNodeOnlyClearsTheDemotion(t *testing.T) {
	withCompany(t, "hq hq ams", func(t *testing.T, c company) {
		c.promote("n3")
		c.must(c.Nodes[0].Demote(t.Context(), "n3", "ann"))
		c.must(c.Nodes[0].ClearPromotion(t.Context(), "n3", "ann"))
		if _, voters, promoted := c.roles(); len(voters) != 1 || len(promoted) != 0 {
			t.Fatalf("after the demotion, %v vote and %v are promoted, want one voter and no promotion", voters, promoted)
		}
		c.promote("n3")
		if _, voters, promoted := c.roles(); len(voters) != 3 || len(promoted) != 0 {
			t.Fatalf("%v vote and %v are promoted, want three voters and no promotion", voters, promoted)
		}
	})
}

func TestAJoinThatMovesQuorumSaysHowToUndoThat(t *testing.T) {
	const demote = "lpmos node demote new"
	for name, tt := range map[string]struct {
		regions, joins  string
		promoted        []string
		change, command string
	}{
		"a first branch":      {regions: "hq hq", joins: "ams"},
		"a second branch":     {"hq hq ams", "fra", nil, "hq to none", "lpmos node promote n1 && lpmos node promote n2"},
		"already promoted":    {regions: "hq hq ams", joins: "fra", promoted: []string{"n1", "n2"}},
		"five voters":         {"hq hq ams fra", "lon", []string{"n1", "n2"}, "hq to none", demote},
		"a larger branch":     {"hq ams", "ams", nil, "hq to ams", "lpmos node promote n1 && " + demote},
		"a site gains quorum": {"hq hq ams fra", "hq", nil, "none to hq", demote},
	} {
		t.Run(name, func(t *testing.T) {
			withCompany(t, tt.regions, func(t *testing.T, c company) {
				c.promote(tt.promoted...)
				c.settle()
				got := c.Nodes[1].JoinWarning("new-id", "new", tt.joins)
				if tt.change == "" && got != "" {
					t.Errorf("got %q, want no warning", got)
				}
				if tt.change != "" && (!strings.Contains(got, tt.change) || !strings.HasSuffix(got, ": "+tt.command)) {
					t.Errorf("got %q, want a change from %s and the command %q", got, tt.change, tt.command)
				}
			})
		})
	}
}

func TestAVoteThatTheClusterTakesIsAudited(t *testing.T) {
	withCompany(t, "hq hq hq", func(t *testing.T, c company) {
		leader := c.Nodes[c.Leader()]
		dead, healthy := (c.Leader()+1)%3, (c.Leader()+2)%3
		c.must(c.Stop(dead))
		c.must(leader.Demote(t.Context(), consensustest.Name(dead), "ann"))
		c.settle()
		leader.View(func(s *fleet.State) {
			if last := s.Audit(1)[0]; last.Kind != "node.lost_vote" || last.Node != consensustest.Name(healthy) {
				t.Errorf("the last record is %+v, want that %s lost its vote", last, consensustest.Name(healthy))
			}
		})
	})
}
