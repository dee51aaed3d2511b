package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

type machineID struct {
	ID string `path:"id" maxLength:"256" doc:"Machine ID, name, MAC or serial"`
}

type listMachinesIn struct {
	Phase    string `query:"phase" enum:"expected,discovered,waiting,queued,erasing,installing,installed,erased,failed,lost"`
	Select   string `query:"select" maxLength:"2000" doc:"Machine filter, such as role=worker state=discovered"`
	RegionID string `query:"region_id" maxLength:"64"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"200"`
	Cursor   string `query:"cursor" maxLength:"64"`
}

type settleIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.Answer
}

func (s *Server) machineRoutes() {
	route(s, http.MethodGet, "/machines", 200, auth.Viewer, "List machines", s.listMachines)
	route(s, http.MethodGet, "/machines/{id}", 200, auth.Viewer, "Get a machine with its hardware and boot events", s.getMachineWithCheckup)
	route(s, http.MethodPut, "/machines/{id}", 200, auth.Operator, "Declare a machine or update its record", s.putMachine)
	route(s, http.MethodPost, "/machines/actions", 200, auth.Holder, "Run an action on multiple machines", s.actOnMachines)
	route(s, http.MethodPost, "/machines/lookup", 200, auth.Viewer, "Find the machines for many names, ranges and ID prefixes", s.lookUpMachines)
	route(s, http.MethodDelete, "/machines/{id}", 204, auth.Operator, "Forget a machine", s.deleteMachine)
	route(s, http.MethodPost, "/machines/{id}/replace", 200, auth.Operator, "Replace a dead machine with a spare", s.replaceMachine)
	route(s, http.MethodPost, "/machines/{id}/settle", 200, auth.Operator, "Resolve an ID conflict", s.settle)
	route(s, http.MethodPost, "/machines/{id}/recovery-keys", 200, auth.Admin,
		"Read the recovery keys of a machine, a forgotten machine or a disk; each read is audited", s.readRecoveryKeys)
}

// inRange reports whether a machine comes after the cursor, and is in the requested region.
func (in *listMachinesIn) inRange(m *fleet.Machine) bool {
	inRegion := in.RegionID == "" || m.RegionID == in.RegionID
	return inRegion && m.ID > in.Cursor
}

// pictureForPage takes the whole fleet only if a filter has to see it. Otherwise it takes the page, and one more
// machine, which shows that another page follows.
func (s *Server) pictureForPage(in *listMachinesIn) (p *view.Picture) {
	if in.Select != "" || in.Phase != "" {
		return s.Picture()
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		var page []*fleet.Machine
		for _, m := range st.Machines() {
			if in.inRange(m) {
				page = append(page, m)
			}
			if len(page) > in.Limit {
				break
			}
		}
		p = view.PictureOfMachines(st, page)
	})
	return p
}

// pictureOfBatch returns nil unless the query is batch=ID, which clients poll while they follow a batch.
func (s *Server) pictureOfBatch(query string) (p *view.Picture) {
	id, isBatch := strings.CutPrefix(query, "batch=")
	s.cfg.Cluster.View(func(st *fleet.State) {
		if b := st.Batch(id); isBatch && b != nil {
			p = view.PictureOfMachines(st, st.BatchCandidates(b))
		}
	})
	return p
}

// machinesForPage is matchingPage with the smallest picture that will do.
func (s *Server) machinesForPage(in *listMachinesIn) (p *view.Picture, machines []*fleet.Machine, whyNone string, err error) {
	p = s.pictureOfBatch(in.Select)
	if p != nil {
		machines, _, err = s.matching(p, in.Select)
		if len(machines) > 0 { // otherwise the whole fleet explains why
			return p, machines, "", err
		}
	}
	p = s.pictureForPage(in)
	machines, whyNone, err = s.matchingPage(p, in)
	return p, machines, whyNone, err
}

func (s *Server) listMachines(ctx context.Context, in *listMachinesIn) (*struct{ Body types.MachineList }, error) {
	p, machines, whyNone, err := s.machinesForPage(in)
	if err != nil {
		return nil, err
	}
	present := s.Presenter()
	list := types.MachineList{Machines: make([]types.Machine, 0, min(in.Limit, len(machines))), WhyNone: whyNone}
	for _, m := range machines {
		if !in.inRange(m) {
			continue
		}
		t := p.Task(m.TaskID)
		if in.Phase != "" {
			if phase, _ := present.Phase(m, t); string(phase) != in.Phase {
				continue
			}
		}
		if len(list.Machines) == in.Limit {
			list.NextCursor = list.Machines[in.Limit-1].ID
			break
		}
		list.Machines = append(list.Machines, withBMC(ctx, present.Machine(m, t), m))
	}
	return &struct{ Body types.MachineList }{list}, nil
}

func (s *Server) getMachine(ctx context.Context, in *machineID) (_ *struct{ Body types.Machine }, err error) {
	var m *fleet.Machine
	var t *fleet.Task
	var with *types.InstalledWith
	var login *loginSource
	var keys []fleet.RecoveryKey
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m, err = findMachine(st, in.ID); err == nil {
			t, with, login = st.Task(m.TaskID), view.InstalledWith(st, m), loginSourceOf(st, m)
			keys, _ = st.RecoveryKeysOf(m)
		}
	})
	if err != nil {
		return nil, err
	}
	events := s.events(m.IDs.MACs)
	v := withBMC(ctx, s.Presenter().FullMachine(m, t, events), m)
	v.InstalledWith, v.Login, v.Rescue = with, login.login(m, &s.sshUsers), rescueLogin(m, events)
	s.withdrawUselessLogin(&v, login)
	v.RecoveryKeys = len(keys)
	warnOfReplacedNIC(&v, login)
	v.Emergency = s.emergencyOffers(ctx, m.ID)
	if inv := m.Inventory; inv != nil {
		v.CardPlaces, v.Modules = cardPlaces(inv), quirks.Modules(inv.Memory)
	}
	return &struct{ Body types.Machine }{v}, nil
}

// cardPlaces numbers the cards from 1.
func cardPlaces(inv *wire.Inventory) map[string]int {
	places := map[string]int{}
	for i, card := range planner.CardsByPlace(inv) {
		places[card.MAC] = cmp.Or(places[card.MAC], i+1)
	}
	return places
}

// getMachineWithCheckup adds what takes a look at the whole fleet, which the answers to changes do without.
func (s *Server) getMachineWithCheckup(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	out, err := s.getMachine(ctx, in)
	if err != nil {
		return nil, err
	}
	m, err := s.machine(out.Body.ID)
	if err != nil {
		return nil, err
	}
	out.Body.Checkup = s.fullCheckup(m)
	return out, nil
}

// withBMC adds to a view what only admins see.
func withBMC(ctx context.Context, v types.Machine, m *fleet.Machine) types.Machine {
	if auth.Admin.Met(auth.CallerOf(ctx)) {
		v.BMC, v.BMCUser = m.BMC, m.BMCUser
	}
	return v
}

// idOf resolves the key of a machine for a command. An unknown key is left to the rule, because this
// node may not have heard of a new machine yet.
func (s *Server) idOf(key string) (string, error) {
	m, err := s.machine(key)
	switch {
	case err == nil:
		return m.ID, nil
	case s.problem(err).Status == http.StatusNotFound:
		return key, nil
	}
	return "", err
}

// changeMachine proposes a command about one machine and answers with that machine.
func (s *Server) changeMachine(ctx context.Context, key string, command func(id string) fleet.Body) (*struct{ Body types.Machine }, error) {
	id, err := s.idOf(key)
	if err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, command(id)); err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: id})
}

// events of all the machine's cards, oldest first.
func (s *Server) events(macs []string) []types.Sighting {
	var all []types.Sighting
	for _, mac := range macs {
		all = append(all, s.cfg.Sightings.Of(mac)...)
	}
	slices.SortStableFunc(all, func(a, b types.Sighting) int { return a.At.Compare(b.At) })
	return all
}

func (s *Server) deleteMachine(ctx context.Context, in *machineID) (*nothing, error) {
	id, err := s.idOf(in.ID)
	if err != nil {
		return nil, err
	}
	_, err = s.cfg.Cluster.Propose(ctx, fleet.DeleteMachine{MachineID: id})
	return nil, err
}

func (s *Server) settle(ctx context.Context, in *settleIn) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.ResolveIDConflict{MachineID: id, Accept: in.Body.Accept, NewID: s.newMachineID(), Remember: true}
	})
}
