package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/site"
)

type putMachineIn struct {
	ID          string `path:"id" maxLength:"256" doc:"Machine ID, name, MAC or serial"`
	IfNoneMatch string `header:"If-None-Match" enum:"*" doc:"With *, returns 412 if the machine already exists"`
	Body        types.MachineRecord
}

func (s *Server) putMachine(ctx context.Context, in *putMachineIn) (*struct{ Body types.Machine }, error) {
	e, err := s.editOf(ctx, in.Body)
	if err != nil {
		return nil, err
	}
	m, err := s.machine(in.ID)
	if err == nil {
		e.MachineID = m.ID
	} else if s.problem(err).Status == http.StatusNotFound {
		err = declareBy(in.ID, &e)
	}
	e.OnlyNew = in.IfNoneMatch != ""
	if err := cmp.Or(err, s.checkNew(e), s.checkDeclaration(in.ID, m, e)); err != nil {
		return nil, err
	}
	results, err := s.edit(ctx, []fleet.MachineEdit{e}, false)
	if err != nil {
		return nil, err
	}
	r := results[0]
	if r.Refusal != nil {
		return nil, r.Refusal
	}
	out, err := s.getMachine(ctx, &machineID{ID: r.After.ID})
	if err == nil {
		out.Body.Warnings = r.Warnings
	}
	return out, err
}

// checkNew reports a failed precondition before checkDeclaration would report the same machine as a conflict.
func (s *Server) checkNew(e fleet.MachineEdit) (err error) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if refused := st.CheckNew(e); refused != nil {
			err = refused
		}
	})
	return err
}

// checkDeclaration keeps the declaration of a new machine from taking over the record of another one. One mistyped MAC
// is enough for that. found is the machine that the key leads to, or nil.
func (s *Server) checkDeclaration(key string, found *fleet.Machine, e fleet.MachineEdit) error {
	if e.Name == "" || (len(e.MACs) == 0 && e.Serial == "") {
		return nil
	}
	if found == nil {
		s.cfg.Cluster.View(func(st *fleet.State) { found = machineWithIDs(st, site.Machine{MACs: e.MACs, Serial: e.Serial}) })
	}
	switch {
	case found == nil, !found.HasGivenName(), strings.EqualFold(found.Name, e.Name):
		return nil
	case key == found.ID, strings.EqualFold(key, found.Name): // an edit of that very machine
		return nil
	}
	return types.NewProblem(http.StatusConflict, fmt.Sprintf("machine %s already has this MAC address or serial number; "+
		"correct it, or run lpmos machine rename %[1]s %s", found.Name, clip(e.Name)))
}

// declareBy adds the key of a PUT that matches no machine to the edit. A key that is not a MAC is taken
// as a name, unless the body repeats it as the serial, so a misspelled name creates no machine.
func declareBy(key string, e *fleet.MachineEdit) error {
	switch mac, err := wire.ParseMAC(key); {
	case strings.EqualFold(key, e.Serial), strings.EqualFold(key, e.Name), err == nil && len(e.MACs) > 0:
	case err == nil:
		e.MACs = []string{mac}
	case strings.Contains(key, ":"):
		return fieldProblem("macs", err.Error())
	case e.Name == "" && (e.Serial != "" || len(e.MACs) > 0):
		e.Name = key
	default:
		return types.NewProblem(http.StatusNotFound, "machine "+clip(key)+" not found; to declare a new machine, specify its MAC or serial")
	}
	return nil
}

// editOf normalises a record for the rules.
func (s *Server) editOf(ctx context.Context, r types.MachineRecord) (fleet.MachineEdit, error) {
	e := fleet.MachineEdit{NewID: s.newMachineID(), RegionID: s.cfg.Region, Name: strings.TrimSpace(r.Name), Serial: strings.TrimSpace(r.Serial),
		DNS: r.DNS, Adopt: r.Adopt, ProtectIfNew: r.ProtectIfNew, NetBoxLabels: r.NetBoxLabels, Labels: map[string]string{}}
	for _, f := range fleet.RecordFields {
		given := f.Given(&r)
		if err := s.checkRecordField(ctx, f, given); err != nil {
			return e, err
		}
		if given != nil {
			f.Give(&e, new(f.Choice(*given)))
		}
	}
	if err := s.addFurtherNICs(&e, r); err != nil {
		return e, err
	}
	if err := s.checkBMCAddress("bmc", r.BMC); err != nil {
		return e, err
	}
	if err := s.checkDHCPEdit(r.DHCP); err != nil {
		return e, err
	}
	e.DHCP = withStandardMACs(r.DHCP)
	if r.Disk != nil {
		e.Disk = new(settings.TidyDisk(*r.Disk))
	}
	if r.Note != nil {
		e.Note = new(strings.ReplaceAll(*r.Note, "\r\n", "\n"))
	}
	if r.DNS != nil && *r.DNS == nil {
		e.DNS = &[]string{} // the log would store nil as absent
	}
	if len(r.Labels) > maxLabelChanges {
		return e, fieldProblem("labels", fmt.Sprintf("too many labels (%d); a machine can have at most %d, and one request can remove at most the same number", len(r.Labels), fleet.MaxLabels))
	}
	for _, key := range slices.Sorted(maps.Keys(r.Labels)) {
		lower := strings.ToLower(strings.TrimSpace(key)) // filters ignore case
		e.Labels[lower] = cmp.Or(r.Labels[key], e.Labels[lower])
	}
	for _, text := range r.MACs {
		mac, err := wire.ParseMAC(text)
		if err != nil {
			return e, fieldProblem("macs", err.Error())
		}
		e.MACs = append(e.MACs, mac)
	}
	err := s.addBMCPassword(&e, r.BMCPassword)
	return e, err
}

// checkRecordField refuses a value that the caller may not give, or that the cluster would not store yet.
func (s *Server) checkRecordField(ctx context.Context, f fleet.RecordField, given *string) (err error) {
	switch {
	case given == nil:
	case f.OfBMC && !auth.Admin.Met(auth.CallerOf(ctx)):
		err = types.NewProblem(http.StatusForbidden, "only an admin can set a machine's BMC")
	case *given != "" && f.Level > fleet.OldestLevel: // a site clears every field that it does not name, also during an upgrade
		s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckLevel(f.Level, "set a machine's "+f.Key) })
	}
	return err
}

func (s *Server) newMachineID() string { return "m-" + strings.TrimPrefix(s.cfg.NewID(), "t-") }

// putMachines returns one outcome per record, in order.
func (s *Server) putMachines(ctx context.Context, records []types.MachineRecord, dryRun bool) ([]types.Outcome, error) {
	out := make([]types.Outcome, len(records))
	edits := make([]fleet.MachineEdit, 0, len(records))
	var rows []int
	for i, r := range records {
		out[i].Name = clip(r.Name)
		if e, err := s.editOf(ctx, r); err != nil {
			refuseOutcome(&out[i], s.problem(err))
		} else {
			edits, rows = append(edits, e), append(rows, i)
		}
	}
	results, err := s.edit(ctx, edits, dryRun)
	for i, r := range results {
		if describeOutcome(&out[rows[i]], r); dryRun && r.Before == nil {
			out[rows[i]].MachineID = ""
		}
	}
	return out, err
}

func refuseOutcome(o *types.Outcome, p *types.Problem) {
	o.Result, o.Problem = "refused", p.Detail
	if len(p.Errors) > 0 {
		o.Field = strings.TrimPrefix(p.Errors[0].Location, "body.")
	}
}

func describeOutcome(o *types.Outcome, r fleet.EditResult) {
	o.Edit = r
	if m := cmp.Or(r.After, r.Before); m != nil {
		o.MachineID, o.Name = m.ID, cmp.Or(o.Name, m.Name)
	}
	switch {
	case r.Refusal != nil:
		o.Result, o.Problem, o.Field = "refused", r.Refusal.Message, r.Refusal.Field
		return
	case r.Before == nil:
		o.Result = "added"
	case len(r.Changes) > 0:
		o.Result = "changed"
	default:
		o.Result = "unchanged"
	}
	o.Name, o.Changes, o.Warnings = r.After.Name, r.Changes, append(o.Warnings, r.Warnings...)
}
