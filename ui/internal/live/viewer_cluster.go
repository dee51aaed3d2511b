package live

import (
	"math"
	"reflect"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

// figuresEvery is the number of slow intervals between updates of figures that change constantly, such
// as round trips. Other changes are sent in the next interval.
const figuresEvery = 5

// clusterSent is the cluster view that viewers were last sent.
type clusterSent struct {
	view *types.ClusterView // without its figures
	beat int                // slow intervals since figures were sent
}

// news reports whether the view has to be sent, and if so records it as sent.
func (c *clusterSent) news(now *types.ClusterView) bool {
	if now == nil {
		return false
	}
	c.beat++
	plain := withoutFigures(*now)
	if c.beat < figuresEvery && c.view != nil && reflect.DeepEqual(*c.view, plain) {
		return false
	}
	c.view, c.beat = &plain, 0
	return true
}

// withoutFigures leaves out what changes without anything having happened.
func withoutFigures(v types.ClusterView) types.ClusterView {
	v.Applied, v.Committed, v.HeardAt = 0, 0, time.Time{}
	v.Problems = nil // derived, like the warnings below
	members := make([]types.Member, len(v.Members))
	for i, m := range v.Members {
		m.Applied, m.Lag, m.RoundTrip, m.SeenAt = 0, 0, 0, time.Time{}
		m.Warnings = nil // derived from the other fields, and they contain figures
		m.ClockOff = math.Round(m.ClockOff)
		m.Described.FreeBytes = 0
		members[i] = m
	}
	v.Members = members
	return v
}
