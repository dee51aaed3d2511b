package api_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

// otherNode shares a cluster's state, and calls a function before each of its commands.
type otherNode struct {
	api.Cluster
	before func(fleet.Body)
}

func (otherNode) ID() string { return "n-2" }

func (n otherNode) Propose(ctx context.Context, body fleet.Body) (any, error) {
	n.before(body)
	return n.Cluster.Propose(ctx, body)
}

func (r *siteRig) throughOtherNode(before func(fleet.Body)) *siteRig {
	cfg := r.node.Config()
	cfg.Cluster = otherNode{cfg.Cluster, before}
	server, err := api.New(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	return &siteRig{r.t, r.node, server, r.role}
}

func TestTwoSitesLeaveOneOfThem(t *testing.T) {
	t.Parallel()
	const slow = "machines: [{name: a, serial: A, note: slow, protected: true}]\npolicy: {approval_cap: 1}"
	const fast = "machines: [{name: a, serial: A, note: fast}]\npolicy: {}"
	for name, c := range map[string]struct {
		command             int // of the slow site, before which it pauses
		pause               time.Duration
		left, failure, note string
	}{
		"overtaken before it begins": {command: 1, pause: time.Second, left: slow},
		"waited for":                 {command: 3, pause: 15 * time.Second, left: fast},
		"taken for dead":             {command: 3, pause: time.Minute, left: fast, failure: "stopped at step 2 of 3", note: "after 1 of 3 steps"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, commands := newSiteRig(t), 0
				other := r.throughOtherNode(func(fleet.Body) {
					commands++
					if commands == c.command {
						time.Sleep(c.pause)
					}
				})
				var running sync.WaitGroup
				var failure string
				running.Go(func() { _, _, failure = other.send(slow, "allow_risky=true") })
				synctest.Wait()
				_, report, mistakes := r.send(fast, "allow_risky=true")
				running.Wait()
				if mistakes != "" || (failure == "") != (c.failure == "") {
					t.Errorf("the fast site failed with %q, and the slow one with %q", mistakes, failure)
				}
				r.has(failure, c.failure)
				r.has(report.Notes, c.note)
				if changes := r.apply(c.left, "").Changes; len(changes) > 0 {
					t.Errorf("a mixture is left: %v", changes)
				}
			})
		})
	}
}

func TestSiteProtectsItsMachinesTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var underWay atomic.Int32
		together := make(chan struct{})
		r := newSiteRig(t).throughOtherNode(func(body fleet.Body) {
			if _, protects := body.(fleet.ProtectMachine); !protects {
				return
			}
			if underWay.Add(1) == 3 {
				close(together)
			}
			<-together // one after the other, they would deadlock here
		})
		r.apply("machines: [{name: a, serial: SA, protected: true}, {name: b, serial: SB, protected: true}, {name: c, serial: SC, protected: true}]", "")
		if protected := strings.Count(r.export(), "protected: true"); protected != 3 {
			t.Errorf("%d machines are protected", protected)
		}
	})
}
