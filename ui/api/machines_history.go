package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/wwn"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type findDiskIn struct {
	ID string `query:"id" required:"true" maxLength:"256" doc:"Disk serial number or WWN"`
}

func (s *Server) historyRoutes() {
	route(s, http.MethodGet, "/disks", 200, auth.Viewer, "Find a disk's current and previous machines", s.findDisk)
	route(s, http.MethodPost, "/machines/{id}/accept-missing-disks", 200, auth.Operator, "Acknowledge disks that were removed from a machine without being erased", s.acceptMissingDisks)
}

func (s *Server) findDisk(_ context.Context, in *findDiskIn) (*struct{ Body types.DiskWhereabouts }, error) {
	var machines []*fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { machines = st.Machines() })
	return &struct{ Body types.DiskWhereabouts }{types.DiskWhereabouts{Places: staysOf(strings.TrimSpace(in.ID), machines)}}, nil
}

// staysOf lists the machines that report the disk, and then those that it has left. A machine that has not netbooted
// since still reports a disk that was moved, so the latest report comes first.
func staysOf(word string, machines []*fleet.Machine) []types.DiskStay {
	isMeant := func(id wire.DiskID) bool {
		return (word != "" && strings.EqualFold(id.String(), word)) || wwn.Same(id.WWN, word)
	}
	present, gone := []types.DiskStay{}, []types.DiskStay{}
	for _, m := range machines {
		if !m.Expected() && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return isMeant(d.ID()) }) {
			present = append(present, types.DiskStay{MachineID: m.ID, Name: m.Name, At: m.ReportedAt})
		}
		for _, h := range m.History {
			if h.Is == "" && isMeant(h.Disk) {
				gone = append(gone, types.DiskStay{MachineID: m.ID, Name: m.Name, At: h.At, Gone: true, HadData: h.HadData})
			}
		}
	}
	latestFirst := func(a, b types.DiskStay) int { return b.At.Compare(a.At) }
	slices.SortStableFunc(present, latestFirst)
	slices.SortStableFunc(gone, latestFirst)
	return append(present, gone...)
}

// whereDiskWas explains a filter that finds nothing because it names a disk that is gone, or returns "". A filter
// chooses machines to erase, so it never matches by what they once had.
func whereDiskWas(query string, machines []*fleet.Machine) string {
	word := strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(query), "disk:"), "disk=")
	stays := staysOf(word, machines)
	if len(stays) == 0 || !stays[0].Gone {
		return ""
	}
	return fmt.Sprintf("disk %s was last seen in machine %s and was reported missing on %s", word, stays[0].Name, stays[0].At.Format(time.DateOnly))
}

func (s *Server) acceptMissingDisks(ctx context.Context, in *machineIn[types.MissingDisks]) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptMissingDisks{MachineID: id, Disks: in.Body.Disks} })
}
