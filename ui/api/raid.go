package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/checkup"
)

const (
	maxRAIDReadings = 500
	// raidWaitOfCheck is how long the start of a hardware check waits for the BMCs. Slower readings continue.
	raidWaitOfCheck = 15 * time.Second
)

type getRAIDIn struct {
	ID string `path:"id" maxLength:"256"`
}

func (s *Server) raidRoutes() {
	route(s, http.MethodGet, "/machines/{id}/raid", 200, auth.Viewer, "Get the stored reading of a machine's RAID controllers, volumes and drives", s.getRAID)
	route(s, http.MethodPost, "/raid-readings", 200, auth.Viewer, "Read RAID controllers, volumes and drives from BMCs; viewers get the stored readings", s.readRAID)
}

func (s *Server) getRAID(_ context.Context, in *getRAIDIn) (*struct{ Body types.RAID }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	return &struct{ Body types.RAID }{raidOf(m)}, nil
}

func (s *Server) readRAID(ctx context.Context, in *struct{ Body types.RAIDQuery }) (*struct{ Body types.RAIDReadings }, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	isFresh := !in.Body.Stored && auth.CallerOf(ctx).Role.AtLeast(people.Operator) // a viewer must not be able to keep BMCs busy
	var failures []error
	switch {
	case !isFresh:
	case len(machines) > maxRAIDReadings:
		return nil, fieldProblem("select", fmt.Sprintf("%d machines are selected; read at most %d at a time, or use the stored readings", len(machines), maxRAIDReadings))
	case s.cfg.ReadStorage == nil:
		return nil, errNoBIOSService()
	default:
		failures = s.readStorage(ctx, machines)
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for i, m := range machines {
			machines[i] = cmp.Or(st.Machine(m.ID), m)
		}
	})
	readings := make([]types.RAID, len(machines))
	for i, m := range machines {
		readings[i] = raidOf(m)
		readings[i].Fresh = isFresh && failures[i] == nil
		if isFresh && failures[i] != nil {
			readings[i].Problem = failures[i].Error()
		}
	}
	return &struct{ Body types.RAIDReadings }{types.RAIDReadings{Machines: readings}}, nil
}

// readStorage updates the machines' stored readings, and returns an error or nil for each machine.
func (s *Server) readStorage(ctx context.Context, machines []*fleet.Machine) []error {
	failures := make([]error, len(machines))
	var group sync.WaitGroup
	for i, m := range machines {
		group.Go(func() { failures[i] = s.cfg.ReadStorage(ctx, m) })
	}
	group.Wait()
	return failures
}

// readStorageForCheck lets a hardware check see the drives behind RAID controllers. If a BMC cannot be read, its
// stored reading counts.
func (s *Server) readStorageForCheck(ctx context.Context, machines []*fleet.Machine) {
	if s.cfg.ReadStorage == nil {
		return
	}
	running := slices.DeleteFunc(slices.Clone(machines), func(m *fleet.Machine) bool {
		return m.Power.State != fleet.PowerOn || m.Power.Protocol != "redfish"
	})
	ctx, cancel := context.WithTimeout(ctx, raidWaitOfCheck)
	defer cancel()
	s.readStorage(ctx, running)
}

func raidOf(m *fleet.Machine) types.RAID {
	r := types.RAID{MachineID: m.ID, Name: m.Name}
	if m.RAID == nil {
		return r
	}
	r.Storage, r.Lost, r.ChangedAt = m.RAID.Storage, m.RAID.Lost, m.RAID.ChangedAt
	r.Incomplete = m.RAID.Incomplete
	r.Faults = checkup.Describe(m.RAID.Faults(), m)
	if m.Inventory == nil {
		return r
	}
	volumes := r.AllVolumes()
	for _, c := range r.Controllers {
		for _, v := range c.Volumes {
			if d := checkup.VolumeDisk(v, volumes, m.Inventory.Disks); d != nil {
				r.Disks = append(r.Disks, types.VolumeDisk{Controller: c.ID, Volume: v.ID, Name: d.Name, ID: d.ID().String()})
			}
		}
	}
	return r
}
