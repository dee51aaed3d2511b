package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// Doors start the agent on machines that do not netboot.
type Doors interface {
	// Draft returns the settings that a boot ISO for the machine would contain.
	Draft(st *fleet.State, m *fleet.Machine, door wire.Door) (fleet.IssueTicket, error)
	// Issue returns the machine with its new ticket, of which Medium and Args make an ISO and a kernel's command line.
	Issue(ctx context.Context, b fleet.IssueTicket) (*fleet.Machine, error)
	Medium(m *fleet.Machine) (*io.SectionReader, error)
	Args(m *fleet.Machine) string

	// Agent is the program for a running Linux, Directions its first request, and Survey takes its answer.
	Agent(arch string) ([]byte, error)
	Directions(relay bool) (wire.TakeoverRequest, error)
	Survey(ctx context.Context, b fleet.SurveyMachine, relay string) (*fleet.Machine, error)
	// RelayKey is the secret of the machine's relayed agent, or "". It does not read the cluster's state.
	RelayKey(m *fleet.Machine) string
}

// takeoverLife is enough for the slowest shutdown.
const takeoverLife = 2 * time.Hour

type takeoverOut struct{ Body types.Takeover }

func (s *Server) doorRoutes() {
	route(s, http.MethodGet, "/machines/{id}/medium", 200, auth.Operator, "Preview the settings for a machine's boot ISO", s.draftMedium)
	route(s, http.MethodPost, "/machines/{id}/medium", 200, auth.Operator, "Create a single-use boot ISO for a machine, invalidating its previous ISO", s.makeMedium)
	route(s, http.MethodGet, "/takeover", 200, auth.Operator, "Get the input for lpmos-agent --takeover that collects a running Linux host's inventory", s.beginTakeover)
	route(s, http.MethodGet, "/takeover/agent", 200, auth.Operator, "Download the agent for a running Linux host", s.takeoverAgent)
	route(s, http.MethodPost, "/takeover/survey", 200, auth.Operator, "Submit the inventory collected from a running Linux host", s.survey)
	route(s, http.MethodPost, "/tasks/{id}/takeover", 200, auth.Operator, "Get the input for lpmos-agent --takeover that boots a running Linux host into the agent for an approved task", s.startTakeover)
	route(s, http.MethodGet, "/takeover/relays", 200, auth.Operator, "List unfinished installs relayed over SSH, and the secrets needed to resume them", s.listRelays)
	route(s, http.MethodPost, "/tasks/{id}/relayed-boot", 200, auth.Operator, "Report whether the new OS booted after an install relayed over SSH", s.reportRelayedBoot)
}

func (s *Server) checkDoors() error {
	if s.cfg.Doors == nil {
		return types.NewProblem(http.StatusConflict, "this node has no boot image; use another node")
	}
	return nil
}

func (s *Server) mediumFor(key string) (b fleet.IssueTicket, err error) {
	m, err := s.machine(key)
	err = cmp.Or(err, s.checkDoors())
	if err == nil {
		s.cfg.Cluster.View(func(st *fleet.State) { b, err = s.cfg.Doors.Draft(st, m, wire.DoorMedium) })
	}
	return b, err
}

func (s *Server) draftMedium(_ context.Context, in *machineID) (*struct{ Body types.Medium }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	b, err := s.mediumFor(in.ID)
	draft := types.Medium{Uplink: &b.Uplink, Arch: b.Arch, ValidSeconds: int(b.Life.Seconds()), Warnings: view.BootISOWarnings(m.Inventory)}
	return &struct{ Body types.Medium }{draft}, err
}

func (s *Server) makeMedium(ctx context.Context, in *machineIn[types.Medium]) (*exportHostsOut, error) {
	b, err := s.mediumFor(in.ID)
	if err != nil {
		return nil, err
	}
	b.Uplink, b.Arch = *cmp.Or(in.Body.Uplink, &b.Uplink), cmp.Or(in.Body.Arch, b.Arch)
	b.Life, b.Uplink.LeftBehind = cmp.Or(time.Duration(in.Body.ValidSeconds)*time.Second, b.Life), nil
	b.Uplink.Cards = slices.Clone(b.Uplink.Cards) // they may be the state's
	for i, card := range b.Uplink.Cards {
		mac, _ := wire.ParseMAC(card)
		b.Uplink.Cards[i] = cmp.Or(mac, card)
	}
	m, err := s.cfg.Doors.Issue(ctx, b)
	if err != nil {
		return nil, err
	}
	medium, err := s.cfg.Doors.Medium(m)
	if err != nil {
		return nil, err
	}
	iso := make([]byte, medium.Size())
	_, err = io.ReadFull(medium, iso)
	return &exportHostsOut{"application/octet-stream", `attachment; filename="` + types.MediumFileName(m.Name) + `"`, iso}, err
}

func (s *Server) beginTakeover(_ context.Context, in *struct {
	Relay bool `query:"relay" doc:"Set to true if the host cannot reach the node and your client will relay the agent's traffic over WebSockets at /api/v1/takeover/stream?machine=ID"`
}) (*takeoverOut, error) {
	if err := s.checkDoors(); err != nil {
		return nil, err
	}
	req, err := s.cfg.Doors.Directions(in.Relay)
	return &takeoverOut{types.Takeover{Request: []byte(plain.JSON(req))}}, err
}

func (s *Server) takeoverAgent(_ context.Context, in *struct {
	Arch string `query:"arch" enum:"amd64,arm64" default:"amd64"`
}) (*exportHostsOut, error) {
	if err := s.checkDoors(); err != nil {
		return nil, err
	}
	program, err := s.cfg.Doors.Agent(in.Arch)
	return &exportHostsOut{"application/octet-stream", `attachment; filename="lpmos-agent"`, program}, err
}

func (s *Server) survey(ctx context.Context, in *struct{ Body types.Survey }) (*struct{ Body types.Machine }, error) {
	if err := s.checkDoors(); err != nil {
		return nil, err
	}
	var found wire.TakeoverAnswer
	err := json.Unmarshal(in.Body.Answer, &found)
	if err != nil || net.ParseIP(found.IP) == nil {
		return nil, fieldProblem("answer", "invalid response from lpmos-agent --takeover")
	}
	if err := found.Inventory.HostNetwork().Check(); err != nil {
		return nil, fieldProblem("answer", "cannot carry over the host's network settings: "+err.Error())
	}
	if in.Body.Relay != "" && found.Inventory.Host == nil {
		return nil, fieldProblem("relay", "the agent in this node's boot image is too old to support relaying; see lpmos boot-image show")
	}
	b := fleet.SurveyMachine{NewID: s.newMachineID(), Hostname: plain.Cut(found.Hostname), RegionID: s.cfg.Region, IP: found.IP, Inventory: found.Inventory}
	meant, err := s.machine(in.Body.Machine)
	problem, _ := errors.AsType[*types.Problem](err)
	switch {
	case in.Body.Machine == "":
	case err == nil:
		b.MachineID = meant.ID
	case problem != nil && problem.Status == http.StatusNotFound:
		b.Name = in.Body.Machine
	default:
		return nil, err
	}
	m, err := s.cfg.Doors.Survey(ctx, b, in.Body.Relay)
	if err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: m.ID})
}

func (s *Server) startTakeover(ctx context.Context, in *struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.TakeoverAsk
}) (*takeoverOut, error) {
	var t *fleet.Task
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) {
		t = st.Task(in.ID)
		if t != nil {
			m = st.Machine(t.MachineID)
		}
	})
	switch {
	case m == nil:
		return nil, types.NewProblem(http.StatusNotFound, "task "+clip(in.ID)+" not found, or its machine is unknown")
	case !t.Open() || !t.OverSSH || t.Plan == nil || m.Inventory.Uplink == nil:
		return nil, types.NewProblem(http.StatusConflict, "task "+t.ID+" is "+string(t.Status)+" and is not waiting to be started over SSH")
	case t.Undecided():
		return &takeoverOut{types.Takeover{Waits: "approval: lpmos task approve " + t.ID}}, nil
	case t.WaitsForTurn:
		return &takeoverOut{types.Takeover{Waits: "its turn"}}, nil
	}
	if err := s.checkDoors(); err != nil {
		return nil, err
	}
	if wait := s.intactImageWait(ctx, t); wait != "" {
		return &takeoverOut{types.Takeover{Waits: wait}}, nil
	}
	node := in.Body.Node
	isRelayed := m.RelayDestination() != ""
	if isRelayed {
		node = wire.RelayNode
	} else if node == wire.RelayNode {
		return nil, fieldProblem("node", "machine "+m.Name+" was inspected without a relay; cancel the task and run the install again")
	}
	m, err := s.cfg.Doors.Issue(ctx, fleet.IssueTicket{MachineID: m.ID, Door: wire.DoorSSH, Arch: m.Inventory.CPU.Arch, Uplink: *m.Inventory.Uplink,
		Nodes: []string{node}, Life: takeoverLife})
	if err != nil {
		return nil, err
	}
	req, err := s.cfg.Doors.Directions(isRelayed)
	req.Nodes = m.Ticket.Nodes
	// The plan is for this inventory, but may name it by HashWithAllCards, which the agent on the host does not compare.
	req.Start = &wire.TakeoverStart{InventoryHash: m.Inventory.Hash(), Disks: t.Plan.Disks(), Uplink: m.Ticket.Uplink, Args: s.cfg.Doors.Args(m)}
	return &takeoverOut{types.Takeover{Request: []byte(plain.JSON(req)), Key: s.cfg.Doors.RelayKey(m)}}, err
}
