package power

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAPowerOffIsUnwatchedOnlyIfEveryReaderHasCrashed(t *testing.T) {
	t.Parallel()
	read := time.Now().Add(-time.Hour)
	crashed := &relay.Node{Reachable: true, UncleanStart: read.Add(time.Minute)}
	crashedEarlier := &relay.Node{Reachable: true, UncleanStart: read.Add(-time.Minute)}
	running, down := &relay.Node{Reachable: true}, &relay.Node{}
	for name, c := range map[string]struct {
		readers []*relay.Node
		want    bool
	}{
		"all have crashed":           {[]*relay.Node{crashed, crashed, crashed}, true},
		"one has not come back":      {[]*relay.Node{crashed, crashed, down}, true},
		"one has kept running":       {[]*relay.Node{crashed, crashed, running}, false},
		"one was read since a crash": {[]*relay.Node{crashed, crashedEarlier}, false},
		"an election":                {[]*relay.Node{running, running, down}, false},
	} {
		j := &job{Controller: &Controller{}, m: &fleet.Machine{Power: fleet.Power{CheckedAt: read}}, via: attempt{step: relay.Step{Nodes: c.readers}}}
		if got := j.wasUnwatched(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAReadingFromBeforeTheClockWentBackPrecedesTheStart(t *testing.T) {
	t.Parallel()
	readers := []*relay.Node{{Reachable: true, UncleanStart: time.Now()}}
	m := &fleet.Machine{Power: fleet.Power{CheckedAt: time.Now().Add(2 * time.Hour)}}
	j := &job{Controller: &Controller{}, m: m, via: attempt{step: relay.Step{Nodes: readers}}}
	if !j.wasUnwatched() {
		t.Error("got a watched power-off, want an unwatched one")
	}
}
