package cluster

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestNodesThatJoinAtOnceGetDifferentNames(t *testing.T) {
	t.Parallel()
	var names nameGiver
	first, second := &fleet.Node{ID: "a", Name: "n1"}, &fleet.Node{ID: "b", Name: "n2"}
	for _, step := range []struct {
		why, id string
		members []*fleet.Node
		want    string
	}{
		{"the default is taken", "b", []*fleet.Node{first}, "n2"},
		{"b has not recorded its name yet", "c", []*fleet.Node{first}, "n3"},
		{"b repeats its join", "b", []*fleet.Node{first}, "n2"},
		{"b has recorded its name", "d", []*fleet.Node{first, second}, "n4"},
		{"b was removed", "e", []*fleet.Node{first}, "n2"},
		{"the default is free", "f", []*fleet.Node{{ID: "a", Name: "alpha"}}, "n1"},
	} {
		if got := names.free("n1", step.id, step.members); got != step.want {
			t.Errorf("%s: node %s is named %s, want %s", step.why, step.id, got, step.want)
		}
	}
}
