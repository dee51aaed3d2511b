package consensus

import (
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
)

func TestWhenACommitIsAnnounced(t *testing.T) {
	t.Parallel()
	sent := raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, LeaderCommitIndex: 7,
		Entries: []*raft.Log{{Index: 8, Term: 3}, {Index: 9, Term: 3}}}
	for name, c := range map[string]struct {
		awaited uint64
		leader  position
		want    uint64 // the commit index to send, if any
	}{
		"the follower waits":          {9, position{term: 3, last: 9, committed: 9}, 9},
		"its last entry is undecided": {8, position{term: 3, last: 9, committed: 8}, 8},
		"nobody waits":                {0, position{term: 3, last: 9, committed: 9}, 0},
		"it knows already":            {7, position{term: 3, last: 9, committed: 9}, 0},
		"it lacks entries":            {10, position{term: 3, last: 10, committed: 10}, 0},
		"a later term":                {9, position{term: 5, last: 9, committed: 9}, 0},
	} {
		followers := told{byID: map[raft.ServerID]accepted{}}
		followers.note("n2", &sent)
		followers.await("n2", c.awaited)
		var want raft.AppendEntriesRequest
		if c.want != 0 {
			want = raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 9, PrevLogTerm: 3, LeaderCommitIndex: c.want}
		}
		got, isDue := followers.takeAnnouncement("n2", c.leader)
		if isDue != (c.want != 0) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v (due: %t), want %+v", name, got, isDue, want)
		}
		if _, again := followers.takeAnnouncement("n2", c.leader); again {
			t.Errorf("%s: got a second announcement, want none", name)
		}
	}
}
