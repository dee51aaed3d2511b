package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/internal/openapi"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

type importHostsIn struct {
	DryRun          bool     `query:"dry_run" doc:"Preview the changes without applying them"`
	UnknownAsLabels bool     `query:"unknown_as_labels"`
	Adopt           bool     `query:"adopt" doc:"Adopt machines that are already in use: protect them and boot them from local disk"`
	Rename          bool     `query:"rename" doc:"Let rows rename machines that somebody has named. Otherwise the import fails with status 409"`
	Cells           bool     `query:"cells" doc:"Include each host's field values, for display in a table"`
	Column          []string `query:"column,explode" doc:"Column mapping in the form COLUMN=TARGET, where TARGET is a field name, label:KEY, or - to ignore the column. Repeat for each column"`
	RawBody         []byte   `contentType:"application/octet-stream"`
}

const importHostsID = "post-machines-import"

func (s *Server) hostListRoutes() {
	// Reading a list takes many times its size in memory.
	turn := make(chan struct{}, 1)
	op := huma.Operation{
		OperationID: importHostsID, Method: http.MethodPost, Path: "/api/v1/machines/import", Tags: []string{"machines"},
		Summary:      "Import machines from a host list: CSV, .xlsx, YAML, JSON, dnsmasq, ISC dhcpd or Kea",
		MaxBodyBytes: hostlist.MaxBytes, BodyReadTimeout: 2 * time.Minute,
	}
	openapi.DescribeNeed(&op, auth.Operator)
	s.mux.Need(op.Method+" "+op.Path, auth.Operator)
	huma.Register(s.api, op, func(ctx context.Context, in *importHostsIn) (*struct{ Body types.HostImport }, error) {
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
		return &struct{ Body types.HostImport }{out}, nil
	})
	route(s, http.MethodGet, "/known-hosts", 200, auth.Viewer, "List the SSH host keys of installed machines", s.knownHosts)
	route(s, http.MethodGet, "/machines/export", 200, auth.Viewer, "Export machines as a list, or for DHCP, DNS or Ansible", s.exportHosts)
}

func (s *Server) importHosts(ctx context.Context, in *importHostsIn) (types.HostImport, error) {
	admin, withoutBMC := auth.Admin.Met(auth.CallerOf(ctx)), false
	list, err := hostlist.ReadWith(in.RawBody, hostlist.Options{UnknownAsLabels: in.UnknownAsLabels, Passwords: admin, Columns: in.Column,
		MachineOf: s.machineIDOf})
	if err != nil {
		return types.HostImport{}, unreadableList(err)
	}
	out := types.HostImport{Format: list.Format, DryRun: in.DryRun, Adopts: in.Adopt, Columns: hostColumns(list.Columns), UnknownColumns: list.UnknownColumns,
		Warnings: list.Warnings, Rows: make([]types.HostRow, 0, len(list.Rows))}
	out.Warnings = append(out.Warnings, s.dropForeignRegions(list.Columns, list.Rows)...)
	dhcp := s.newDHCPImport(ctx, list, in.Adopt)
	records := make([]types.MachineRecord, 0, len(list.Rows))
	known := make([]*fleet.Machine, len(list.Rows))
	mayRename := false
	diskWarnings := make([]string, len(list.Rows))
	for i, row := range list.Rows {
		known[i] = s.listedMachine(row)
		if !admin && row.BMC+row.BMCUser != "" {
			row.BMC, row.BMCUser, withoutBMC = "", "", true
		}
		diskWarnings[i] = whyNoDisk(row.Disk, known[i])
		if diskWarnings[i] != "" {
			row.Disk = ""
		}
		if row.Problem == "" {
			record := listedRecord(row, known[i])
			record.Adopt = in.Adopt
			if row.Reservations != nil && known[i] == nil { // a DHCP server's hosts are in use
				record.BootsBy = cmp.Or(record.BootsBy, new("disk"))
			}
			dhcp.addTo(&record, row, known[i])
			records = append(records, record)
			mayRename = mayRename || s.mayRename(record, known[i])
		}
	}
	if withoutBMC {
		out.Warnings = append(out.Warnings, "BMC columns were skipped: only an admin can import them")
	}
	out.Warnings = append(out.Warnings, dhcp.warnings...)
	if mayRename && !in.DryRun && !in.Rename {
		if err := s.refuseRenames(ctx, records); err != nil {
			return types.HostImport{}, err
		}
	}
	outcomes, err := s.putMachines(ctx, records, in.DryRun)
	if err != nil {
		return types.HostImport{}, err
	}
	for i, row := range list.Rows {
		r := types.HostRow{Line: row.Line, Column: row.Column, Outcome: types.Outcome{Name: clip(row.Name), Result: "refused", Problem: row.Problem}}
		if row.Problem == "" {
			r.Outcome, outcomes = outcomes[0], outcomes[1:]
			r.Column = row.ColumnOf(r.Field)
		}
		if r.Result != "refused" && diskWarnings[i] != "" {
			r.Warnings = slices.Concat([]string{diskWarnings[i]}, r.Warnings)
		}
		r.Warnings = slices.Concat(row.Warnings, r.Warnings)
		if r.Edit.Renames {
			r.Renames = r.Edit.Before.Name
		}
		if in.Cells {
			r.Cells = hostCells(r.Edit)
		}
		out.Rows = append(out.Rows, r)
	}
	out.Warnings = append(out.Warnings, passwordAdvice(list.Rows, out.Rows)...)
	blameUnreadRows(out.Rows, list.Rows, known)
	out.DHCPDifferences = dhcp.differences(out.Rows)
	count := map[string]int{}
	for i, r := range out.Rows {
		if r.Result == "refused" && list.HasPasswords {
			s.hideCells(&out.Rows[i].Outcome, list.Rows[i])
		}
		count[r.Result]++
	}
	out.Added, out.Changed, out.Unchanged, out.Refused = count["added"], count["changed"], count["unchanged"], count["refused"]
	return out, nil
}

// mayRename spares most imports the trial of refuseRenames. m is the listedMachine, which ignores a serial beside a MAC.
func (s *Server) mayRename(record types.MachineRecord, m *fleet.Machine) (may bool) {
	if m != nil {
		return m.Name != record.Name
	}
	s.cfg.Cluster.View(func(st *fleet.State) { may = len(st.MachinesBySerial(record.Serial)) > 0 })
	return may
}

// refuseRenames tries the records, and fails if one takes over a named machine. One mistyped MAC is enough for that.
func (s *Server) refuseRenames(ctx context.Context, records []types.MachineRecord) error {
	outcomes, err := s.putMachines(ctx, records, true)
	var renames []string
	for _, o := range outcomes {
		if o.Edit.Renames {
			renames = append(renames, o.Edit.Before.Name+" to "+o.Name)
		}
	}
	if len(renames) == 0 {
		return err
	}
	return types.NewProblem(http.StatusConflict, "nothing was imported, because the list renames "+someOf(renames)+
		"; check the MAC addresses and serial numbers, or confirm with --yes (rename in the API)")
}

// machineIDOf returns the ID of the machine that has a MAC, or "".
func (s *Server) machineIDOf(mac string) (id string) {
	s.cfg.Cluster.View(func(st *fleet.State) { id = cmp.Or(st.MachineByMAC(mac), fleet.NoMachine).ID })
	return id
}

// listedMachine is the known machine that a row seems to be about, or nil.
func (s *Server) listedMachine(row hostlist.Row) (m *fleet.Machine) {
	key := cmp.Or(row.Serial, row.Name)
	if len(row.MACs) > 0 {
		key = row.MACs[0]
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		m, _ = findMachine(st, key)
		for _, mac := range row.MACs {
			m = cmp.Or(m, st.MachineByMAC(mac))
		}
	})
	return m
}

// listedRecord leaves alone whatever a row does not mention. m is the row's listedMachine.
func listedRecord(row hostlist.Row, m *fleet.Machine) types.MachineRecord {
	if m != nil && row.Address == m.IP() { // the DHCP formats have no place for a prefix length
		row.Address = m.Address
	}
	if m != nil && row.ColumnOf("macs") == "ids.macs" { // the API's order says nothing about the address
		row.MACs = cardFirst(row.MACs, m.AddressCard())
	}
	r := types.MachineRecord{Name: row.Name, MACs: row.MACs, Serial: row.Serial, Labels: row.Labels, BMCPassword: row.BMCPassword,
		OtherAddresses: row.OtherAddresses}
	for _, f := range fleet.RecordFields {
		if text := f.Get(&row.Host); text != "" {
			f.Give(&r, &text)
		}
	}
	if row.DNS != nil {
		r.DNS = &row.DNS
	}
	return r
}
