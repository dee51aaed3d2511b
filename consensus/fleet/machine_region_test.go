package fleet

import (
	"testing"
	"time"
)

// regionRig has a node in each of the regions r1 and r2, with a boot network and a BMC network of its own, and
// with the subnet 10.4.0.0/24 at both.
type regionRig struct {
	*State
	t *testing.T
}

func newRegionRig(t *testing.T) regionRig {
	r := regionRig{NewState(), t}
	r.do(RaiseLevel{Level: LevelHosts})
	r.join("1")
	r.join("2")
	return r
}

func (r regionRig) do(b Body) any {
	r.t.Helper()
	c := r.Prepare(Command{At: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Body: b}, nil)
	result, _, err := r.Apply(r.Index()+1, c)
	if err != nil {
		r.t.Fatalf("%T: %v", b, err)
	}
	return result
}

func (r regionRig) join(n string) {
	r.do(PutNode{Node{ID: "n" + n, RegionID: "r" + n, Level: Level, Networks: []string{"10." + n + ".0.0/24", "10.4.0.0/24"}}})
	r.do(NoteSubnets{NodeID: "n" + n, Subnets: []string{"10." + n + ".9.1/24"}})
}

// edit is an edit of the machine m1 that node n1 has been asked for.
func (r regionRig) edit(e MachineEdit) EditResult {
	r.t.Helper()
	e.NewID = "m1"
	e.RegionID = "r1"
	e.MACs = []string{mac1}
	result := r.do(PutMachines{Edits: []MachineEdit{e}}).([]EditResult)[0]
	if result.Refusal != nil {
		r.t.Fatal(result.Refusal)
	}
	return result
}

func (r regionRig) wantRegion(when, want string) {
	r.t.Helper()
	if got := r.Machine("m1").RegionID; got != want {
		r.t.Errorf("%s: the region is %q, want %q", when, got, want)
	}
}

func TestADeclaredMachinesRegionFollowsItsAddress(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		edit MachineEdit
		want string
	}{
		"no address":              {MachineEdit{}, "r1"},
		"an address":              {MachineEdit{Address: new("10.2.0.50/24")}, "r2"},
		"a BMC":                   {MachineEdit{BMC: new("redfish://10.2.9.5:8443/redfish/v1/Systems/1")}, "r2"},
		"the address comes first": {MachineEdit{Address: new("10.2.0.50"), BMC: new("10.1.9.5")}, "r2"},
		"an address of two sites": {MachineEdit{Address: new("10.4.0.50"), BMC: new("10.2.9.5")}, "r2"},
		"an unknown address":      {MachineEdit{Address: new("10.77.0.50")}, "r1"},
		"a region that is set":    {MachineEdit{Address: new("10.1.0.50"), Region: new("r2")}, "r2"},
	} {
		r := newRegionRig(t)
		r.edit(test.edit)
		r.wantRegion(name, test.want)
	}
}

func TestASetRegionLastsUntilItIsCleared(t *testing.T) {
	t.Parallel()
	r := newRegionRig(t)
	result := r.edit(MachineEdit{Address: new("10.2.0.50"), Region: new("r9")})
	if len(result.Warnings) == 0 {
		t.Error("got no warning about a region without nodes")
	}
	r.edit(MachineEdit{Address: new("10.2.0.51")})
	r.wantRegion("after a change of address", "r9")
	r.edit(MachineEdit{Region: new("")})
	r.wantRegion("once it is cleared", "r2")

	r.edit(MachineEdit{Region: new("r1")})
	r.do(ReportMachine{NewID: "m2", RegionID: "r2", NodeID: "n2", BootID: "b", SessionHash: "s", MAC: mac1, IP: "10.2.0.51"})
	r.wantRegion("after a report to another region", "r1")
	r.edit(MachineEdit{Region: new("")})
	r.wantRegion("once it is cleared again", "r2")
}

func TestDeclaredMachinesFollowANodeThatJoinsLater(t *testing.T) {
	t.Parallel()
	r := newRegionRig(t)
	r.edit(MachineEdit{BMC: new("10.3.9.5")})
	r.join("3")
	r.wantRegion("after the join", "r3")
	r.do(PutNode{Node{ID: "n3", RegionID: "r3", Level: Level}})
	if got := r.Node("n3").Subnets; len(got) != 1 {
		t.Errorf("after a restart the node has the subnets %v, want the one from before", got)
	}
}

func TestARemovedNodesMachinesPassToANodeOnItsNetwork(t *testing.T) {
	t.Parallel()
	for sharing, want := range map[Sharing]string{SharingSame: "n2", SharingSeparate: "n1"} {
		r := newRegionRig(t)
		r.do(NoteSharing{NodeID: "n1", Subnet: "10.4.0.0/24", OtherID: "n2", OtherSubnet: "10.4.0.0/24", Sharing: sharing})
		r.edit(MachineEdit{BMC: new("10.1.9.5")})
		before := *r.Machine("m1")
		before.ReportedTo = "n1"
		before.Power.Route = &BMCRoute{NodeID: "n1", Bound: true}
		r.putMachine(&before, EventMachine)

		r.do(RemoveNode{ID: "n1", By: "ann"})
		if m := r.Machine("m1"); m.ReportedTo != want || m.Power.Route.NodeID != want {
			t.Errorf("%s network: it has reported to %s, and its route is through %s; want %s", sharing, m.ReportedTo, m.Power.Route.NodeID, want)
		}
		if before.Power.Route.NodeID != "n1" {
			t.Errorf("%s network: the old route was changed in place", sharing)
		}
	}
}
