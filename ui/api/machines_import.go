package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// HostImport is the answer to POST /machines/import, whose body is the file itself.
type HostImport struct {
	Format         string    `json:"format"`
	DryRun         bool      `json:"dry_run"`
	Added          int       `json:"added"`
	Changed        int       `json:"changed"`
	Unchanged      int       `json:"unchanged"`
	Refused        int       `json:"refused"`
	UnknownColumns []string  `json:"unknown_columns,omitempty" doc:"Ignored, unless unknown_as_labels is set"`
	Warnings       []string  `json:"warnings,omitempty"`
	Rows           []HostRow `json:"rows"`
}

// HostRow is the outcome for one host of a list.
type HostRow struct {
	Line   int    `json:"line"`
	Column string `json:"column,omitempty" doc:"The column at fault"`
	Outcome
	Cells []HostCell `json:"cells,omitempty" doc:"With the parameter cells: the values of its record, unless it is refused"`
}

type importHostsIn struct {
	DryRun          bool   `query:"dry_run" doc:"Only say what would change"`
	UnknownAsLabels bool   `query:"unknown_as_labels"`
	Cells           bool   `query:"cells" doc:"List the values of each host, for a table"`
	RawBody         []byte `contentType:"application/octet-stream"`
}

const importHostsID = "post-machines-import"

func (s *Server) hostListRoutes() {
	// Reading a list takes many times its size in memory.
	turn := make(chan struct{}, 1)
	op := huma.Operation{
		OperationID: importHostsID, Method: http.MethodPost, Path: "/api/v1/machines/import", Tags: []string{"machines"},
		Summary:      "Declare or change the machines of a list: CSV, .xlsx, YAML, JSON, dnsmasq, ISC dhcpd or Kea",
		MaxBodyBytes: hostlist.MaxBytes + 1, BodyReadTimeout: 2 * time.Minute,
	}
	describeNeed(&op, auth.Operator)
	s.mux.Need(op.Method+" "+op.Path, auth.Operator)
	huma.Register(s.api, op, func(ctx context.Context, in *importHostsIn) (*struct{ Body HostImport }, error) {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return nil, s.problem(ctx.Err())
		}
		out, err := s.importHosts(ctx, in)
		if err != nil {
			return nil, s.problem(err)
		}
		return &struct{ Body HostImport }{out}, nil
	})
	route(s, http.MethodGet, "/machines/export", 200, auth.Viewer, "Export machines as a list, or for DHCP, DNS or Ansible", s.exportHosts)
}

func (s *Server) importHosts(ctx context.Context, in *importHostsIn) (HostImport, error) {
	admin, withoutBMC := auth.Admin.Met(auth.CallerOf(ctx)), false
	read := hostlist.Read
	if admin {
		read = hostlist.ReadWithPasswords
	}
	list, err := read(in.RawBody, in.UnknownAsLabels)
	if err != nil {
		return HostImport{}, NewProblem(http.StatusBadRequest, err.Error())
	}
	out := HostImport{Format: list.Format, DryRun: in.DryRun, UnknownColumns: list.UnknownColumns, Warnings: list.Warnings, Rows: []HostRow{}}
	var records []MachineRecord
	for _, row := range list.Rows {
		if !admin && row.BMC+row.BMCUser != "" {
			row.BMC, row.BMCUser, withoutBMC = "", "", true
		}
		if row.Problem == "" {
			records = append(records, s.listedRecord(row))
		}
	}
	if withoutBMC {
		out.Warnings = append(out.Warnings, "the BMC columns were left out: only an admin can import them")
	}
	outcomes, err := s.putMachines(ctx, records, in.DryRun)
	if err != nil {
		return HostImport{}, err
	}
	count := map[string]int{}
	for _, row := range list.Rows {
		r := HostRow{Line: row.Line, Column: row.Column, Outcome: Outcome{Name: clip(row.Name), Result: "refused", Problem: row.Problem}}
		if row.Problem == "" {
			r.Outcome, outcomes = outcomes[0], outcomes[1:]
			r.Column = row.ColumnOf(r.Field)
		}
		if r.Result == "refused" && list.HasPasswords {
			s.hideCells(&r.Outcome, row)
		}
		if in.Cells {
			r.Cells = hostCells(r.edit)
		}
		count[r.Result]++
		out.Rows = append(out.Rows, r)
	}
	out.Added, out.Changed, out.Unchanged, out.Refused = count["added"], count["changed"], count["unchanged"], count["refused"]
	return out, nil
}

// listedRecord leaves alone whatever a row does not mention.
func (s *Server) listedRecord(row hostlist.Row) MachineRecord {
	key := cmp.Or(row.Serial, row.Name)
	if len(row.MACs) > 0 {
		key = row.MACs[0]
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		m, err := findMachine(st, key)
		if err != nil {
			return
		}
		if row.Address == m.IP() { // the DHCP formats have no place for a prefix length
			row.Address = m.Address
		}
		if row.ColumnOf("macs") == "ids.macs" { // the API's order says nothing about the address
			row.MACs = cardFirst(row.MACs, m.AddressCard())
		}
	})
	given := func(value string) *string {
		if value == "" {
			return nil
		}
		return &value
	}
	r := MachineRecord{Name: row.Name, MACs: row.MACs, Serial: row.Serial, Labels: row.Labels,
		Preset: given(row.Preset), Note: given(row.Note), OutOfService: given(row.OutOfService), Address: given(row.Address), Gateway: given(row.Gateway),
		Disk: given(row.Disk), BMC: given(row.BMC), BMCUser: given(row.BMCUser), bmcPassword: row.BMCPassword}
	if row.DNS != nil {
		r.DNS = &row.DNS
	}
	return r
}
