//go:build system

package journey

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

func TestTwoOfThreeNodesDead(t *testing.T) { twoOfThreeDead(t, lab.Options{Nodes: 3, Machines: 2}) }

// The first and the fourth machine share a site, and the two others stay off.
func TestTwoOfThreeNodesDeadAcrossSites(t *testing.T) {
	twoOfThreeDead(t, lab.Options{Sites: 3, Machines: 4})
}

// With two of three nodes dead a known machine boots its disk, and one that was
// being installed is finished, boots its disk, and is reported when the others are back.
func twoOfThreeDead(t *testing.T, o lab.Options) {
	image := paddedImage(t)
	r := emptyRack(t, o)
	r.settled()
	r.importImage("tiny", image)
	known, fresh := r.state().Machines[0], r.state().Machines[o.Machines-1]
	r.powerOn(known.Name)
	r.powerOn(fresh.Name)
	r.machineOf(known.MAC)
	r.until(r.approve(known.MAC, "known", "").ID, "comes up", cameUp)
	r.everyNodeHolds("tiny")
	r.machineOf(fresh.MAC)
	i := install{m: fresh, id: r.approve(fresh.MAC, "fresh", "").ID, from: r.lines(fresh.Name)}
	downloaded(30)(r, i)

	names := []string{"n1", "n2", "n3"}
	serves := slices.Index(names, r.serving(fresh))
	dead := []string{names[serves], names[(serves+1)%3]}
	if o.Sites > 0 { // no other node could take over
		dead[0] = names[(serves+2)%3]
	}
	r.t.Logf("%s serves the install; killing %s and %s", names[serves], dead[0], dead[1])
	for _, name := range dead {
		r.do(r.c.KillNode(r.ctx, name, false))
	}
	killed := time.Now()
	before := r.lines(known.Name)
	r.do(r.c.Reset(r.ctx, known.Name))
	r.waitSerial(known.Name, `known login:`, before)
	t.Logf("a known machine was at its login prompt %.1f s after two of three nodes died", time.Since(killed).Seconds())
	r.waitSerial(fresh.Name, `fresh login:`, i.from)
	t.Logf("the machine that was being installed, %.1f s after", time.Since(killed).Seconds())

	for _, name := range dead {
		r.do(r.c.HealNode(r.ctx, name))
	}
	r.settled()
	done := r.until(i.id, "is told to have been completed", completed)
	r.erasedOnce(done)
	r.erasedOnceInAudit(done)
}

func TestNodeKilled(t *testing.T)            { killTheNode(t, oneNode, 3) }
func TestNodeKilledAcrossSites(t *testing.T) { killTheNode(t, threeSites, 1) }

// The soak tries the other moments.
func TestServingNodeKilled(t *testing.T) { killServingNodes(t, 2) }
