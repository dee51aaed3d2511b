package view

import (
	"reflect"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// The replacement is in one array of the mirror so far, and the owner has added an array.
func TestALayoutFollowsTheReports(t *testing.T) {
	t.Parallel()
	member := func(serial string, state wire.MemberState) fleet.ArrayMember {
		return fleet.ArrayMember{Disk: wire.DiskID{Serial: serial}, State: state}
	}
	mirror := &wire.Mirror{Second: wire.DiskID{Serial: "B"}, Arrays: []wire.SystemArray{{Name: "esp", Mount: "/boot/efi"}, {Name: "root", Mount: "/"}}}
	m := &fleet.Machine{Installed: &fleet.Installed{Disk: wire.DiskID{Serial: "A"}, Storage: &fleet.Storage{Planned: wire.Storage{Mirror: mirror}, Arrays: []fleet.Array{
		{Name: "esp", Level: wire.RAID1, Members: []fleet.ArrayMember{member("A", wire.MemberInSync), member("B", wire.MemberMissing)}},
		{Name: "root", Level: wire.RAID1, Members: []fleet.ArrayMember{member("A", wire.MemberInSync), member("NEW", wire.MemberRebuilding)}},
		{Name: "own", Level: wire.RAID0, Stopped: true, Members: []fleet.ArrayMember{member("", wire.MemberMissing), member("", wire.MemberMissing)}},
	}}}}
	var got []string
	for _, g := range layoutOfMachine(m).Groups {
		got = append(got, g.Role)
		for _, d := range g.Disks {
			got = append(got, d.ID+" "+d.State)
		}
		for _, d := range g.Devices {
			got = append(got, d.Name+" "+d.State)
		}
	}
	want := []string{"system", "A in_sync", "B lost", "NEW rebuilding", "root rebuilding", "esp degraded", "added", " lost", " lost", "own stopped"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
